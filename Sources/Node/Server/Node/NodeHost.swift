import Glibc
import Gossip
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import Resources
import Runtime

/// Dispatches each effect of the runtime to the component that executes it.
final class NodeHost: NodePart, Host {
  /// The pause between two pieces of the log, which lets other work run.
  private static let readPauseMicroseconds: Int64 = 1_000
  /// Timestamps that are further ahead always cause a warning.
  private static let joinLeadMillisecondsMax: UInt64 = 1_000

  let driver: ReplicaDriver
  private let life: Lifecycle
  let disk: NodeDisk
  private let health: HealthMonitor
  private let addresses: NodeAddresses
  private let outbox: Outbox
  private let links: PeerLinks
  private let reads: Gatekeeper
  private let members: MemberChanges
  private let finalFeed: FinalFeed
  private let retention: HistoryRetention
  private let commands: CommandHandler
  private let connector: Connector

  init(
    _ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ health: HealthMonitor, _ addresses: NodeAddresses,
    _ outbox: Outbox, _ links: PeerLinks, _ reads: Gatekeeper, _ members: MemberChanges, _ finalFeed: FinalFeed,
    _ retention: HistoryRetention, _ commands: CommandHandler, _ connector: Connector
  ) {
    (self.driver, self.life, self.disk, self.health, self.addresses) = (driver, life, disk, health, addresses)
    (self.outbox, self.links, self.reads, self.members, self.finalFeed) = (outbox, links, reads, members, finalFeed)
    (self.retention, self.commands, self.connector) = (retention, commands, connector)
  }

  func now() -> LogicalTime { driver.now() }
  var isRunning: Bool { phase.isActive }
  func newToken() -> StoreToken { .random() }

  func readSoon(_ reading: LogReading) {
    driver.after(.microseconds(Self.readPauseMicroseconds)) { [self] in
      guard phase == .running else { return }
      driver.meter.begin(.reload)
      driver.runtime.read(reading)
      driver.scheduleTurn()
    }
  }

  // MARK: Peers

  func send(_ message: PeerMessage, to peer: PeerIndex) {
    guard let link = links[peer] else { return }
    // A join request to a sponsor shows that this node has just taken the join mutex.
    if configuration.diesAt == .lease, case .view(let signed) = message, case .join = signed.message { die() }
    links.log(message, peer, isSent: true)
    links.send(message, over: link)
  }

  func dial(_ address: String) { connector.dial(address) }
  func disconnect(_ peer: PeerIndex, reason: String) { links[peer]?.abort(reason: reason) }
  func flush() { outbox.flush() }

  /// Crashes, for `--die-at`.
  private func die() -> Never {
    kill(getpid(), SIGKILL)
    // The signal may take a moment, and nothing may be sent meanwhile.
    while true { pause() }
  }

  // MARK: Clients

  func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    commands.accepted(session, firstRequest: firstRequest, first: first, stamps: stamps)
  }

  func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    commands.refused(session, firstRequest: firstRequest, count: count, reason)
  }

  func report(_ reports: [OrderReport], to session: SessionID) { commands.report(reports, to: session) }

  // MARK: The node itself

  func becameFinal() {
    outbox.flushPeers()
    finalFeed.publish()
  }

  func mustRecover() { life.reload() }
  /// The stop waits for the end of the turn, which may still have final answers for clients.
  func handedOver() { driver.loop.assumeIsolated().execute { [life] in life.stopNow(nil) } }
  func left() { members.left() }
  func halt(_ reason: String) { life.stopForGood(reason, hasFailed: true) }

  func willReadLog() {
    retention.reset()
    finalFeed.willReadLog()
  }

  func noticed(_ notice: Notice) {
    if configuration.diesAt == .decided, health.history.isAdmitted(by: notice), replica.leases.used > 0 { die() }
    health.note(notice)
    if case .entered = notice { members.reportDepartures() }
    if case .finding(let finding) = notice {
      return reads.admitOwn { [self] admission in
        logger.error("\(FindingFormatter(replica, admission).text(of: finding))")
      }
    }
    let peers = Dictionary(uniqueKeysWithValues: links.all.map { ($0.peer, links.name(of: $0.peer)) })
    let register = replica.viewValue.register
    let text = notice.mismatchText(register) ?? notice.text(NoticeNames(register: register, peers: peers))
    let isExpected = health.startPeriod.explains(notice, register) || followsFromJoins(notice)
    logger.log(level: isExpected ? .notice : notice.level, "\(text)")
    if case .dropped = notice, !isExpected, !life.leaving.isHandingOver {
      let sync = max(disk.commits.microseconds(perMille: 1_000) / 1_000, disk.syncer.busyMilliseconds)
      driver.meter.explainDrop(syncMilliseconds: sync)
    }
    if case .olderProgram(let peer) = notice { disconnect(peer, reason: "its program is too old") }
  }

  /// Each join moves the view's floor, and so the timestamps, up to 200 ms ahead. After several joins in quick
  /// succession, entries are quarantined for a moment although no clock is wrong.
  private func followsFromJoins(_ notice: Notice) -> Bool {
    guard case .quarantined(_, _, let ahead) = notice, ahead < Self.joinLeadMillisecondsMax else { return false }
    return replica.viewValue.floor.milliseconds > driver.timeOfDay
  }

  func noticed(_ event: RuntimeEvent) {
    event.log(to: logger, address: addresses.local)
    if case .snapshotKept(let info) = event { MemoryWatch.returnMemory(freedBytes: Int(clamping: info.byteCount)) }
  }
}
