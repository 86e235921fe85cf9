import Replica
import RialtoClient

/// Decides whether this node can accept orders, and whether its answers are current. If not, it reports the cause.
final class Readiness: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let health: HealthMonitor
  private let lostDisks: LostDisks
  private let leaving: PendingLeave

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ health: HealthMonitor, _ lostDisks: LostDisks, _ leaving: PendingLeave
  ) {
    (self.driver, self.disk, self.health, self.lostDisks, self.leaving) = (driver, disk, health, lostDisks, leaving)
  }

  /// How much longer the final state counts as current; nil if it does not now.
  var currentMilliseconds: Int64? {
    guard readModelRefusal == nil else { return nil }
    if decidesAlone { return Freshness.ageMillisecondsMax }
    return phase.outage == nil ? health.freshness.remaining(at: driver.now().monotonicMilliseconds) : nil
  }

  /// Nothing becomes final without the only member, whatever happens to its disk. But after a start, the end of its log
  /// must become final again.
  var decidesAlone: Bool {
    replica.isOnlyMember && (health.freshness.currentAt != nil || !replica.isBusy)
  }

  /// Why the final state is not known to be current; nil if it is.
  var doubt: String? { currentMilliseconds == nil ? causeOfDoubt : nil }

  /// The same, but nil while a node that has just started or woken up is still finding out.
  var staleness: String? {
    isOutOfOrder || health.freshness.hasProbeFailed(at: driver.now().monotonicMilliseconds) ? doubt : nil
  }

  var isOutOfOrder: Bool { phase.outage != nil || readModelRefusal != nil }

  var causeOfDoubt: String {
    if let text = phase.outage?.text ?? readModelRefusal?.text ?? lostDisks.lastingObstacle { return text }
    if !replica.hearsMajority { return "this node hears no majority of the members" }
    if disk.syncer.busyMilliseconds >= NodeStatus.syncMillisecondsMax { return "this node's disk is stalled" }
    return replica.isWriter
      ? "nothing becomes final at this node: it is cut off, or a member is slow" : "this node is behind the others"
  }

  /// Once this timestamp is final here, the node has every entry that is now final on any node.
  var stampBeyondAllFinal: Stamp {
    let now = driver.now()
    let time = Stamp(milliseconds: replica.time(now).wallMilliseconds)
    let shortfall = health.freshness.shortfall(of: time, at: now.monotonicMilliseconds)
    return Stamp(milliseconds: replica.stampBeyondAllFinal(now).milliseconds + shortfall)
  }

  /// Why the node cannot answer from its read model now; nil if it can.
  var readModelRefusal: RequestRefusal? { replica.healthState.serves ? fetchingRefusal : .rebuilding }

  /// The refusal of reads while a new node lacks its cluster's log; nil if it has it.
  var fetchingRefusal: RequestRefusal? {
    health.isFetchingLog(replica)
      ? lostDisks.lastingObstacle.map { RequestRefusal(.notReady, $0) } ?? .fetchingLog
      : lostDisks.secondCluster.refusal
  }

  var bookState: BookState {
    guard replica.healthState.serves else { return .wrong }
    return health.isFetchingLog(replica) || lostDisks.secondCluster.isFound ? .fetching : .whole
  }

  /// Why an order that arrives now could not become final; nil if it could.
  var obstacle: String? { lostDisks.lastingObstacle ?? health.obstacle(replica, phase, now: driver.now(), leaving) }

  /// Why this node takes no orders now.
  var notReady: RequestRefusal {
    lostDisks.lastingObstacle.map { RequestRefusal(.notReady, $0) }
      ?? health.notReady(replica, now: driver.now(), leaving)
  }
}

extension LogicalTime {
  var monotonicMilliseconds: Int64 { Int64(monotonicMicroseconds / 1_000) }
}

extension Readiness: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.obstacle = obstacle ?? status.obstacle
    status.staleness = staleness
    blameDisk(&status)
  }

  /// Names a sync that lasts as the obstacle, and a slow one as the likely reason why this node is no writer.
  private func blameDisk(_ status: inout NodeStatus) {
    let last = disk.commits.lastMicroseconds
    if status.isSyncStalled, phase == .running {
      let seconds = (status.syncMilliseconds / 1_000).grouped
      status.obstacle = "this node has waited \(seconds) s for a sync, and acks nothing until it ends; check its disk"
    } else if status.onlyFollows, last >= configuration.writers.dropAfterMicroseconds {
      status.obstacle? += " (its last sync took \((last / 1_000).grouped) ms)"
    }
  }
}
