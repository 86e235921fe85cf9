// A list travels as its commands, among any others. Whatever divides commands, into frames, turns or batches, must keep
// these together.

extension EngineCommand {
  /// How many commands of its list come after it. Commands may be divided after one that has none.
  @inline(__always) package var followers: Int {
    guard case .order(let order) = self, !order.protection.isNone else { return 0 }
    return Int(order.protection.role?.distance ?? 0)
  }
}

extension [EngineCommand] {
  /// The places of the command at `start` and of the rest of its list.
  /// - Precondition: `hasWholeLists`.
  @inline(__always) package func group(at start: Int) -> Range<Int> { start..<start + 1 + self[start].followers }

  /// Whether each order that has a role, and each list entry, is part of a complete list.
  package var hasWholeLists: Bool {
    var place = 0
    while place < count {
      if case .list = self[place] { return false }
      let followers = self[place].followers
      if followers > 0, place + followers >= count || !isList(group(at: place)) { return false }
      place += 1 + followers
    }
    return true
  }

  private func isList(_ places: Range<Int>) -> Bool {
    guard case .list(let list) = self[places.upperBound - 1] else { return false }
    let roles = self[places].dropLast().map { command -> ListRole? in
      if case .order(let order) = command { order.protection.role } else { nil }
    }
    return roles == list.kind.roles
  }
}
