import RialtoClient

/// Names and values as a client gave them, decoded; an empty value counts as missing.
struct Parameters: Sendable {
  /// Requests have few, and most of their names fit into a word: looking through them all is faster than a table.
  private var pairs: [(String, String)] = []
  /// The names that came with an empty value.
  private(set) var emptyNames: [String] = []
  /// As it was sent. A form has it apart from the other parameters.
  var signature: String?

  init() {}

  /// - Parameter pairs: where a name comes twice, the first counts.
  init(_ pairs: [(String, String)]) { add(pairs) }

  mutating func add(_ more: [(String, String)]) {
    guard more.contains(where: \.1.isEmpty) else {
      // Shares the array.
      if pairs.isEmpty { pairs = more } else { pairs += more }
      return
    }
    for (name, value) in more { if value.isEmpty { emptyNames.append(name) } else { pairs.append((name, value)) } }
  }

  subscript(_ name: String) -> String? {
    let count = name.utf8.count
    return pairs.firstIndex { $0.0.utf8.count == count && $0.0 == name }.map { pairs[$0].1 }
  }

  /// - Throws: -1102 if it is missing.
  func text(_ name: String) throws(APIError) -> String {
    guard let value = self[name] else { throw .missing(name) }
    return value
  }

  static let integerRange = "^[0-9]{1,20}$"
  static let symbolRange = "^[A-Z0-9./_-]{1,16}$"

  /// - Throws: -1100 if it is no whole number; -1108 from 2^63 on.
  func integer(_ name: String) throws(APIError) -> UInt64? {
    guard let text = self[name] else { return nil }
    guard text.utf8.count <= 20, text.utf8.allSatisfy({ (48...57).contains($0) }) else {
      throw .illegal(name, range: Self.integerRange)
    }
    guard let value = UInt64(text), value < 1 << 63 else { throw .overflow(name) }
    return value
  }

  /// Milliseconds since 1970; a value of 10^14 and more is microseconds.
  /// - Parameter roundsUp: for a lower bound. A client that pages on from the last row's time plus a microsecond must
  ///   not get that row again.
  func time(_ name: String, roundsUp: Bool = false) throws(APIError) -> UInt64? {
    try integer(name).map { $0 >= 100_000_000_000_000 ? ($0 + (roundsUp ? 999 : 0)) / 1_000 : $0 }
  }

  /// `true` or `false` in either case, since Python writes `True`.
  func flag(_ name: String) throws(APIError) -> Bool? {
    guard let text = self[name] else { return nil }
    guard let value = Bool(text.lowercased()) else { throw .invalid(name) }
    return value
  }

  /// - Throws: -1106 with the first name that is not one of these.
  func refuseOthers(than known: Set<String>) throws(APIError) { try refuse { !known.contains($0) } }

  /// - Throws: -1106 with the first name that is refused.
  func refuse(where isRefused: (String) -> Bool) throws(APIError) {
    for (name, _) in pairs where isRefused(name) { throw .superfluous(name) }
  }

  /// A value from a fixed set.
  /// - Throws: `error` for any other value; -1130 by default.
  func word<Value>(_ name: String, _ words: [String: Value], else error: APIError? = nil) throws(APIError) -> Value? {
    guard let text = self[name] else { return nil }
    guard let value = words[text] else { throw error ?? .invalid(name) }
    return value
  }

  /// How many rows are wanted; more than `max` are taken as `max`.
  /// - Throws: -1130 for 0.
  func limit(default usual: Int = 500, max: Int = HistoryWindow.countMax) throws(APIError) -> Int {
    guard let limit = try integer("limit") else { return usual }
    guard limit > 0 else { throw .invalid("limit") }
    return min(Int(limit), max)
  }

  /// Which rows of a list are wanted: `limit`, `startTime`, `endTime`, and the parameter that names the first row, if
  /// there is one.
  func window(first name: String? = nil) throws(APIError) -> HistoryWindow {
    let first = if let name { try integer(name) } else { nil as UInt64? }
    let since = try time("startTime", roundsUp: true)
    let until = try time("endTime")
    // Clients that want the very first row ask for 0, which in a window stands for none.
    return HistoryWindow(
      first: first.map { max($0, 1) } ?? 0, since: since.map { min(max($0, 1), HistoryWindow.timeMax) } ?? 0,
      until: until ?? .max, count: try limit())
  }
}
