import EventLog
import Logging
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// What the node does for a replica that looks after itself: it reads the log a second time, and lets nobody read what
/// is not believed.
extension NodeServer {
  /// Of the stored log, what is held against its chain in one slice: when there is nothing else to do, and else. At
  /// most 1.3 MB a second of an idle node.
  private static let scrubBytesIdle = 64 * 1024
  private static let scrubBytesBusy = 24 * 1024

  func scrubLog() {
    guard configuration.scrubMicroseconds > 0, isRunning else { return }
    let isIdle = tables.pace.isIdle(at: .now())
    runtime.scrubLog(
      bytesMax: isIdle ? Self.scrubBytesIdle : Self.scrubBytesBusy, passMicroseconds: configuration.scrubMicroseconds)
  }

  /// Some of what the audit tables say came from a book that was wrong: they are rewritten from the whole log. A log
  /// that does not begin at its start cannot give them again; they keep what they have, and the log says so.
  func rebuildTables(_ run: AppliedRun) {
    // What they were told of final entries may be wrong.
    dropFollowers()
    guard disk.store.logBase.isEmpty else {
      logger.error(
        "audit tables may be wrong above \(run.rewind?.above ?? .zero): the log does not reach back to rewrite them")
      // What waits may overlap with it; they go on from where they end.
      forgetBacklog()
      present = NodePresent(presentOfBook(), needsSaving: true)
      return fallBehind(run.items.count)
    }
    forgetBacklog()
    do {
      try disk.withFile { try $0.eraseAudit() }
    } catch {
      return cannotWrite("the audit tables cannot be erased", error)
    }
    logger.notice("audit tables are rewritten from the log")
    mustRecover()
  }

  // MARK: Clients

  /// Once the book is not believed, whoever follows it must ask another node.
  func watchHealth() {
    let now = replica.healthState
    guard now != watch.health else { return }
    let served = watch.health.serves
    watch.health = now
    logger.notice("health", metadata: ["is": "\(now)"])
    guard served, !now.serves else { return }
    clients.market.trades.removeAll()
    _ = disk.ifUnlocked("the saved present cannot be dropped") { (store) throws(StoreError) in try store.forgetPresent()
    }
    present.needsSaving = true
    dropFollowers()
  }

  /// Whoever follows the market or what is final begins again, best at another node.
  func dropFollowers() {
    let followers = clients.market.subscriptions.map(\.session) + clients.followers.followers.map(\.session)
    clients.market.subscriptions.removeAll()
    for id in followers { clients.followers.remove(id, nil, &present.state) }
    for id in followers {
      clients.sessions[id]?.drop("this node's book failed verification and is being rebuilt; connect to another node")
    }
  }

  /// For how long nothing may become final, with no majority heard, before that is said.
  private static let stoppedMilliseconds: UInt64 = 2_000

  /// Tells the replica what readers wait for, and looks whether finality has stopped.
  ///
  /// Nothing would show that on an idle cluster. So while too few members are heard, the node waits for its present
  /// time as a reader would: if others pass on the words of the rest, it becomes final, and all is well.
  func watchFinality() {
    let present = replica.time(now()).wallMilliseconds
    if replica.hearsMajority {
      (watch.probe, watch.isRelayed) = (nil, false)
    } else if watch.probe.map({ replica.viewStamp >= $0 }) ?? true {
      watch.isRelayed = watch.probe != nil
      watch.probe = Stamp(milliseconds: present)
    }
    watch.wedgedSince = replica.isWedged ? watch.wedgedSince ?? .now() : nil
    replica.awaitedStamp = [clients.reads.nextStamp, watch.probe].compactMap(\.self).min()
    let isStopped = watch.probe.map { present > $0.milliseconds + Self.stoppedMilliseconds } ?? false
    guard isStopped != watch.isFinalityStopped else { return }
    watch.isFinalityStopped = isStopped
    if isStopped {
      let missing = replica.awaitedNodes(now()).map { ": waiting for \($0)" } ?? ""
      let orders = replica.status.isReady ? "orders are taken and stay tentative" : "no orders are taken"
      logger.warning("finality has stopped\(missing); \(orders)")
    } else {
      logger.notice("finality has resumed")
    }
  }

  /// What may be answered whatever the book is.
  func mayAnswer(_ query: ClientQuery) -> Bool {
    // A comparison shows what is wrong; it says with every answer what it is about.
    replica.healthState.serves || !query.isOfBook
  }

  // MARK: Findings

  func findings() -> [NodeFinding] { replica.findings.findings.map { told($0) } }

  private func told(_ finding: Finding) -> NodeFinding {
    var told = NodeFinding(
      number: finding.number, cause: finding.cause.word, state: "\(finding.state)",
      noticedAt: finding.noticedMilliseconds, changedAt: finding.changedMilliseconds, text: text(of: finding))
    told.origin = finding.origin?.value
    told.checkpoint = finding.checkpoint
    if finding.checkpoint > 0 || finding.mine != finding.theirs {
      told.mine = finding.mine.description
      told.theirs = finding.theirs.description
    }
    told.damage = finding.damage.map { "\($0)" } ?? ""
    let instrument = instrument(finding.instrument)
    told.symbol = instrument?.symbol.description ?? ""
    told.side = finding.side.map { "\($0)" } ?? ""
    told.price = finding.priceTicks > 0 ? price(finding.priceTicks, of: instrument) : ""
    told.orders = finding.orders.map(\.description)
    told.entry = finding.entry.isNone ? "" : finding.entry.description
    told.attempts = finding.attempts
    told.differences = finding.differences.map { difference in
      NodeFinding.Difference(
        order: difference.dot.description, here: difference.here.map { order($0) },
        rebuilt: difference.other.map { order($0) })
    }
    told.differencesTotal = finding.differencesTotal
    told.member = finding.origin.flatMap { replica.registered($0)?.name }
    told.fill = finding.fill.map { fill in
      NodeFinding.Fill(
        maker: fill.maker.description, taker: fill.taker.description, priceTicks: fill.priceTicks,
        quantityLots: fill.quantityLots)
    }
    return told
  }

  /// With names and decimals, as far as they are known.
  func text(of finding: Finding) -> String {
    var place: String?
    if let instrument = instrument(finding.instrument) {
      place = "\(instrument.symbol)"
      if let side = finding.side { place? += side == .buy ? " buy" : " sell" }
      if finding.priceTicks > 0 { place? += " at \(price(finding.priceTicks, of: instrument))" }
    }
    let missed = finding.fill.flatMap { fill in
      instrument(ofOrder: fill.maker).map {
        "\($0.lot.decimal(fill.quantityLots)) \($0.symbol) at \($0.tick.decimal(fill.priceTicks))"
      }
    }
    return finding.text(
      member: finding.origin.flatMap { replica.registered($0)?.name }, place: place, missed: missed)
  }

  /// From the tables: the order may be gone from the book.
  private func instrument(ofOrder dot: Dot) -> Instrument? {
    (try? disk.store.order(dot))?.flatMap { instrument($0.order.instrument) }
  }

  private func order(_ order: RestingOrder) -> NodeFinding.Side {
    let instrument = instrument(order.instrument)
    let ticks = order.priceTicks > 0 ? order.priceTicks : order.stopPriceTicks
    return NodeFinding.Side(
      symbol: instrument?.symbol.description ?? "", side: "\(order.side)", price: price(ticks, of: instrument),
      openLots: order.openLots, filledLots: order.filledLots)
  }

  private func instrument(_ dot: Dot) -> Instrument? {
    replica.withBook { book in book.instruments.first { $0.dot == dot }?.instrument }
  }

  /// A price in decimals; in ticks if the instrument is not known.
  private func price(_ ticks: Int64, of instrument: Instrument?) -> String {
    guard let tick = instrument?.tick else { return "\(ticks) ticks" }
    let (units, overflow) = UInt64(clamping: ticks).multipliedReportingOverflow(by: tick.mantissa)
    guard !overflow else { return "\(ticks) ticks" }
    let digits = Int(tick.scale)
    guard digits > 0 else { return "\(units)" }
    let text = String(repeating: "0", count: max(0, digits + 1 - "\(units)".count)) + "\(units)"
    return "\(text.dropLast(digits)).\(text.suffix(digits))"
  }
}

extension Finding.Cause {
  /// In JSON.
  fileprivate var word: String {
    switch self {
    case .bookDamage: "book_damage"
    case .contradicted: "contradicted"
    case .replayDiffers: "replay_differs"
    case .wrongAttestation: "wrong_attestation"
    case .wrongDigest: "wrong_digest"
    case .logDamage: "log_damage"
    case .equivocation: "equivocation"
    }
  }
}

extension ClientSession {
  func refuse(_ number: UInt64, _ refusal: RequestRefusal) { refuse(number, refusal.code, refusal.text) }
}

extension ClientQuery {
  /// Whether it is answered when a certain entry is there.
  var waits: Bool { if case .atLeast? = level { true } else { false } }

  /// Whether the answer depends on what is in the book, or was.
  var isOfBook: Bool {
    switch self {
    case .status, .peers, .fault, .findings, .inspect, .log: false
    case .book, .order, .openOrders, .trades, .instruments, .finality: true
    }
  }
}
