import Replica
import RialtoClient

/// A pending request for this node to leave the cluster, or to stop being a writer. A node that shuts down does only
/// the latter: it hands over its writer role, and stays a member.
final class PendingLeave {
  /// How long the members have to decide on a view without this node.
  static let timeoutMilliseconds: Int64 = 3_000
  /// How long a node that has left waits for a member to confirm its departure mark.
  static let confirmationMilliseconds: Int64 = 5_000
  /// The replica ends a hand-over within a second, unless it stands still or waits for its disk.
  static let handOverMillisecondsMax: Int64 = 1_500
  static let onlyMemberText = "this node is the only member: nobody else would have its orders; stop it instead"
  static let unconfirmedText =
    "this node stops, but no member has confirmed its departure; run `rialto leave NAME` at a member"

  private var call: ClientCall?
  private(set) var isHandingOver = false
  /// Set once the node has left, and has sent this `Departure` mark.
  var mark: PublicKey?

  var isInFlight: Bool { call != nil }

  /// - Returns: false if it has already begun.
  func beginHandOver() -> Bool { !exchange(&isHandingOver, with: true) }

  /// - Returns: why the node stays; nil if the leave has begun.
  func begin(_ call: ClientCall, _ replica: borrowing Replica, outage: DiskOutage?) -> String? {
    if isInFlight { return "this node is already leaving" }
    if isHandingOver { return "this node is stopping" }
    if let outage { return outage.text }
    if replica.isOnlyMember { return Self.onlyMemberText }
    self.call = call
    return nil
  }

  /// - Returns: the call to answer.
  func end() -> ClientCall? { call.take() }
}
