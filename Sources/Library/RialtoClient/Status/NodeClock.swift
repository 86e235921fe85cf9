#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// An estimate of a node's cluster time: the time that the node reported, plus the time that has elapsed since.
///
/// The nodes compare an order's times with cluster time, not with the client machine's clock. That applies to the
/// order's creation time (`Order.clientTimeMilliseconds`) and to its expiry (`Order.expiry`). So derive both from this
/// clock. Clocks drift, so query the node again after a few minutes.
public struct NodeClock: Sendable {
  private let milliseconds: UInt64
  private let asked: ContinuousClock.Instant
  /// After clocks were set back, the cluster's time runs at half speed until it has lost this much.
  fileprivate var leadMilliseconds: UInt64 = 0
  /// How far this machine's clock was ahead of the node's time; negative if it was behind.
  public let machineAheadMilliseconds: Int64

  /// - Parameters:
  ///   - milliseconds: the node's time when it answered, since 1970.
  ///   - asked: when the query was sent.
  ///   - machineMilliseconds: this machine's clock at that moment.
  public init(milliseconds: UInt64, asked: ContinuousClock.Instant, machineMilliseconds: UInt64) {
    self.milliseconds = milliseconds
    self.asked = asked
    machineAheadMilliseconds = Int64(clamping: machineMilliseconds) - Int64(clamping: milliseconds)
  }

  /// The node's estimated time when a message that is sent now arrives there, in milliseconds since 1970. It assumes
  /// that the message takes as long to arrive as the clock query did.
  public var nowMilliseconds: UInt64 {
    let (seconds, attoseconds) = asked.duration(to: .now).components
    let passed = UInt64(clamping: seconds) * 1_000 + UInt64(clamping: attoseconds / 1_000_000_000_000_000)
    return milliseconds + passed - min(passed / 2, leadMilliseconds)
  }

  /// Whether this machine's clock has moved against this one since the node was asked.
  package var hasDrifted: Bool {
    let ahead = Int64(clamping: Self.machineMilliseconds) - Int64(clamping: nowMilliseconds)
    return (ahead - machineAheadMilliseconds).magnitude > Limits.stampAheadMillisecondsMax / 2
  }

  /// This machine's own clock, as a fallback for nodes that do not report their time.
  public static var machine: NodeClock {
    let now = machineMilliseconds
    return NodeClock(milliseconds: now, asked: .now, machineMilliseconds: now)
  }

  /// This machine's clock, since 1970.
  package static var machineMilliseconds: UInt64 { UInt64(max(0, Date().timeIntervalSince1970 * 1_000)) }
}

extension RialtoClient {
  /// Queries the node's time.
  public func clock() async throws(ClientError) -> NodeClock {
    let (asked, machine) = (ContinuousClock.now, NodeClock.machineMilliseconds)
    let status = try await briefStatus()
    var clock = NodeClock(milliseconds: status.clockMilliseconds, asked: asked, machineMilliseconds: machine)
    clock.leadMilliseconds = UInt64(clamping: status.clockLeadMilliseconds)
    return clock
  }
}
