import Membership
import NIOCore
import Primitives
import Replica

/// The grace period in the first minute of a process. Nodes start one after the other, so a member that has not
/// connected yet is not reported as a fault.
struct StartPeriod {
  static let seconds: Int64 = 60

  /// Nil once the period is over.
  private var end: NIODeadline?
  /// The nodes that have connected during the period.
  private var connected: Set<PublicKey> = []
  private var hasHadQuorum = false
  private var hasTakenOrders = false

  init(at now: NIODeadline) { end = now + .seconds(Self.seconds) }

  var isRunning: Bool { end != nil }

  /// Whether too few members have started so far.
  var awaitsQuorum: Bool { end != nil && !hasHadQuorum }

  mutating func noteLink(to key: PublicKey) { if end != nil { connected.insert(key) } }

  mutating func note(hasQuorum: Bool, takesOrders: Bool) {
    // Before its first tick, a replica assumes that it hears everybody.
    hasHadQuorum = hasHadQuorum || hasQuorum && !connected.isEmpty
    hasTakenOrders = hasTakenOrders || takesOrders
  }

  /// Whether the notice only means that a member, or this node, starts later than the others.
  func explains(_ notice: Notice, _ register: Register) -> Bool {
    guard end != nil else { return false }
    switch notice {
    case .dropped: return !hasTakenOrders
    case .dropping(let member, .silent), .dropping(let member, .linkClosed), .gaveUp(let member, _):
      return register[member].map { !connected.contains($0.publicKey) } ?? false
    default: return false
    }
  }

  /// Ends the period if its time is over.
  /// - Returns: the names of the other members that have not connected during it; empty unless it ends now.
  mutating func endIfDue(at now: NIODeadline, _ view: @autoclosure () -> ViewValue, own: PublicKey) -> [String] {
    guard let end, now >= end else { return [] }
    defer { (self.end, connected) = (nil, []) }
    let view = view()
    let members = view.members.compactMap { view.register[$0.origin] }
    return members.filter { $0.publicKey != own && !connected.contains($0.publicKey) }.map(\.name).sorted()
  }
}
