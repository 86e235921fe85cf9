import Membership
import Primitives

extension Replica {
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
