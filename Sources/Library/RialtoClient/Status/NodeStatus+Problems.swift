/// A node that the cluster expects but cannot reach: it is down or partitioned, and has neither left nor been expelled.
public struct MissingNode: Codable, Hashable, Sendable {
  public var name: String
  /// The node's last known listening address, `host:port`; empty if it is not known.
  public var address: String

  public init(name: String, address: String) { (self.name, self.address) = (name, address) }

  /// The nodes that a cluster lacks, according to the nodes that answered.
  ///
  /// Only the newest view counts. A node is missing if no node of that view is connected to it as a member.
  package static func among(_ statuses: [NodeStatus]) -> [MissingNode] {
    let view = statuses.map(\.view).max()
    let newest = statuses.filter { $0.view == view }
    let members = newest.filter { $0.origin != nil }
    let lists = (members.isEmpty ? newest : members).map(\.missingNodes)
    return (lists.first ?? []).filter { node in
      lists.allSatisfy { $0.contains { $0.name == node.name } }
        && !newest.contains { $0.name == node.name && $0.origin != nil }
    }
  }
}

/// A node's problems. The commands, the gateway and the metrics all use these definitions.
extension NodeStatus {
  /// A smaller difference between two clocks causes no warning.
  package static let clockLeadMillisecondsMax: Int64 = 2_000
  /// A node whose sync lasts this long is not ready.
  package static let syncMillisecondsMax: UInt64 = 1_000
  /// How a shortage of memory begins as an `obstacle`, in every version. Any other obstacle takes its place.
  package static let memoryWords = "this node is near its memory limit"
  /// The `obstacle` of a node whose cluster was founded while an older one still ran.
  package static let secondCluster =
    "this node is in a second cluster, and the first one still runs: stop all nodes of the second, move their "
    + "directories aside, and start them again"
  package static let memoryAdvice =
    "cancel orders, raise the limit, or free the memory of old transfers with \(ClusterLimit.retention)"

  /// Why an order could not become final at this node now; nil if it could.
  public var notReadyReason: String? {
    if let obstacle = self.obstacle { return obstacle }
    let waiting = self.awaited.map { "; it waits for \($0)" } ?? ""
    if self.isFinalityStopped { return "finality has stopped at this node" + waiting }
    if self.ready { return nil }
    if !serves || self.health == Self.diskFull { return "this node takes no orders; its health: \(self.health)" }
    return (self.origin == nil ? "this node is not a member" : "this node takes no orders yet") + waiting
  }

  /// Whether it refuses new orders, while a cancel could become final.
  package var takesOnlyCancels: Bool { self.staleness == nil && self.obstacle?.hasPrefix(Self.memoryWords) == true }

  /// Whether it is meant to make orders final and cannot. An observer is not meant to.
  package var isOutOfService: Bool {
    notReadyReason != nil && (!self.isObserver || !serves || self.health == Self.diskFull)
  }

  /// The nodes that the view has removed, and the members that this member has no connection to.
  public var missingNodes: [MissingNode] {
    let silent = self.origin == nil ? [] : self.peers.filter { !$0.connected }
    return silent.map { MissingNode(name: $0.name, address: $0.address) } + self.dropped
  }

  /// Nil also if `notReadyReason` is shown as a fault, which says more.
  private var staleWarning: String? {
    isOutOfService ? nil : self.staleness.map { "its answers may be out of date: \($0)" }
  }

  /// Lasting problems that need attention, although orders still become final.
  package var warnings: [String] { limitUses.compactMap(\.warning) + ownWarnings }

  /// The warnings of several nodes. A limit belongs to the cluster, so only its highest use is shown.
  package static func warnings(of statuses: [NodeStatus]) -> [String] {
    let uses = statuses.flatMap(\.limitUses)
    let highest = ClusterLimit.all.compactMap { limit in
      uses.filter { $0.limit.name == limit.name }.max { $0.used < $1.used }?.warning
    }
    return highest + statuses.flatMap { status in status.ownWarnings.map { "\(status.name): \($0)" } }
  }

  private var ownWarnings: [String] {
    let clock = Self.clockWarning(lead: self.clockLeadMilliseconds)
    return [clock, self.longReader, self.overdueSnapshot, self.keyFileFault, staleWarning].compactMap(\.self)
  }

  /// Whether one sync has lasted so long that the node cannot follow the others.
  package var isSyncStalled: Bool { self.syncMilliseconds >= Self.syncMillisecondsMax }

  /// - Parameter lead: by how many milliseconds the cluster's time is ahead of a node's clock.
  package static func clockWarning(lead: Int64) -> String? {
    guard lead.magnitude > clockLeadMillisecondsMax else { return nil }
    let seconds = (lead.magnitude / 1_000).grouped
    guard lead > 0 else { return "the cluster's time is \(seconds) s behind this node's clock; set the clock" }
    return "the cluster's time is \(seconds) s ahead of this node's clock, and so are stamps, expiries and candles. If "
      + "the clock is wrong, set it. If it was set back, the cluster's time runs at half speed and meets it in "
      + "\((lead.magnitude / 500).grouped) s"
  }
}
