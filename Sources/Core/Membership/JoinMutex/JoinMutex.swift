import Primitives

/// One attempt of one node to take the join mutex: its fencing token. A node never uses one twice.
public struct LeaseBallot: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let round: UInt64
  public let node: NodeID
  public var description: String { "\(round)@\(node.hash.prefix(8))" }
  public static func < (left: LeaseBallot, right: LeaseBallot) -> Bool {
    left.round == right.round ? left.node < right.node : left.round < right.round
  }

  /// `"rialto.grant.1" ‖ cluster id ‖ view u64 ‖ round u64 ‖ node id`.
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

/// One member's part of the join mutex: to whom it has lent its vote, and until when.
///
/// A node holds the mutex while a majority of the members has lent it their votes. A lease is valid in one view only.
///
/// The mutex only keeps joiners from duelling, and no decision's safety depends on it. So it lives in memory. A
/// restarted member may have forgotten a lease, and lends nothing for the length of one. A member that has never
/// promised anything need not wait.
/// Source: `docs/internals/views.md`.
public struct JoinMutex: Sendable {
  public enum Answer: Equatable, Sendable {
    case granted
    /// - Parameter leftMicroseconds: until another attempt may have this vote, if nobody gives it back before; 0 if the
    ///   attempt itself is too old.
    case denied(highest: LeaseBallot, leftMicroseconds: UInt64)
  }

  /// The highest ballot that was granted. Requests under a lower one are refused.
  public private(set) var highest: LeaseBallot?
  /// The highest that was given back, granted or not: its request may come late, and is refused.
  private var released: LeaseBallot?
  private var holder: LeaseBallot?
  private var untilMicroseconds: UInt64
  private var silentUntilMicroseconds: UInt64

  package init(nowMicroseconds now: UInt64, hasRestarted: Bool) {
    untilMicroseconds = 0
    silentUntilMicroseconds = hasRestarted ? now + ViewLimits.leaseMicroseconds : 0
  }

  /// The lease that holds this member's vote now.
  public func holder(nowMicroseconds now: UInt64) -> LeaseBallot? { now < untilMicroseconds ? holder : nil }

  /// How long the present holder has had this member's vote, in microseconds; 0 if nobody has it.
  public func heldMicroseconds(nowMicroseconds now: UInt64) -> UInt64 {
    guard holder(nowMicroseconds: now) != nil else { return 0 }
    return ViewLimits.leaseMicroseconds - min(untilMicroseconds - now, ViewLimits.leaseMicroseconds)
  }

  /// A repeated request does not prolong its lease. A node's newer request takes over from its older one.
  mutating func request(_ ballot: LeaseBallot, nowMicroseconds now: UInt64) -> Answer {
    let held = self.holder(nowMicroseconds: now)
    if held == ballot { return .granted }
    let newest = max(highest ?? ballot, released ?? ballot)
    if let held, held.node != ballot.node {
      return .denied(highest: newest, leftMicroseconds: left(until: untilMicroseconds, now))
    }
    // Granted before or given back before: once is enough.
    guard ballot >= newest, ballot != highest, ballot != released else {
      return .denied(highest: newest, leftMicroseconds: 0)
    }
    guard now >= silentUntilMicroseconds else {
      return .denied(highest: newest, leftMicroseconds: left(until: silentUntilMicroseconds, now))
    }
    untilMicroseconds = now + ViewLimits.leaseMicroseconds
    holder = ballot
    highest = ballot
    return .granted
  }

  private func left(until end: UInt64, _ now: UInt64) -> UInt64 {
    min(end - min(end, now), ViewLimits.leaseMicroseconds)
  }

  mutating func release(_ ballot: LeaseBallot) {
    if holder == ballot { holder = nil }
    released = max(released ?? ballot, ballot)
  }

  /// Whether a later ballot was granted. Requests under this one are then refused.
  func isStale(_ ballot: LeaseBallot) -> Bool {
    guard let highest else { return false }
    return ballot < highest
  }
}
