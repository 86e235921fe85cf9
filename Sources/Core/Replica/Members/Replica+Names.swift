import Membership
import Primitives

/// A joiner whose name another member has.
extension Replica {
  /// A member that nobody hears is removed before this, if a majority can decide that.
  static let namesakeMicroseconds: UInt64 = 5_000_000

  /// Whether this node may join under its name. While another member has it, it waits: that one may be gone for good,
  /// and this node its successor. If it is not, this node stops.
  mutating func mayUseName() -> Bool {
    guard me == nil, configuration.wantsMembership else { return true }
    let value = views.newestKnown.value
    guard let namesake = value.namesake(of: membership.name, key: signatures.publicKey) else {
      membership.namesakeSince = nil
      noteNameIsFree()
      return true
    }
    let isThere = peers.peer(with: value.origins[namesake.int].publicKey) != nil
    // Without a majority nobody can remove it, so the wait begins when there is one.
    guard isThere || views.hearsMajority else {
      membership.namesakeSince = nil
      return false
    }
    let since = membership.namesakeSince ?? now.monotonicMicroseconds
    membership.namesakeSince = since
    if isThere || now.monotonicMicroseconds >= since + Self.namesakeMicroseconds {
      if let other = configuration.otherName, membership.name != other {
        membership.name = other
        return false
      }
      let place = address(of: namesake).map { " (\($0))" } ?? ""
      halt("a member named '\(membership.name)' already exists\(place): give this node another name with --name")
    }
    return false
  }

  /// A joiner has dialled every member by then.
  static let absentNamesakeMicroseconds: UInt64 = 1_500_000

  /// The member whose name this joiner waits for, if the others have dropped it and this node cannot reach it either.
  public func absentNamesake(_ clocks: LogicalTime) -> OriginIndex? {
    guard me == nil, let since = membership.namesakeSince, views.hearsMajority,
      clocks.monotonicMicroseconds >= since + Self.absentNamesakeMicroseconds
    else { return nil }
    let value = views.newestKnown.value
    guard let namesake = value.namesake(of: membership.name, key: signatures.publicKey), !value.isWriter(namesake),
      peers.peer(with: value.origins[namesake.int].publicKey) == nil
    else { return nil }
    return namesake
  }
}
