import Captures
import Inspect
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// Serves comparisons and injected faults.
extension NodeServer {
  /// An overview waits for tables that lack at most this many entries.
  private static let overviewEntriesAwaitedMax: UInt64 = 30_000
  private static let overviewPatience = TimeAmount.milliseconds(2_500)

  // MARK: Comparisons

  func answer(_ question: Question, _ call: ClientCall) {
    // A comparison wants to see a wrong book too.
    let needs = if case .book = question { bookHash(of: .wrong) } else { ReadNeeds(book: .wrong) }
    reads.admit(needs, call) { [self] admission in
      meter.begin(.comparison)
      switch inspector.handle(question, call, &replica) {
      case .answer(let answer): call.send(answer)
      case .wait: driver.scheduleTurn()
      case .index(let book): index(book, call)
      case .search(let capture):
        readInBackground(.bulkRows, call, showsDamage: true, { _ in capture.answer(question) }, then: { call.send($0) })
      case .sendOverview: sendOverview(call, admission)
      case .lookUpVoid(let dot): sendVoidEntry(dot, call)
      case .readFile: readFile(question, call)
      }
    }
  }

  /// A comparison has an answer of its own for a node that is behind.
  private func admit(after steps: [ReadNeeds.Step], _ call: ClientCall, _ run: @escaping (Admission) -> Void) {
    reads.admit(ReadNeeds(book: .wrong, steps: steps), for: call.session, run) {
      call.send(.unavailable($0.text))
    }
  }

  /// Called at the end of every turn.
  func serveInspections() {
    inspector.dropExpired()
    guard inspector.isWaiting else { return }
    meter.begin(.comparison)
    for (call, book) in inspector.takeFinished(&replica) {
      if let book {
        index(book, call)
      } else {
        call.send(.unavailable("that stamp did not become final at \(name) in time"))
      }
    }
  }

  private func index(_ book: Replica.CapturedBook, _ call: ClientCall) {
    readInBackground(.bulkRows, call, showsDamage: true) { _ in
      BookCapture(book.image, id: book.id, stamp: book.stamp, finalVector: book.finalVector)
    } then: { [inspector] in
      call.send(inspector.hold($0))
    }
  }

  /// Waits briefly for the tables, so that they have the fills of the newest checkpoint unless they are far behind.
  private func sendOverview(_ call: ClientCall, _ admission: Admission) {
    tables.prioritize()
    let isNear =
      !tables.backlog.isBehind(disk.tables.auditPosition)
      && tables.lag(replica) <= Self.overviewEntriesAwaitedMax
    let (whole, patience) = (overview(admission.tables), isNear ? Self.overviewPatience : .zero)
    let needs = ReadNeeds(book: .wrong, steps: [.init(.entriesInTables)], patience: patience, toleratesLag: true)
    reads.admit(needs, call) { [self] _ in
      var overview = whole
      overview.fills = min(whole.fills, disk.tables.counts.fills)
      overview.tables = min(whole.tables, disk.tables.auditPosition)
      call.send(.overview(overview))
    }
  }

  /// As if the tables had every final entry.
  private func overview(_ store: StoreReader) -> Overview {
    let status = replica.status
    return Overview(
      name: name, node: configuration.key.publicKey.nodeID, cluster: store.identity.cluster, isRunning: true,
      view: status.view,
      members: status.members.count, finalStamp: replica.finalThrough, finalEntries: replica.finalEntries,
      finalVector: replica.finalVectorHash(), checkpoint: replica.checkpoints.newest,
      attestedByMajority: replica.isAttestedByMajority(replica.newestAttestedNumber)
        ? replica.newestAttestedNumber : 0,
      logBegins: store.logBegins, fills: status.finalFills, snapshots: disk.snapshots.map(\.number),
      tables: replica.finalKey,
      health: replica.healthState.serves ? "" : "\(replica.healthState)")
  }

  /// - Parameter entries: the final entries that the tables need, once a first attempt has found that out.
  private func sendVoidEntry(_ dot: Dot, _ call: ClientCall, entries: UInt64? = nil) {
    guard dot.sequence > replica.presentEnd(of: dot.origin) ?? .max else { return call.send(.past(nil)) }
    admit(after: [.init(.entriesInTables, entries ?? 0), .init(.cutsFiled)], call) { [self] admission in
      collectFinal()
      do {
        call.send(.past(try voidEntry(dot, call.session.account, admission)))
      } catch HistoryGap.behind(let wanted, _) {
        guard entries != nil else { return sendVoidEntry(dot, call, entries: wanted) }
        call.send(.unavailable(refusal(for: .behind(.entriesInTables, wanted: wanted)).text))
      } catch {
        call.refuse(RequestRefusal(reading: error))
      }
    }
  }

  /// - Parameter account: the order's owner, if its entry is not kept here.
  private func voidEntry(_ dot: Dot, _ account: AccountID, _ admission: Admission) throws -> VoidEntry? {
    guard let end = replica.presentEnd(of: dot.origin), dot.sequence > end else { return nil }
    var past = VoidEntry(end: end, view: replica.arrivals.end(of: dot.origin), batch: nil, again: nil)
    let store = admission.file
    let stored = StoreInspector(store, register: replica.viewValue.register, cluster: store.identity.cluster)
    past.batch = try stored.voidBatch(with: dot)
    var owner = account
    if case .command(.order(let order))? = try store.voidEntry(dot)?.payload { owner = order.account }
    let now = try OrderLookup(account: owner, present: present, admission: admission).resolve(dot, replica).dot
    if now != dot { past.again = now }
    // A closed log may reopen: only a copy, or the author's own record, shows that an entry past its end is void.
    let isKnown = past.again != nil || past.batch != nil && replica.isVoid(setAside: dot)
    return isKnown || replica.end(ofSealed: dot.origin) != nil ? past : nil
  }

  /// Entries may be final while only peers have them on disk. The file would seem to lack them.
  private func needsJournal(_ question: Question) -> Bool {
    func isUnstored(_ origin: OriginIndex, _ sequence: UInt64) -> Bool {
      sequence > disk.end(of: origin) && sequence <= replica.heldSequence(of: origin)
    }
    return switch question {
    case .heads: true
    case .places(let origin, _, _, let sequences): sequences.contains { isUnstored(origin, $0) }
    case .batch(let origin, let sequence), .rowStamps(let origin, let sequence): isUnstored(origin, sequence)
    default: false
    }
  }

  private func readFile(_ question: Question, _ call: ClientCall) {
    let steps: [ReadNeeds.Step] = [.init(.journalled, needsJournal(question) ? nil : 0), .init(.filed)]
    let wantsOnlyName = question.asksForAuthor { replica.end(ofSealed: $0) }
    let final = replica.finalThrough
    admit(after: steps, call) { [self] _ in
      readInBackground(.bulkRows, call, showsDamage: true) { [register = replica.viewValue.register] store in
        // Origins may have been added, and logs compacted, since the last read.
        try store.refresh()
        return try StoreInspector(store, register: register, cluster: store.identity.cluster).answer(
          question, through: final)
      } then: {
        call.send($0 ?? .unavailable("not a question about a file"), checksBatches: !wantsOnlyName)
      }
    }
  }

  // MARK: Faults

  private func checkDemo(needsSoundBook: Bool) throws(RequestRefusal) {
    guard configuration.isDemo else { throw RequestRefusal(.notADemo, "fault injection needs `--demo`") }
    guard needsSoundBook, replica.healthState != .sound else { return }
    throw RequestRefusal(.busy, "this node is \(replica.healthState): wait until it is sound")
  }

  func inject(_ fault: InjectedFault) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: false)
    switch fault {
    case .links(let cuts):
      logger.notice("links cut", metadata: ["nodes": "\(cuts.count)"])
      links.cut(cuts)
    case .corrupt(let kind, let seed): return try corrupt(kind, seed: seed)
    case .pause(let milliseconds):
      driver.input(.inject(.pause(milliseconds: milliseconds)))
      driver.turn()
      logger.notice("repairs are paused", metadata: ["ms": "\(milliseconds)"])
    }
    return .done
  }

  private func corrupt(_ kind: Corruption, seed: UInt64) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: true)
    switch kind {
    case .bitflipBook:
      _ = health.takeInjectedFlip()
      driver.input(.inject(.flipBookBit(seed: seed)))
      // A notice among the effects describes the flip.
      driver.turn()
      if let flip = health.takeInjectedFlip() { return injected(flip) }
      throw RequestRefusal(.notFound, "no order rests here: there is no bit to flip")
    case .bitflipBalance:
      if let flip = replica.flipBalanceBit(seed: seed) { return injected("\(flip)") }
      throw RequestRefusal(.notFound, "no account has money: there is no bit to flip")
    case .bitflipLog: return try inject(LogFault(.bitflipLog, run: 1, seed: seed))
    case .dropEntry: return try inject(LogFault(.dropEntry, run: 1, seed: seed))
    case .alterEntry: return try inject(LogFault(.alterEntry, run: 1, seed: seed))
    case .equivocate:
      guard replica.canBeExpelled else {
        throw RequestRefusal(.notFound, "fewer than three members: nobody could expel this one for it")
      }
      driver.input(.inject(.equivocate))
      return injected(
        "the next batch with a limit order goes out in two versions, both signed: every second peer gets the other one")
    case .skipFill:
      driver.input(.inject(.skipFill))
      return injected("the next final fill is left out of ledger, checkpoint and audit tables")
    }
  }

  func flip(_ kind: StateFlip, seed: UInt64) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: true)
    if let done = replica.flip(kind, seed: seed) { return injected(done) }
    throw RequestRefusal(.notFound, "the book has no \(kind.target): there is no bit to flip")
  }

  func slowSyncs(milliseconds: UInt64) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: false)
    disk.syncer.delayMilliseconds = milliseconds
    logger.notice("syncs are delayed", metadata: ["ms": "\(milliseconds)"])
    return .done
  }

  func inject(_ fault: LogFault) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: true)
    let done: String?
    do {
      done = try disk.inject { faults in
        switch fault.kind {
        case .bitflipLog: try faults.damageLog(.flippedBit, seed: fault.seed, run: fault.run)
        case .dropEntry: try faults.damageLog(.droppedRow, seed: fault.seed, run: fault.run)
        case .alterEntry: try faults.damageLog(.alteredOrder, seed: fault.seed, run: fault.run)
        case .badSector: try faults.damageSector(seed: fault.seed, run: fault.run)
        case .lostPage: try faults.losePages(seed: fault.seed, count: fault.run)
        }
      }
    } catch {
      throw RequestRefusal(.storage, "cannot damage the store: \(error)")
    }
    guard let done else { throw RequestRefusal(.notFound, "too few batches are stored: there is nothing to damage") }
    return injected(done)
  }

  private func injected(_ damage: String) -> QueryAnswer {
    logger.warning("fault injected", metadata: ["what": "\(damage)"])
    return .damaged(damage)
  }
}

extension ClientCall {
  fileprivate func send(_ answer: Answer, checksBatches: Bool = true) {
    let answer = answer.known(to: session.features)
    if checksBatches, let refusal = answer.refusal(for: session.features) { return refuse(refusal) }
    let bytes = answer.bytes
    answerIfFits(bytes.count <= ClientLimits.inspectionBytesMax ? .record(bytes) : nil)
  }
}
