import Replica

/// The request that this node leave its cluster. Nothing else makes it leave: a node that stops stays a member.
final class PendingLeave {
  /// How long the members have to decide on a view without this node.
  static let timeoutMilliseconds: Int64 = 3_000

  private var call: ClientCall?

  var isUnderWay: Bool { call != nil }

  /// - Returns: why the node stays; nil if the leave has begun.
  func begin(_ call: ClientCall, _ replica: borrowing Replica, outage: DiskOutage?) -> String? {
    if isUnderWay { return "this node is already leaving" }
    if let outage { return outage.text }
    if replica.isOnlyMember {
      return "this node is the only member: nobody else would have its orders; stop it instead"
    }
    self.call = call
    return nil
  }

  /// - Returns: the call to answer.
  func end() -> ClientCall? { call.take() }
}
