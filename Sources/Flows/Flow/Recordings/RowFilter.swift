import Primitives

/// The market that a file is read for, such as `BTC-USDT`.
struct RecordedPair {
  let name: String
  /// As `UsualNames.key` spells it.
  let base: String
  /// What a file may call the market: both assets, or only the base asset, as for a share.
  let keys: [String]

  init(_ name: String) {
    self.name = name
    base = UsualNames.key(name.utf8.prefix { $0 != UInt8(ascii: "-") })
    keys = name.isEmpty ? [] : [UsualNames.key(name.utf8), base]
  }

  /// The reason for refusing a file of other symbols.
  func absence(among symbols: [String]) -> String {
    "the file has several symbols (\(symbols.joined(separator: ", "))), and none is \(name.isEmpty ? "chosen" : name); "
      + "name the pair after one of them, or remove the others"
  }
}

/// Keeps the rows of one symbol, one candle interval or one kind, and counts the others.
///
/// A file with a single symbol plays under any name. So the first symbol is kept until a wanted one appears.
struct RowFilter {
  enum Verdict {
    case keep, leaveOut
    /// Keep this row, and discard all earlier ones.
    case restart
  }

  private static let namesMax = 3

  let role: ColumnRole
  let place: Int
  private let wanted: [[UInt8]]
  /// Whether only wanted values are kept.
  private var isStrict: Bool
  /// The value of the last row that was kept, and the number of kept rows.
  private var kept: (value: [UInt8], count: Int) = ([], 0)
  /// The first few values of the rows that were left out, the number of those rows, and the first one's line.
  private var others: (values: [[UInt8]], count: Int, line: Int) = ([], 0, 0)

  /// - Parameter wanted: as `UsualNames.key` spells them.
  init(_ role: ColumnRole, at place: Int, _ wanted: [String], _ sample: RowSample) {
    (self.role, self.place, self.wanted) = (role, place, wanted.map { Array($0.utf8) })
    isStrict = role == .kind || sample.keys(place).contains(where: wanted.contains)
  }

  var keptText: String? { role == .kind || kept.value.isEmpty ? nil : Self.text(kept.value) }

  @inline(__always) mutating func judge(_ value: UnsafeBufferPointer<UInt8>, line: Int) -> Verdict {
    guard value.isEmpty || Self.isEqual(kept.value, value) else { return judgeOther(value, line: line) }
    kept.count += 1
    return .keep
  }

  @inline(__always) private static func isEqual(_ known: [UInt8], _ value: UnsafeBufferPointer<UInt8>) -> Bool {
    known.count == value.count && known.indices.allSatisfy { known[$0] == value[$0] }
  }

  private mutating func judgeOther(_ value: UnsafeBufferPointer<UInt8>, line: Int) -> Verdict {
    let isWanted = wanted.contains { $0.elementsEqual(value.lazy.compactMap(UsualNames.keyByte)) }
    guard isWanted || !isStrict && kept.value.isEmpty else {
      leaveOut(value, count: 1, line: line)
      return .leaveOut
    }
    let restarts = !isStrict && !kept.value.isEmpty
    if restarts {
      let earlier = exchange(&kept, with: ([], 0))
      earlier.value.withUnsafeBufferPointer { leaveOut($0, count: earlier.count, line: line) }
    }
    kept.value.removeAll(keepingCapacity: true)
    kept.value += value
    (kept.count, isStrict) = (kept.count + 1, isWanted)
    return restarts ? .restart : .keep
  }

  private mutating func leaveOut(_ value: UnsafeBufferPointer<UInt8>, count: Int, line: Int) {
    if others.count == 0 { others.line = line }
    others.count += count
    if others.values.count <= Self.namesMax, !others.values.contains(where: { Self.isEqual($0, value) }) {
      others.values.append(Array(value))
    }
  }

  private static func text(_ value: [UInt8]) -> String { value.withUnsafeBufferPointer(printable) }

  /// Call it after the last row.
  /// - Returns: a warning about the rows that were left out, if any.
  /// - Throws: if it is unclear which rows to keep, or if none is a trade.
  func finish(column: String, pair: RecordedPair) throws(FlowFileError) -> String? {
    guard others.count > 0 else { return nil }
    let names = others.values.prefix(Self.namesMax).map(Self.text) + (others.values.count > Self.namesMax ? ["…"] : [])
    let (list, all) = (names.joined(separator: ", "), [Self.text(kept.value)] + names)
    let reason: String
    if role == .kind, kept.value.isEmpty {
      reason =
        "the rows are an order book's levels or quotes (\(list)), not trades; take a file of trades or candles, or "
        + "rename this column if they are trades"
    } else if isStrict {
      return "left out \(others.count.counted("row")) of another \(role): \(list)"
    } else if role == .symbol {
      reason = pair.absence(among: all)
    } else {
      reason = "the file has candles of several intervals (\(all.joined(separator: ", "))); keep only one"
    }
    throw FlowFileError(line: others.line, column: column, .other(reason))
  }
}
