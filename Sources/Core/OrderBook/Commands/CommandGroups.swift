// A list or a replacement travels as a group of commands, among any others. Whatever divides commands, into frames,
// turns or batches, must keep a group together.

extension EngineCommand {
  /// How many commands of its group come after it. Commands may be divided after one that has none.
  @inline(__always) package var followers: Int {
    if case .replace = self { return 1 }
    guard case .order(let order) = self, !order.protection.isNone else { return 0 }
    return Int(order.protection.role?.distance ?? 0)
  }
}

extension [EngineCommand] {
  /// The indices of the command at `start` and of the rest of its group.
  /// - Precondition: `hasWholeGroups`.
  @inline(__always) package func group(at start: Int) -> Range<Int> { start..<start + 1 + self[start].followers }

  /// Whether each replacement has its order, and each order with a role and each list entry is in a complete list.
  package var hasWholeGroups: Bool {
    var index = 0
    while index < count {
      if case .list = self[index] { return false }
      let followers = self[index].followers
      if followers > 0, index + followers >= count || !isGroup(group(at: index)) { return false }
      index += 1 + followers
    }
    return true
  }

  private func isGroup(_ places: Range<Int>) -> Bool {
    switch (self[places.lowerBound], self[places.upperBound - 1]) {
    case (.replace(let replacement), .order(let order)): return replacement.fits(order)
    case (_, .list(let list)):
      let roles = self[places].dropLast().map { command -> ListRole? in
        if case .order(let order) = command { order.protection.role } else { nil }
      }
      return roles == list.kind.roles
    default: return false
    }
  }
}
