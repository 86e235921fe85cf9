import EventLog
import Glibc
import Gossip
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Runtime
import Transport
import Wire

/// What the runtime asks of the process around it.
extension NodeServer: Host {
  package func now() -> LogicalTime {
    LogicalTime(
      wallMilliseconds: configuration.wallClock(), monotonicMicroseconds: NIODeadline.now().uptimeNanoseconds / 1000)
  }

  package var isRunning: Bool { !phase.hasStopped && !phase.hasFailed && !phase.isStartingAnew && !phase.isDiskFull }

  /// Between two pieces of the log, so that other work comes in between.
  private static let readPauseMicroseconds: Int64 = 1_000

  package func readSoon(_ reading: LogReading) {
    loop.scheduleTask(in: .microseconds(Self.readPauseMicroseconds)) { [self] in
      guard !phase.isStopping, isRunning else { return }
      runtime.read(reading)
      scheduleTurn()
    }
  }

  package func newToken() -> StoreToken {
    var generator = SystemRandomNumberGenerator()
    return StoreToken(UInt64.random(in: 1 ... .max, using: &generator))
  }

  // MARK: Members

  func link(_ peer: PeerIndex) -> Connection? { peer.int < network.links.count ? network.links[peer.int] : nil }

  package func send(_ message: PeerMessage, to peer: PeerIndex) {
    guard let link = link(peer) else { return }
    // What it asks of a sponsor shows that it has just taken the join mutex.
    if configuration.diesAt == .lease, case .view(let said) = message, case .join = said.message {
      die()
    }
    let buffer: ByteBuffer
    if case .batch(let sealed) = message {
      // The same batch goes to several peers: encode its frame once.
      if let last = network.batchFrame, last.signature == sealed.signature {
        buffer = last.buffer
      } else {
        buffer = frame(message)
        network.batchFrame = (sealed.signature, buffer)
      }
    } else {
      buffer = frame(message)
    }
    figures.messagesSent += 1
    figures.bytesSent += UInt64(buffer.readableBytes)
    link.write(buffer)
    network.touchedLinks.append(link)
  }

  private func frame(_ message: PeerMessage) -> ByteBuffer {
    let body = message.body
    var buffer = ByteBufferAllocator().buffer(capacity: body.count + Frame.headerByteCount)
    buffer.writeFrame(type: message.frameType, body: body)
    return buffer
  }

  package func disconnect(_ peer: PeerIndex, reason: String) { link(peer)?.abort(reason: reason) }
  package func flush() { flushTouched() }

  /// As a crash would, for those who want to see what the others make of it.
  private func die() -> Never {
    kill(getpid(), SIGKILL)
    // The signal may take a moment; nothing may be said meanwhile.
    while true { pause() }
  }

  // MARK: Clients

  package func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    figures.accepted += UInt64(stamps.count)
    if let client = clients.sessions[session], let last = stamps.last {
      let now = NIODeadline.now()
      for (arrived, count) in client.arrivals.answer(firstRequest..<firstRequest + UInt64(stamps.count)) {
        figures.commands.accept(count, through: last, arrived: arrived, now: now)
      }
    }
    clients.sessions[session]?.say(
      .accepted([AcceptedRun(firstRequest: firstRequest, firstDot: first, stamps: stamps)]))
  }

  package func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    clients.sessions[session]?.say(
      .refused(
        RefusedRun(
          firstRequest: firstRequest, count: count, refusal: reason == .notReady ? notReady : reason.refusal)))
  }

  package func report(_ reports: [OrderReport], to session: SessionID) { clients.sessions[session]?.say(reports) }

  // MARK: The node itself

  package func becameFinal() { collectFinal() }
  package func halt(_ reason: String) { fail(reason) }
  package func left() { hasLeft() }

  package func willReadLog() {
    forgetBacklog()
    loadPresent()
  }

  package func mustRecover() {
    phase.isStartingAnew = true
    loop.execute { [self] in reloadFromDisk() }
  }

  package func noticed(_ notice: Notice) {
    if case .injected(let flip) = notice { watch.injected = "\(flip)" }
    if configuration.diesAt == .decided, history.isAdmitted(by: notice), replica.leases.used > 0 { die() }
    if case .entered(_, me: .some) = notice { watch.isNew = false }
    history.note(notice)
    log(notice)
  }

  private func log(_ notice: Notice) {
    var peers: [PeerIndex: String] = [:]
    for place in network.links.indices where network.links[place] != nil {
      let peer = PeerIndex(UInt32(place))
      peers[peer] = name(of: peer)
    }
    let text = notice.text(NoticeNames(names: replica.viewValue.origins.map(\.name), peers: peers))
    switch notice {
    case .bookMismatch, .fork, .attestationDiffers, .checkpointChanged, .checkpointContradicted, .fillDiffers,
      .badSnapshot, .forkUndecided:
      logger.error("\(text)")
    case .finding(let finding): logger.error("\(self.text(of: finding))")
    case .badBatch, .badSignature, .badWord, .badAddress, .quarantined, .unbelieved, .unprovenClaim, .gaveUp, .sealed,
      .voided, .diskLost, .fillMissing, .voidTailLost, .injected, .leftOut, .sentTwice, .termOver:
      logger.warning("\(text)")
    case .deepRollback, .entered, .resubmitted, .needsSnapshot, .fetchesSnapshot: logger.notice("\(text)")
    case .suspected, .heardAgain, .wedged: logger.info("\(text)")
    }
  }

  package func noticed(_ event: RuntimeEvent) {
    switch event {
    case .snapshotDamaged(let number, let reason):
      logger.error("snapshot \(number) is damaged and not used: \(reason)")
    case .baseLost: logger.error("no snapshot is left, and the log does not begin at its start: both are set aside")
    case .logDamaged(let damage):
      logger.error("log damaged, fetching it again from peers", metadata: ["damage": "\(damage)"])
    case .earlyBatches(let origin, let count):
      logger.info(
        "this node stopped while it caught up; it fetches \(count.counted("batch")) of origin \(origin) again")
    case .nameLost: logger.error("the disk has lost what this node vouched for: it joins again under a new name")
    case .logRead(let report, let snapshot):
      logger.info(
        "log read",
        metadata: [
          "entries": "\(report.entries)", "batches": "\(report.batches)", "snapshot": "\(snapshot)",
          "address": "\(address)",
        ])
    case .unreadable(let reason): logger.error("the log cannot be read a second time: \(reason)")
    case .snapshotKept(let info):
      logger.info("snapshot kept", metadata: ["number": "\(info.number)", "bytes": "\(info.byteCount)"])
    case .snapshotInstalled(let info):
      logger.notice("starting from snapshot \(info.number), which stands for \(info.entries.counted("entry"))")
    }
  }
}

extension RefusalReason {
  var refusal: RequestRefusal {
    switch self {
    case .notReady:
      RequestRefusal(
        .notReady,
        "this node is starting and has not heard from the others, or sends again what it took before it was sealed; "
          + "try again in a second")
    case .tailFull:
      RequestRefusal(
        .tailFull, "too many entries are tentative: finality has stopped; is a majority of members running?")
    case .stampAhead:
      RequestRefusal(.stampAhead, "the stamp to follow is ahead of this node's time; is a clock wrong?")
    case .rebuilding: .rebuilding
    }
  }
}

extension RequestRefusal {
  static var fetchingLog: RequestRefusal {
    RequestRefusal(
      .notReady,
      "this node has started without a log and fetches it from the others: ask again in a moment, or ask one of them")
  }

  static var rebuilding: RequestRefusal {
    RequestRefusal(
      .rebuilding,
      "this node's book failed verification and is being rebuilt; retry on another node (details: `rialto findings`)")
  }
}
