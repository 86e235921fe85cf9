import OrderBook
import Primitives

/// Turns the messages of one file into operations; see `LobsterFile`.
struct LobsterReader {
  private typealias Fields = UnsafeMutableBufferPointer<FlowRows.Field>

  private struct Message {
    var type: Int64
    var id: UInt64
    var lots: Int64
    var priceTicks: Int64
    var side: Side
    var line: Int
  }

  /// An order that a message refers to, although the file contains no earlier submission of it.
  private struct EarlierOrder {
    var first: Message
    var lots: Int64
    /// Place of its first message.
    var place: Int
  }

  private var rows: FlowRows
  private var numbers: FlowNumbers
  /// Nil leaves prices and sizes as the file has them.
  private let units: FlowUnits?
  private let columnCount: Int
  private var messages = ContiguousArray<Message>()
  private var earlier: [EarlierOrder] = []
  /// Messages that were passed over, by type.
  private var passedOver = [Int](repeating: 0, count: 8)

  init(_ rows: FlowRows, units: FlowUnits?) throws(FlowFileError) {
    guard let (first, fields) = LobsterFile.firstRow(rows) else {
      let list = LobsterFile.columns.joined(separator: ", ")
      throw FlowFileError(line: 1, column: nil, .foreign("not a LOBSTER message file, whose columns are \(list)"))
    }
    var rows = rows
    rows.separator = first.separator
    // Some tools that save such a file name its columns.
    let start = rows.bytes[first.trimmed(fields[0])].first ?? 0
    self.rows = (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(start) ? rows : first
    numbers = FlowNumbers(separator: rows.separator)
    columnCount = fields.count
    self.units = units
  }

  var notes: [String] {
    var parts: [String] = []
    for (type, noun) in [(5, "hidden execution"), (6, "cross"), (7, "trading halt message")]
    where passedOver[type] > 0 {
      parts.append(passedOver[type].counted(noun))
    }
    var notes = ["LOBSTER messages: each execution is replayed as an incoming order of the other side"]
    if !parts.isEmpty { notes.append("skipped \(parts.joined(separator: ", "))") }
    if !earlier.isEmpty {
      notes.append("orders without a submission in the file, placed when their ids were given out: \(earlier.count)")
    }
    if columnCount > LobsterFile.columns.count { notes.append("skipped the columns after the sixth") }
    return notes
  }

  // MARK: Reading

  /// Memory of a message, its id and its operation; most if it names an order that the file does not submit.
  private static let messageBytes = 512

  mutating func readMessages(memoryBytesMax: Int) throws(FlowFileError) {
    messages.reserveCapacity(try rows.countRows(bytesEach: Self.messageBytes, memoryBytesMax: memoryBytesMax))
    let fields = Fields.allocate(capacity: columnCount)
    fields.initialize(repeating: 0..<0)
    defer { fields.deallocate() }
    let slots = UnsafeMutableBufferPointer<Int>.allocate(capacity: columnCount)
    _ = slots.initialize(from: 0..<columnCount)
    defer { slots.deallocate() }
    /// Where the orders without a submission are in `earlier`; nil for those that have one.
    var known: [UInt64: Int?] = [:]
    while let row = try rows.next(UnsafeBufferPointer(slots), into: fields) {
      if rows.isBlank(fields[0]), rows.isBlankRow { continue }
      guard row.count >= LobsterFile.columns.count else {
        throw FlowFileError(line: rows.line, column: LobsterFile.columns[row.count], .missingField)
      }
      guard let message = try message(fields) else { continue }
      if message.type == 1 {
        known[message.id] = .some(nil)
      } else if let place = known[message.id] {
        if let place { earlier[place].lots += message.lots }
      } else {
        known[message.id] = earlier.count
        earlier.append(EarlierOrder(first: message, lots: message.lots, place: messages.count))
      }
      messages.append(message)
    }
    try numbers.finish()
  }

  /// - Returns: nil for a message that changes no visible order.
  private mutating func message(_ fields: Fields) throws(FlowFileError) -> Message? {
    let type = try integer(fields, 1, from: 1, to: 7)
    let direction = try integer(fields, 5, from: -1, to: 1)
    guard type <= 4 else {
      passedOver[Int(type)] += 1
      return nil
    }
    guard direction != 0 else { throw invalid(fields, 5, "1 (buy) or -1 (sell)") }
    let size = try integer(fields, 3, from: 1, to: FlowFile.integerMax)
    let price = try integer(fields, 4, from: 1, to: FlowFile.integerMax)
    return Message(
      type: type, id: UInt64(try integer(fields, 2, from: 0, to: Int64(SpareIDs.first) - 1)),
      lots: try count(size, units?.lot, exponent: 0, fields, 3),
      priceTicks: try count(price, units?.tick, exponent: -4, fields, 4), side: direction == 1 ? .buy : .sell,
      line: rows.line)
  }

  private mutating func integer(
    _ fields: Fields, _ column: Int, from minimum: Int64, to maximum: Int64
  ) throws(FlowFileError) -> Int64 {
    func expected() -> String { "an integer from \(minimum) to \(maximum)" }
    let value: Int64
    if let plain = FlowNumbers.digits(rows.bytes, fields[column]) {
      value = plain
    } else {
      value = try numbers.count(fields[column], in: rows, column: LobsterFile.columns[column], expected: expected())
    }
    guard (minimum...maximum).contains(value) else { throw invalid(fields, column, expected()) }
    return value
  }

  /// A number of the file in ticks or lots.
  private func count(
    _ value: Int64, _ increment: Increment?, exponent: Int, _ fields: Fields, _ column: Int
  ) throws(FlowFileError) -> Int64 {
    guard let increment else { return value }
    do throws(FlowNumber.Flaw) {
      return try FlowNumber(digits: UInt128(value), exponent: exponent).count(of: increment)
    } catch {
      throw FlowFileError(
        line: rows.line, column: LobsterFile.columns[column], value: rows.text(fields[column]),
        .conflict("is not a multiple of \(increment.decimal(Int64(1)))"))
    }
  }

  private func invalid(_ fields: Fields, _ column: Int, _ expected: String) -> FlowFileError {
    rows.error(LobsterFile.columns[column], fields[column], .invalid(expected: expected))
  }

  // MARK: Operations

  func operations() -> ContiguousArray<FlowOperation> {
    let entries = entries()
    var operations = ContiguousArray<FlowOperation>()
    operations.reserveCapacity(messages.count + entries.count)
    var next = 0
    var takerID = firstTakerID
    for (index, message) in messages.enumerated() {
      while next < entries.count, entries[next].place == index {
        operations.append(Self.submission(entries[next].order.first, lots: entries[next].order.lots))
        next += 1
      }
      operations.append(Self.operation(message, takerID: takerID))
      if message.type == 4 { takerID += 1 }
    }
    return operations
  }

  /// From the messages, not from the lines: an empty one more is the same file.
  private var firstTakerID: UInt64 {
    var ids = SpareIDs()
    for message in messages {
      ids.add(UInt64(message.type) << 8 | UInt64(message.side.rawValue))
      ids.add(message.id)
      ids.add(UInt64(message.lots))
      ids.add(UInt64(message.priceTicks))
    }
    return ids.start
  }

  /// The orders without a submission, each with the message before which it enters: the first submission of a later id,
  /// or its own first message if that comes before.
  private func entries() -> [(place: Int, order: EarlierOrder)] {
    // Ids that are given out at once may be written in another order: the highest so far counts.
    var submissions: [(id: UInt64, place: Int)] = []
    for (place, message) in messages.enumerated() where message.type == 1 {
      if message.id > submissions.last?.id ?? 0 { submissions.append((message.id, place)) }
    }
    return earlier.map { order -> (place: Int, order: EarlierOrder) in
      let next = submissions.indices.firstInOrder { submissions[$0].id > order.first.id }
      let later = next < submissions.count ? submissions[next].place : order.place
      return (min(later, order.place), order)
    }.sorted { ($0.place, $0.order.first.id) < ($1.place, $1.order.first.id) }
  }

  private static func submission(_ message: Message, lots: Int64) -> FlowOperation {
    FlowOperation(
      .limit, id: message.id, side: message.side, priceTicks: message.priceTicks, quantityLots: lots,
      line: message.line)
  }

  /// - Parameter takerID: of the order that came, if the message is an execution.
  private static func operation(_ message: Message, takerID: UInt64) -> FlowOperation {
    switch message.type {
    case 1: submission(message, lots: message.lots)
    case 2: FlowOperation(.partialCancel, id: message.id, quantityLots: message.lots, line: message.line)
    case 3: FlowOperation(.cancel, id: message.id, line: message.line)
    default:
      FlowOperation(
        .immediateOrCancel, id: takerID, side: message.side.opposite, priceTicks: message.priceTicks,
        quantityLots: message.lots, line: message.line)
    }
  }
}
