import Glibc
import Gossip
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Runtime

/// The runtime's access to the clock, the peers and the clients.
extension NodeServer: Host {
  /// The pause between two pieces of the log, which lets other work run.
  private static let readPauseMicroseconds: Int64 = 1_000

  package func now() -> LogicalTime {
    LogicalTime(
      wallMilliseconds: configuration.wallClock(), monotonicMicroseconds: NIODeadline.now().uptimeNanoseconds / 1000)
  }

  package var isRunning: Bool { phase.isActive }
  package func newToken() -> StoreToken { .random() }

  package func readSoon(_ reading: LogReading) {
    loop.scheduleTask(in: .microseconds(Self.readPauseMicroseconds)) { [self] in
      guard phase == .running else { return }
      meter.begin(.reload)
      runtime.read(reading)
      driver.scheduleTurn()
    }
  }

  // MARK: Peers

  package func send(_ message: PeerMessage, to peer: PeerIndex) {
    guard let link = links[peer] else { return }
    // A join request to a sponsor shows that this node has just taken the join mutex.
    if configuration.diesAt == .lease, case .view(let signed) = message, case .join = signed.message { die() }
    links.send(message, over: link)
  }

  package func disconnect(_ peer: PeerIndex, reason: String) { links[peer]?.abort(reason: reason) }
  package func flush() { outbox.flush() }

  /// Crashes, for `--die-at`.
  func die() -> Never {
    kill(getpid(), SIGKILL)
    // The signal may take a moment, and nothing may be sent meanwhile.
    while true { pause() }
  }

  // MARK: Clients

  package func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    commands.accepted(session, firstRequest: firstRequest, first: first, stamps: stamps)
  }

  package func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    commands.refused(session, firstRequest: firstRequest, count: count, reason)
  }

  package func report(_ reports: [OrderReport], to session: SessionID) { commands.report(reports, to: session) }

  // MARK: The node itself

  package func becameFinal() {
    outbox.flushPeers()
    finalFeed.collectFinal()
  }

  package func left() { members.left() }
  package func willReadLog() {
    history.reset()
    finalFeed.willReadLog()
  }

  package func halt(_ reason: String) { life.stopForGood(reason, hasFailed: true) }
}
