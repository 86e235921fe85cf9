import NIOCore
import Primitives
import Replica
import RialtoClient

/// Whether an order could become final at this node, and why not.
extension NodeServer {
  /// A change of the members pauses finality for less than this, even if a silent member must be given up first.
  private static let pauseMillisecondsMax: UInt64 = 5_000

  /// Why an order that arrives now could not become final; nil if it could.
  var obstacle: String? {
    if phase.isStopping { return "this node is stopping" }
    if phase.isDiskFull { return silenceText }
    if replica.healthState == .unreconciled {
      return "this node failed verification and could not repair itself; use another node (details: `rialto findings`)"
    }
    if !replica.healthState.serves { return RequestRefusal.rebuilding.text }
    if !replica.status.isReady { return notReady.text }
    if watch.isFinalityStopped || !replica.hearsMajority && !watch.isRelayed {
      let awaited = replica.awaitedNodes(now()).map { " and waits for \($0)" } ?? ""
      return "this node hears no majority of the members\(awaited); start what is down, or repair the network"
    }
    let wedged = watch.wedgedSince.map { UInt64((NIODeadline.now() - $0).nanoseconds / 1_000_000) } ?? 0
    let paused = max(wedged, history.waitingMilliseconds)
    guard paused > Self.pauseMillisecondsMax else { return nil }
    let cause = replica.isWedged ? "the members have not agreed on the next view" : "a member is slow or not heard"
    return "nothing has become final at this node for \((paused / 1_000).grouped) s: \(cause); see `rialto status "
      + "--cluster`"
  }

  /// Why this node takes no orders now.
  var notReady: RequestRefusal { RequestRefusal(.notReady, notReadyText) }

  private var notReadyText: String {
    if replica.member == nil, !configuration.wantsMembership {
      return "this node only follows the others; send orders to a member"
    }
    if clients.leaveRequest != nil { return "this node is leaving the cluster; send orders to another member" }
    if let awaited = replica.awaitedNodes(now()) {
      return "this node takes no orders before it hears from \(awaited); start what is down"
    }
    if replica.member == nil {
      return "this node is catching up and joining, and is not a member yet; try again in a second, or use another node"
    }
    let milliseconds = replica.promisedAhead(now())
    guard milliseconds > 1_000 else { return RefusalReason.notReady.refusal.text }
    return "this node's clock went back: it takes no orders for another \(milliseconds / 1_000) s, until it shows what "
      + "it showed before the restart; other nodes may take them"
  }

  // MARK: Clock

  /// By how much the time that stamps go by is ahead of this node's own clock.
  var clockLeadMilliseconds: Int64 {
    let clocks = now()
    return Int64(clamping: replica.time(clocks).wallMilliseconds) - Int64(clamping: clocks.wallMilliseconds)
  }

  /// Logs when the cluster's time parts from this node's clock, and when they meet again.
  func watchClock() {
    let lead = clockLeadMilliseconds
    if !watch.isClockLogged, let warning = NodeStatus.clockWarning(lead: lead) {
      watch.isClockLogged = true
      logger.warning("\(warning)")
    } else if watch.isClockLogged, lead.magnitude < NodeStatus.clockLeadMillisecondsMax / 2 {
      watch.isClockLogged = false
      logger.notice("the cluster's time agrees with this node's clock again")
    }
  }
}
