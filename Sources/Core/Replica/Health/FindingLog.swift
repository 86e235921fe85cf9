import EventLog
import OrderBook
import Primitives

/// A node's newest findings, stored on disk as one record.
///
/// ```
/// findings  version 4 u8, total varint, count varint, each, oldest first
/// finding   number, cause u8, state u8, noticed, changed, origin + 1 or 0, checkpoint, mine 32, theirs 32,
///           damage u8, instrument id, side + 1 or 0, price, orders count, each id, entry id, attempts, differences,
///           differences count, each: id, flags u8 (1 here, 2 there), then for each side that is present
///           instrument id, account, side u8, price, stop price, open, filled, visible; whether a fill was missing
///           u8, then maker id, taker id, price, quantity; last sequence; balances, balances count, each: here, there
/// ```
/// Numbers are varints; a number that may be negative is encoded as its 64-bit pattern. An id (`Dot`) is an origin and
/// a sequence number. Nodes write version 4. Version 3 has no balances.
/// Version 2 also lacks the last sequence, and version 1 also lacks the fill.
public struct FindingLog: Equatable, Sendable {
  public static let kept = 64
  /// Oldest first.
  public private(set) var findings: [Finding] = []
  /// All that there ever were.
  public private(set) var total: UInt64 = 0

  public init() {}

  public var open: Int { findings.count { $0.state.isOpen } }

  /// The unfinished repair of the book, if any. Until it ends, the history tables may hold wrong rows.
  package var openOfBook: Finding? { findings.last { $0.state.isOpen && $0.cause.isOfBook } }

  /// Records that the host has rewritten a damaged file. Batches that it has lost get findings of their own.
  package mutating func addRewrite(fromMilliseconds start: UInt64, to end: UInt64) {
    var finding = Finding(number: total + 1, cause: .logDamage, state: .repaired, nowMilliseconds: start)
    finding.changedMilliseconds = max(start, end)
    add(finding)
  }

  mutating func add(_ finding: Finding) {
    total = finding.number
    findings.append(finding)
    guard findings.count > Self.kept else { return }
    // Drop a closed finding before an open one.
    findings.remove(at: findings.firstIndex { !$0.state.isOpen } ?? 0)
  }

  subscript(number: UInt64) -> Finding? {
    get { findings.last { $0.number == number } }
    set {
      guard let newValue, let index = findings.lastIndex(where: { $0.number == number }) else { return }
      findings[index] = newValue
    }
  }

  public var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(UInt8(4))
    writer.writeVarint(total)
    writer.writeVarint(UInt64(findings.count))
    for finding in findings {
      finding.write(to: &writer)
      writer.writeFields(finding.balancesTotal, finding.balances)
    }
    return writer.bytes
  }

  /// - Throws: `CodecError`.
  public init(bytes: [UInt8]) throws(CodecError) {
    (total, findings) = try bytes.withReader { (reader) throws(CodecError) in
      let version = try reader.readByte("findings version")
      guard (1...4).contains(version) else { throw .invalid(field: "findings version") }
      let total = try reader.readVarint("findings")
      var findings: [Finding] = []
      for _ in 0..<(try reader.readVarint("findings", max: UInt64(Self.kept))) {
        findings.append(try Finding(from: &reader, version: version))
      }
      try reader.expectEnd()
      guard zip(findings, findings.dropFirst()).allSatisfy({ $0.number < $1.number }),
        findings.last.map({ $0.number <= total }) ?? true
      else { throw .invalid(field: "finding number") }
      return (total, findings)
    }
  }
}

/// The details have a record of their own. Rialto 0.7.0 reads only its first list, and ignores the rest.
///
/// ```
/// count, each: finding number, noticed, item text, total, rows count, each: table text, id text, change u8
/// for the same findings, each: whether the cause is lost data u8, optional time of the clean check, optional answers
/// ```
/// That release refuses a cause that it does not know, so the main record lists lost data as a damaged file.
extension FindingLog {
  var detailsBytes: [UInt8] {
    let detailed = findings.filter(\.hasDetails)
    var writer = ByteWriter()
    writer.writeVarint(UInt64(detailed.count))
    for one in detailed { writer.writeFields(one.number, one.noticedMilliseconds, one.item, one.correctedRows) }
    for one in detailed { writer.writeFields(one.cause == .lostData, one.cleanMilliseconds, one.wrongAnswers) }
    return writer.bytes
  }

  package mutating func readDetails(_ bytes: [UInt8]) throws(CodecError) {
    try bytes.withReader { (reader) throws(CodecError) in
      // No finding has the number 0, which stands for the details of a forgotten one.
      var numbers: [UInt64] = []
      for _ in 0..<(try reader.readVarint("findings", max: UInt64(Self.kept))) {
        let (stored, noticed) = try (reader.readVarint("finding number"), reader.readVarint("finding time"))
        let number = self[stored]?.noticedMilliseconds == noticed ? stored : 0
        let item = try reader.readText("finding item", max: Limits.reasonBytesMax)
        let rows: CorrectedRows = try reader.readField()
        self[number]?.item = item
        self[number]?.correctedRows = rows
        numbers.append(number)
      }
      guard reader.remaining > 0 else { return }
      for number in numbers {
        let isLostData: Bool = try reader.readField()
        let clean: UInt64? = try reader.readField()
        let answers: WrongAnswers? = try reader.readField()
        if isLostData { self[number]?.cause = .lostData }
        self[number]?.cleanMilliseconds = clean
        self[number]?.wrongAnswers = answers
      }
    }
  }
}

extension Finding {
  func write(to writer: inout ByteWriter) {
    let stored = cause == .lostData ? Cause.logDamage : cause
    writer.writeFields(number, stored.rawValue, state.rawValue, noticedMilliseconds, changedMilliseconds)
    writer.writeFields(origin.map { $0.int + 1 } ?? 0, checkpoint, mine, theirs, damage?.rawValue ?? 0)
    writer.writeFields(instrument, side.map { $0.rawValue + 1 } ?? 0, UInt64(bitPattern: priceTicks))
    writer.writeFields(Array(orders.prefix(Self.ordersMax)), entry, attempts, differencesTotal)
    writer.writeFields(min(differences.count, BookDifference.ordersMax))
    for difference in differences.prefix(BookDifference.ordersMax) {
      writer.write(difference.dot)
      writer.write(Self.flags(of: difference.here) | Self.flags(of: difference.other) << 1)
      for order in [difference.here, difference.other] {
        guard let order else { continue }
        writer.writeFields(order.instrument, order.account, order.side)
        for value in [order.priceTicks, order.stopPriceTicks, order.openLots, order.filledLots, order.visibleLots] {
          writer.writeVarint(UInt64(bitPattern: value))
        }
        guard !order.protection.isNone else { continue }
        writer.writeFields(UInt64(order.protection.word), order.isHeld, order.isTracking, order.extremeTicks)
      }
    }
    writer.writeOptional(fill) { writer, fill in
      writer.writeFields(
        fill.maker, fill.taker, UInt64(bitPattern: fill.priceTicks), UInt64(bitPattern: fill.quantityLots))
    }
    writer.writeVarint(lastSequence)
  }

  /// 1 for an order, plus 4 for a protective one. Only protocol version 4 has those, so the record keeps its version.
  private static func flags(of order: RestingOrder?) -> UInt8 { order.map { $0.protection.isNone ? 1 : 5 } ?? 0 }

  init(from reader: inout ByteReader, version: UInt8) throws(CodecError) {
    let number = try reader.readVarint("finding number")
    let cause: Cause = try reader.readCase("finding cause")
    guard cause != .lostData else { throw .invalid(field: "finding cause") }
    let state: State = try reader.readCase("finding state")
    self.init(number: number, cause: cause, state: state, nowMilliseconds: try reader.readVarint("finding time"))
    changedMilliseconds = try reader.readVarint("finding time")
    let place = try reader.readVarint("finding origin", max: UInt64(Limits.originsMax))
    origin = place == 0 ? nil : OriginIndex(UInt32(place - 1))
    checkpoint = try reader.readVarint("finding checkpoint")
    mine = try reader.readHash("finding hash")
    theirs = try reader.readHash("finding hash")
    let kind = try reader.readByte("finding damage")
    damage = BookDamage.Kind(rawValue: kind)
    guard kind == 0 || damage != nil else { throw .invalid(field: "finding damage") }
    instrument = try reader.readDot("finding dot")
    let sideCode: UInt8 = try reader.readVarint("finding side", in: 0...2)
    side = sideCode == 0 ? nil : Side(rawValue: sideCode - 1)
    priceTicks = Int64(bitPattern: try reader.readVarint("finding price"))
    for _ in 0..<(try reader.readVarint("finding orders", max: UInt64(Self.ordersMax))) {
      orders.append(try reader.readDot("finding dot"))
    }
    entry = try reader.readDot("finding dot")
    attempts = try reader.readVarint("finding attempts")
    differencesTotal = try reader.readVarint("finding differences")
    for _ in 0..<(try reader.readVarint("finding differences", max: UInt64(BookDifference.ordersMax))) {
      let dot = try reader.readDot("finding dot")
      let flags = try reader.readFlags("finding sides", known: 15)
      let here = flags & 1 == 0 ? nil : try Self.readOrder(dot, isProtective: flags & 4 != 0, &reader)
      let other = flags & 2 == 0 ? nil : try Self.readOrder(dot, isProtective: flags & 8 != 0, &reader)
      differences.append(OrderDifference(dot: dot, here: here, other: other))
    }
    if version > 1 { fill = try Self.readFill(&reader) }
    if version > 2 { lastSequence = try reader.readVarint("finding last sequence") }
    guard version > 3 else { return }
    balancesTotal = try reader.readField()
    balances = try reader.readList("finding balances", max: BookDifference.balancesMax)
  }

  private static func readFill(_ reader: inout ByteReader) throws(CodecError) -> FillAttestation? {
    guard try reader.readFlag("finding fill") else { return nil }
    let (maker, taker) = (try reader.readDot("finding dot"), try reader.readDot("finding dot"))
    let price = Int64(bitPattern: try reader.readVarint("finding price"))
    return FillAttestation(
      maker: maker, taker: taker, priceTicks: price,
      quantityLots: Int64(bitPattern: try reader.readVarint("finding lots")))
  }

  private static func readOrder(
    _ dot: Dot, isProtective: Bool, _ reader: inout ByteReader
  ) throws(CodecError) -> RestingOrder {
    let instrument = try reader.readDot("finding dot")
    let account = AccountID(try reader.readVarint("finding account"))
    let side: Side = try reader.readCase("finding side")
    var values: [Int64] = []
    for _ in 0..<5 { values.append(Int64(bitPattern: try reader.readVarint("finding lots"))) }
    var order = RestingOrder(
      dot: dot, instrument: instrument, account: account, side: side, priceTicks: values[0], openLots: values[2],
      filledLots: values[3], visibleLots: values[4], stopPriceTicks: values[1], clientOrderID: .none)
    guard isProtective else { return order }
    // A damaged book may hold any bits here.
    order.protection = Protection(word: try reader.readVarint("finding protection")) ?? Protection()
    (order.isHeld, order.isTracking) = try (reader.readField(), reader.readField())
    order.extremeTicks = try reader.readField()
    return order
  }
}
