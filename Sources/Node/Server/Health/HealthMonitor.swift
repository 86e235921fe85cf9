import Logging
import NIOCore
import Replica
import RialtoClient

/// Monitors a node's book, finality and clock, logs their changes, and explains why the node does not accept orders.
final class HealthMonitor {
  private static let joinerRemedy = "start what is down, or give those nodes a --listen that this machine can reach"
  /// Finality counts as stopped after this long without progress and without a majority.
  private static let stoppedMilliseconds: UInt64 = 2_000
  /// A view change pauses finality for less than this, even if a silent member must time out first.
  private static let pauseMillisecondsMax: UInt64 = 5_000

  private let logger: Logger
  private let wantsMembership: Bool
  private let key: PublicKey
  private let onWaitAtStart: (@Sendable (String) -> Void)?
  private(set) var startPeriod = StartPeriod(at: .now())
  private(set) var history = NodeHistory(view: 0, members: [], me: nil)
  /// Whether the log was empty at the start, and the node has not caught up since.
  private(set) var isNew = false
  private var health = Health.sound
  /// While no quorum is reachable: a timestamp that should become final soon.
  private var probe: Stamp?
  /// Whether a probe has become final, which shows that other nodes relay for the silent members.
  private var isRelayed = false
  private(set) var isFinalityStopped = false
  var freshness = Freshness()
  /// Since when the node is between two views.
  private var wedgedSince: NIODeadline?
  private var clock = ClockWatch()
  private var injectedFlip: BookFlip?
  /// Why this node is no writer, whenever it is none.
  private var standby = Standby.started

  private enum Standby { case started, dropped, noOriginsLeft }

  init(_ configuration: NodeConfiguration) {
    (logger, wantsMembership) = (configuration.logger, configuration.wantsMembership)
    (key, onWaitAtStart) = (configuration.key.publicKey, configuration.onWaitAtStart)
  }

  // MARK: Events

  func start(isNew: Bool) { (self.isNew, startPeriod) = (isNew, StartPeriod(at: .now())) }
  func noteCaughtUp() { isNew = false }
  func noteLink(to key: PublicKey) { startPeriod.noteLink(to: key) }

  func resetHistory(_ status: ReplicaStatus) {
    freshness = Freshness()
    history = NodeHistory(view: status.view, members: status.members, writers: status.writers, me: status.me)
  }

  func note(_ notice: Notice) {
    if case .injected(let flip) = notice { injectedFlip = flip }
    if case .entered(_, me: .some) = notice { isNew = false }
    if case .dropped = notice { standby = .dropped }
    if case .noOriginsLeft = notice { standby = .noOriginsLeft }
    history.note(notice)
  }

  /// The bit flip that was injected since the last call, if any.
  func takeInjectedFlip() -> BookFlip? { injectedFlip.take() }

  /// - Returns: whether the book has just failed verification.
  func endTurn(_ replica: borrowing Replica) -> Bool {
    history.endTurn(final: replica.finalStamp, isWaiting: replica.isBusy)
    let before = exchange(&health, with: replica.healthState)
    guard health != before else { return false }
    logger.notice("health", metadata: ["is": "\(health)"])
    return before.serves && !health.serves
  }

  /// Passes the awaited timestamp to the replica, and checks finality and the clock.
  ///
  /// An idle cluster would not show that finality has stopped. So while too few members are reachable, the node waits
  /// for its current time to become final, as a reader would. It does if other nodes relay for the unreachable members.
  func tick(_ replica: inout Replica, now: LogicalTime, awaitedByReads: Stamp?, refusesOrders: Bool) {
    let time = replica.time(now).wallMilliseconds
    if replica.hearsMajority {
      (probe, isRelayed) = (nil, false)
    } else if probe.map({ replica.viewStamp >= $0 }) ?? true {
      (probe, isRelayed) = (Stamp(milliseconds: time), probe != nil)
    }
    wedgedSince = replica.isWedged ? wedgedSince ?? .now() : nil
    freshness.observe(
      final: replica.viewStamp, time: Stamp(milliseconds: time), writes: replica.isReady,
      inStepAt: replica.inStepMicroseconds(now).map { Int64($0 / 1_000) }, now: now.monotonicMilliseconds)
    func earlier(_ one: Stamp?, _ other: Stamp?) -> Stamp? { one.map { min($0, other ?? $0) } ?? other }
    replica.awaitedStamp = earlier(earlier(awaitedByReads, probe), replica.isOnlyMember ? nil : freshness.probe)
    let isStopped = probe.map { time > $0.milliseconds + Self.stoppedMilliseconds } ?? false
    let wasStopped = exchange(&isFinalityStopped, with: isStopped)
    let awaitedQuorum = startPeriod.awaitsQuorum
    startPeriod.note(hasQuorum: replica.hearsMajority, takesOrders: replica.isReady)
    let absent = startPeriod.endIfDue(at: .now(), replica.viewValue, own: key)
    if isStopped, !wasStopped || awaitedQuorum && !startPeriod.awaitsQuorum {
      reportStoppedFinality(replica, now: now, refusesOrders: refusesOrders)
    } else if !isStopped, wasStopped {
      logger.notice("finality has resumed")
    } else if !absent.isEmpty, replica.member != nil {
      logger.warning(
        "no connection to \(absent.joined(separator: ", ")) in the \(StartPeriod.seconds) s since the start")
    }
    switch clock.observe(lead: replica.clockLeadMilliseconds(now), atMilliseconds: now.monotonicMilliseconds) {
    case .diverged(let warning): logger.warning("\(warning)")
    case .agrees: logger.notice("the cluster's time agrees with this node's clock again")
    case nil: break
    }
  }

  private func reportStoppedFinality(_ replica: borrowing Replica, now: LogicalTime, refusesOrders: Bool) {
    let awaited = replica.awaitedNodes(now)
    if startPeriod.awaitsQuorum, let awaited {
      let line = "no quorum yet: waiting for \(awaited)" + (replica.member == nil ? "; " + Self.joinerRemedy : "")
      return onWaitAtStart?(line) ?? logger.notice("\(line)")
    }
    let orders =
      replica.status.isReady && !refusesOrders ? "orders are accepted but stay tentative" : "orders are refused"
    logger.warning("finality has stopped\(awaited.map { ": waiting for \($0)" } ?? ""); \(orders)")
  }

  // MARK: Readiness

  /// Whether the node has started without a log and has not caught up with its peers.
  func isFetchingLog(_ replica: borrowing Replica) -> Bool { isNew && replica.member == nil && wantsMembership }

  /// Whether a majority is heard, directly or through other nodes.
  func reachesMajority(_ replica: borrowing Replica) -> Bool {
    !isFinalityStopped && (isRelayed || replica.hearsMajority)
  }

  /// Why an order that arrives now could not become final; nil if it could.
  func obstacle(_ replica: borrowing Replica, _ phase: NodePhase, now: LogicalTime, _ leave: PendingLeave) -> String? {
    if phase.isStopping || leave.isHandingOver { return "this node is stopping" }
    if let outage = phase.outage { return outage.text }
    if replica.healthState == .unreconciled {
      return "this node failed verification and could not repair itself; use another node (details: `rialto findings`)"
    }
    if !replica.healthState.serves { return RequestRefusal.rebuilding.text }
    if !replica.status.isReady { return notReady(replica, now: now, leave).text }
    if !reachesMajority(replica) {
      let awaited = replica.awaitedNodes(now).map { " and waits for \($0)" } ?? ""
      return "this node hears no majority of the members\(awaited); start what is down, or repair the network"
    }
    let wedged = wedgedSince.map { UInt64((NIODeadline.now() - $0).nanoseconds / 1_000_000) } ?? 0
    let paused = max(wedged, history.waitingMilliseconds)
    guard paused > Self.pauseMillisecondsMax else { return nil }
    let cause = replica.isWedged ? "the members have not agreed on the next view" : "a member is slow or unreachable"
    return "nothing has become final at this node for \((paused / 1_000).grouped) s: \(cause); see `rialto status "
      + "--cluster`"
  }

  /// Why this node takes no orders now.
  func notReady(_ replica: borrowing Replica, now: LogicalTime, _ leave: PendingLeave) -> RequestRefusal {
    func refusal(_ text: String) -> RequestRefusal { RequestRefusal(.notReady, text) }
    if replica.member == nil, !wantsMembership {
      return refusal("this node only follows the others; send orders to a member")
    }
    if leave.isHandingOver { return refusal("this node is stopping; send orders to another member") }
    if leave.isInFlight { return refusal("this node is leaving the cluster; send orders to another member") }
    if case let away = replica.membersAwaitedForUpgrade, !away.isEmpty {
      let names = away.compactMap { replica.registered($0)?.name }.sorted().joined(separator: ", ")
      return refusal(
        "a cluster of Rialto 0.1.0 takes no orders until all its members have been upgraded; start \(names) with this "
          + "release, or use `rialto restore`")
    }
    if let awaited = replica.awaitedNodes(now) {
      let remedy = replica.member == nil ? Self.joinerRemedy : "start what is down, or repair the network"
      return refusal("this node takes no orders before it hears from \(awaited); \(remedy)")
    }
    if replica.isClusterFull { return refusal("\(Notice.clusterFull); send orders to a member") }
    if replica.member == nil {
      return refusal("this node is catching up and is not a member yet; try again in a second, or use another node")
    }
    let milliseconds = replica.promisedAhead(now)
    guard milliseconds > 1_000 else {
      return replica.isWriter ? RefusalReason.notReady.refusal : refusal(notWriting(replica))
    }
    return refusal(
      "this node's clock went back: it takes no orders for another \(milliseconds / 1_000) s, until the clock has "
        + "reached its time from before the restart; use another node")
  }

  /// Why this member is no writer, and what happens next.
  private func notWriting(_ replica: borrowing Replica) -> String {
    let (view, me) = (replica.viewValue, replica.member)
    let writers = view.members.map(\.origin).filter { view.isWriter($0) && $0 != me }.map { view.origins[$0.int].name }
    let cause =
      switch standby {
      case .started: "it has just started, and writes once it has caught up"
      case .dropped: "it was slow or unreachable, and writes again once it has kept up for a while"
      case .noOriginsLeft: "it needs a new origin, and the cluster has used them all"
      }
    return "this node is not a writer: \(cause); send orders to \(writers.sorted().joined(separator: ", "))"
  }
}

extension Replica {
  /// How far cluster time is ahead of this node's own clock.
  func clockLeadMilliseconds(_ now: LogicalTime) -> Int64 {
    Int64(clamping: time(now).wallMilliseconds) - Int64(clamping: now.wallMilliseconds)
  }
}

extension RefusalReason {
  var refusal: RequestRefusal {
    switch self {
    case .notReady:
      RequestRefusal(
        .notReady,
        "this node is starting and has not heard from its peers, is upgrading the protocol, or is resubmitting orders "
          + "after it was sealed; try again in a second")
    case .tailFull:
      RequestRefusal(
        .tailFull, "too many entries are tentative: finality has stopped; is a majority of members running?")
    case .stampAhead:
      RequestRefusal(.stampAhead, "the stamp to follow is ahead of this node's time; is a clock wrong?")
    case .rebuilding: .rebuilding
    case .tooManyPayments(let account):
      RequestRefusal(
        .tooMany, limitOf: account,
        "it has used its transfer ids; an admin can give it more with `rialto account set --max-payments`")
    case .tooManyRefusedPayments(let account):
      RequestRefusal(
        .tooMany, limitOf: account,
        "it has used its transfer ids for refused payments, and the book would refuse this one; pay another account "
          + "no more than the free balance, and nothing while frozen")
    }
  }
}

extension RequestRefusal {
  static var fetchingLog: RequestRefusal {
    RequestRefusal(
      .notReady,
      "this node started without a log and is fetching it from its peers; retry in a moment, or ask another node")
  }

  static var rebuilding: RequestRefusal {
    RequestRefusal(
      .rebuilding,
      "this node's book failed verification and is being rebuilt; retry on another node (details: `rialto findings`)")
  }
}

extension HealthMonitor: StatusSource {
  func addStatus(to status: inout NodeStatus, _ context: StatusContext) {
    let runtime = context.driver.runtime
    // An entry with a timestamp in the future has no age, but it is still waiting.
    if context.replica.tentative > 0 {
      status.lagMilliseconds = max(status.lagMilliseconds, Int64(clamping: history.waitingMilliseconds))
    }
    status.isFinalityStopped = isFinalityStopped
    status.viewEnteredAt = history.viewEnteredAt
    status.pauses = history.pauses
    status.writerChanges = history.writerChanges.map {
      WriterChange(member: runtime.replica.names(of: [$0.origin])[0], writes: $0.writes, view: $0.view, at: $0.at)
    }
    status.events = history.events.map { event in
      var event = event
      event.member = event.origin.flatMap { runtime.replica.registered(OriginIndex($0))?.name }
      return event
    }
  }
}
