import OrderBook

/// What the words of a row say about its operation. A row that says nothing else places an order.
struct OrderWord: Equatable {
  struct Marks: OptionSet {
    let rawValue: UInt8

    static let stop = Marks(rawValue: 1)
    static let iceberg = Marks(rawValue: 2)
    static let postOnly = Marks(rawValue: 4)
    static let skipped = Marks(rawValue: 8)
    /// The row `T`.
    static let units = Marks(rawValue: 16)
    /// The field has no value.
    static let missing = Marks(rawValue: 32)
    /// It is one of Rialto's own letters.
    static let letter = Marks(rawValue: 64)
    /// `--columns` has given this meaning.
    static let stated = Marks(rawValue: 128)
  }

  var kind: FlowOperation.Kind?
  var side: Side?
  var timeInForce: TimeInForce?
  var marks: Marks = []

  var isLetter: Bool { marks.contains(.letter) }
  var isStated: Bool { marks.contains(.stated) }

  /// The column in which such a word usually stands.
  var home: OrderRole {
    if side != nil { return kind == nil ? .side : .op }
    if let kind { return kind.isOrder ? .type : .op }
    return timeInForce != nil ? .timeInForce : marks.isDisjoint(with: [.stop, .iceberg, .postOnly]) ? .op : .type
  }

  /// - Returns: nil if the two contradict each other. A cancel or amend may repeat the type of its order.
  func joined(with other: OrderWord) -> OrderWord? {
    var both = OrderWord(
      kind: kind ?? other.kind, side: side ?? other.side, timeInForce: timeInForce ?? other.timeInForce,
      marks: marks.union(other.marks))
    if let kind, let otherKind = other.kind, kind != otherKind {
      guard kind.isOrder != otherKind.isOrder else { return nil }
      both.kind = kind.isOrder ? otherKind : kind
    }
    return (other.side ?? both.side) == both.side && (other.timeInForce ?? both.timeInForce) == both.timeInForce
      ? both : nil
  }
}

extension OrderWord {
  private static let keyBytesMax = 48
  private static let parts: [(key: String, meaning: OrderWord)] =
    UsualNames.orderWords.flatMap { entry in
      entry.words.split(separator: " ").map { (key: UsualNames.key($0.utf8), meaning: entry.meaning) }
    } + UsualNames.fillerWords.map { (key: $0, meaning: OrderWord()) }

  /// Rialto's names for the words, for messages.
  static let names = UsualNames.orderWords.map { String($0.words.prefix { $0 != " " }) }

  /// One of the usual words, or several in a row.
  /// - Parameter key: as `UsualNames.key` spells it.
  init?(key: String) {
    guard (1...Self.keyBytesMax).contains(key.utf8.count), !UsualNames.fillerWords.contains(key) else { return nil }
    var (rest, meaning) = (key.utf8[...], OrderWord())
    while !rest.isEmpty {
      let fitting = Self.parts.filter { rest.starts(with: $0.key.utf8) && ($0.key.count > 1 || $0.key == key) }
      guard let part = fitting.max(by: { $0.key.count < $1.key.count }), let both = meaning.joined(with: part.meaning)
      else { return nil }
      (rest, meaning) = (rest.dropFirst(part.key.count), both)
    }
    self = meaning
  }
}

/// Reads the words of one column. A file has few different ones, so each is looked up only once.
struct WordColumn {
  private static let seenMax = 32

  let role: OrderRole
  /// The meanings that `--columns` gives, by the file's words as `FlowRows.word` spells them.
  let stated: [(word: String, meaning: OrderWord)]
  /// Those of Rialto's letters that mean the same here; nil for all.
  let letters: [String]?
  /// Whether `B` and `S` are sides. Beside a column of sides, they would mean something else.
  let hasSides: Bool
  var seen: [(field: FlowRows.Field, meaning: OrderWord?)] = []

  /// - Returns: nil for an unknown word.
  @inline(__always) mutating func meaning(of field: FlowRows.Field, in rows: FlowRows) -> OrderWord? {
    for known in seen where known.field.count == field.count {
      var offset = 0
      while offset < field.count, rows.bytes[known.field.lowerBound + offset] == rows.bytes[field.lowerBound + offset] {
        offset += 1
      }
      if offset == field.count { return known.meaning }
    }
    let meaning = lookUp(field, in: rows)
    if seen.count < Self.seenMax { seen.append((field, meaning)) }
    return meaning
  }

  @inline(never) private func lookUp(_ field: FlowRows.Field, in rows: FlowRows) -> OrderWord? {
    let word = rows.word(field)
    if let entry = stated.last(where: { $0.word == word }) { return entry.meaning }
    if rows.lacksValue(field) { return OrderWord(marks: .missing) }
    if let meanings = role.meanings {
      let flag = ["t", "y"].contains(word) ? true : ["f", "n"].contains(word) ? false : rows.flag(field)
      return flag.map { $0 ? meanings.yes : meanings.no }
    }
    if letters?.contains(word) ?? true {
      if word == "t" { return OrderWord(marks: [.units, .letter]) }
      if let kind = FlowOperation.Kind(word: word) { return OrderWord(kind: kind, marks: .letter) }
    }
    if word.utf8.count == 1, !hasSides { return nil }
    if role == .side, word == "a" { return OrderWord(side: .sell) }
    return word.utf8.allSatisfy { $0 < 0x80 } ? OrderWord(key: UsualNames.key(word.utf8)) : nil
  }
}
