extension Sequence<String> {
  /// The names that somebody may have meant who wrote `wanted`, the most similar first.
  package func similar(to wanted: String) -> [String] {
    let changesMax = 1 + wanted.utf8.count / 4
    return compactMap { name -> (name: String, changes: Int)? in
      // Half a name was typed, or more than one, or two letters changed places.
      let isNear = name.hasPrefix(wanted) || wanted.hasPrefix(name) || name.sorted() == wanted.sorted()
      let changes = isNear ? 1 : Self.changes(from: wanted, to: name)
      return changes <= changesMax ? (name, changes) : nil
    }
    .sorted { ($0.changes, $0.name.count, $0.name) < ($1.changes, $1.name.count, $1.name) }
    .map(\.name)
  }

  /// How many characters lie between the start and the end that two texts have in common.
  private static func changes(from one: String, to other: String) -> Int {
    let start = zip(one, other).prefix { $0 == $1 }.count
    let ends = zip(one.dropFirst(start).reversed(), other.dropFirst(start).reversed())
    return Swift.max(one.count, other.count) - start - ends.prefix { $0 == $1 }.count
  }
}
