import Primitives

/// The fencing token of one node's attempt to acquire the join mutex. A node never uses the same ballot twice.
public struct LeaseBallot: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let round: UInt64
  public let node: NodeID
  public var description: String { "\(round)@\(node.hash.prefix(8))" }
  public static func < (left: LeaseBallot, right: LeaseBallot) -> Bool {
    left.round == right.round ? left.node < right.node : left.round < right.round
  }

  /// The bytes that a member signs to grant its vote: `"rialto.grant.1" ‖ cluster id ‖ view u64 ‖ round u64 ‖ node id`.
  func voteBytes(cluster: Hash256, view: UInt64) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.grant.1", cluster: cluster, reserving: 128)
    writer.writeFixed(view)
    writer.writeFixed(round)
    writer.write(node.hash)
    return writer.bytes
  }
}

extension LeaseBallot: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(round: field.viewNumber(\.round, "lease round"), node: field(\.node))
  }
}

/// One member's state in the join mutex, a distributed lock that lets only one node at a time join the cluster.
///
/// Each member leases its vote to one joining node for a limited time. A node holds the mutex while it has the votes of
/// a quorum. A lease is valid in one view only.
///
/// The mutex only keeps joiners from competing with each other. The safety of view changes does not depend on it, so
/// its state is kept in memory only. A restarted member may have forgotten a lease, so it grants nothing for the
/// duration of one lease. A member that starts for the first time need not wait.
///
/// Source: `docs/internals/views.md`.
public struct JoinMutex: Sendable {
  public enum Answer: Equatable, Sendable {
    case granted
    /// - Parameter leftMicroseconds: the time until this vote is free for another attempt, unless its holder releases
    ///   it earlier. It is 0 if the request was refused because its ballot is stale.
    case denied(highest: LeaseBallot, leftMicroseconds: UInt64)
  }

  /// The highest ballot that this member has granted. Requests with a lower ballot are refused.
  public private(set) var highest: LeaseBallot?
  /// The highest ballot (attempt to acquire the mutex) that a joiner has abandoned, whether or not it was granted. If
  /// the request for that ballot arrives late, it is refused.
  private var released: LeaseBallot?
  private var holder: LeaseBallot?
  private var untilMicroseconds: UInt64
  private var noGrantsUntilMicroseconds: UInt64

  package init(nowMicroseconds now: UInt64, hasRestarted: Bool) {
    untilMicroseconds = 0
    noGrantsUntilMicroseconds = hasRestarted ? now + ViewLimits.leaseMicroseconds : 0
  }

  /// The ballot to which this member's vote is leased now. Nil if the vote is free.
  public func holder(nowMicroseconds now: UInt64) -> LeaseBallot? { now < untilMicroseconds ? holder : nil }

  /// How long this member's vote has been leased to the joiner that holds it now, in microseconds. Returns 0 if the
  /// vote is free.
  public func heldMicroseconds(nowMicroseconds now: UInt64) -> UInt64 {
    guard holder(nowMicroseconds: now) != nil else { return 0 }
    return ViewLimits.leaseMicroseconds - min(untilMicroseconds - now, ViewLimits.leaseMicroseconds)
  }

  /// Grants or refuses this member's vote to `ballot`. Repeating a granted request does not extend its lease. A node's
  /// newer ballot replaces that node's older ballot.
  mutating func request(_ ballot: LeaseBallot, nowMicroseconds now: UInt64) -> Answer {
    let held = self.holder(nowMicroseconds: now)
    if held == ballot { return .granted }
    let newest = max(highest ?? ballot, released ?? ballot)
    if let held, held.node != ballot.node {
      return .denied(highest: newest, leftMicroseconds: remaining(until: untilMicroseconds, now))
    }
    // Refuse a stale ballot, and a ballot that was already granted or released: each ballot gets at most one lease.
    guard ballot >= newest, ballot != highest, ballot != released else {
      return .denied(highest: newest, leftMicroseconds: 0)
    }
    guard now >= noGrantsUntilMicroseconds else {
      return .denied(highest: newest, leftMicroseconds: remaining(until: noGrantsUntilMicroseconds, now))
    }
    untilMicroseconds = now + ViewLimits.leaseMicroseconds
    holder = ballot
    highest = ballot
    return .granted
  }

  private func remaining(until end: UInt64, _ now: UInt64) -> UInt64 {
    min(end - min(end, now), ViewLimits.leaseMicroseconds)
  }

  mutating func release(_ ballot: LeaseBallot) {
    if holder == ballot { holder = nil }
    released = max(released ?? ballot, ballot)
  }

  /// Whether this member has granted a higher ballot. If so, it refuses requests that carry `ballot`.
  func isStale(_ ballot: LeaseBallot) -> Bool {
    guard let highest else { return false }
    return ballot < highest
  }
}
