import EventLog
import Inspect
import Membership
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// What somebody asks who compares this node with another one.
extension NodeServer {
  func inspect(_ bytes: [UInt8], _ number: UInt64, _ session: ClientSession) {
    let question: Question
    do throws(CodecError) {
      if bytes.first == LogFault.mark {
        return inject(try bytes.withReader { (reader) throws(CodecError) in try LogFault(&reader) }, number, session)
      }
      let read = ClientRead(session: session, number: number)
      if bytes.first == HistoryQuestion.mark { return answer(try HistoryQuestion(bytes: bytes), read) }
      if bytes.first == PresentQuestion.mark { return answer(try PresentQuestion(bytes: bytes), read) }
      if bytes.first == MemberRequest.mark { return answer(try MemberRequest(bytes: bytes), number, session) }
      question = try Question(bytes: bytes)
    } catch {
      return session.refuse(number, .unsupported, "not a question that this version knows: \(error)")
    }
    switch question {
    case .overview: sayOverview(number, session.id)
    case .checkpoints(let after, let through):
      let kept = replica.checkpoints.kept.filter { $0.number > after && $0.number <= through }
      say(
        .checkpoints(CheckpointName.spread(kept).map { CheckpointName(number: $0.number, hash: $0.hash) }), number,
        session)
    case .checkpoint(let name):
      var found: Checkpoint?
      if case .kept(let checkpoint) = replica.checkpoints.find(name) { found = checkpoint }
      say(.checkpoint(found), number, session)
    case .checkpointHashes(let numbers):
      let hashes = numbers.map { number -> Hash256? in
        switch replica.checkpoints.find(number) {
        case .kept(let checkpoint): checkpoint.hash
        case .never: .zero
        case .notYet, .dropped: nil
        }
      }
      say(.checkpointHashes(hashes), number, session)
    case .instruments:
      let instruments = replica.withBook { book in
        book.instruments.map { NamedInstrument(dot: $0.dot, instrument: $0.instrument) }
      }
      say(.instruments(instruments), number, session)
    case .book(let point, let hashing, let levels): capture(point, hashing, levels, number, session)
    case .queues(let book, _), .levels(let book, _, _), .orders(let book, _, _), .level(let book, _):
      let answer = clients.inspections.book(book)?.answer(question)
      say(answer ?? .unavailable("that book is not held any more; ask for it again"), number, session)
    case .trace(let dot, let stamp): say(.trace(trace(dot, stamp)), number, session)
    case .fork(let origin): say(.fork(fork(from: origin)), number, session)
    case .heads: readFileOnceDurable(question, number, session.id)
    case .places, .batch, .fillHashes, .fills, .fate, .damaged, .rowStamps: readFile(question, number, session)
    case .derivedFills:
      say(.unavailable("\(name) is running: only a directory derives its fills again"), number, session)
    case .past(let dot): say(.past(past(dot, session.account)), number, session)
    }
  }

  private func say(_ answer: Answer, _ number: UInt64, _ session: ClientSession) {
    let bytes = answer.bytes
    guard bytes.count <= ClientLimits.inspectionBytesMax else {
      return session.refuse(number, .tooMany, "the answer is too long for a frame")
    }
    session.say(.answer(request: number, .inspection(bytes)))
  }

  private static let overviewEntriesAwaitedMax: UInt64 = 30_000

  /// It names fills and the newest checkpoint: what the one counts the other one has, unless the tables are far behind.
  private func sayOverview(_ number: UInt64, _ id: SessionID) {
    restoreTables()
    wantTables()
    let isNear = !tables.backlog.isBehind(disk.tables.auditPosition) && pendingAudit <= Self.overviewEntriesAwaitedMax
    let (whole, milliseconds) = (overview(), isNear ? Self.tablesWaitedMilliseconds / 2 : 0)
    onceTables(milliseconds: milliseconds) {
      $0.counts.entries >= whole.finalEntries
    } then: { [self] _ in
      var overview = whole
      overview.fills = min(whole.fills, disk.tables.counts.fills)
      overview.tables = min(whole.tables, disk.tables.auditPosition)
      if let session = clients.sessions[id] { say(.overview(overview), number, session) }
    }
  }

  /// As if the tables had all that is final.
  private func overview() -> Overview {
    let status = replica.status
    return Overview(
      name: name, node: configuration.key.publicKey.nodeID, cluster: cluster, isRunning: true, view: status.view,
      members: status.members.count, finalStamp: replica.finalThrough, finalEntries: replica.finalEntries,
      finalVector: replica.finalVectorHash(), checkpoint: replica.checkpoints.newest,
      attestedByMajority: replica.isAttestedByMajority(replica.newestAttestedNumber)
        ? replica.newestAttestedNumber : 0,
      logBegins: disk.store.logBegins, fills: status.finalFills, snapshots: disk.snapshots.map(\.number),
      tables: replica.finalKey,
      health: replica.healthState.serves ? "" : "\(replica.healthState)")
  }

  private func trace(_ dot: Dot, _ stamp: Stamp) -> EntryTrace {
    let arrival = replica.arrivals.arrival(of: dot)
    return EntryTrace(
      name: name, arrivedMilliseconds: arrival?.milliseconds,
      source: arrival?.source.map { replica.registered($0)?.name ?? "origin \($0)" } ?? "",
      isHeld: replica.holds(dot), isFinal: replica.isFinal(dot),
      finalMilliseconds: replica.isFinal(dot) ? replica.arrivals.finalMilliseconds(of: stamp) : nil,
      rollbacks: replica.arrivals.rollbacks(of: OrderKey(stamp: stamp, origin: dot.origin))
        .suffix(EntryTrace.rollbacksMax).map {
          EntryTrace.Rollback(milliseconds: $0.milliseconds, entries: $0.depth)
        })
  }

  /// - Parameter account: whose order it is, if its entry is not kept here.
  private func past(_ dot: Dot, _ account: AccountID) -> VoidEntry? {
    guard let end = replica.end(ofSealed: dot.origin), dot.sequence > end else { return nil }
    var past = VoidEntry(end: end, view: replica.arrivals.end(of: dot.origin), batch: nil, again: nil)
    let inspector = StoreInspector(disk.store, register: replica.viewValue.register, cluster: cluster)
    past.batch = try? inspector.voidBatch(with: dot)
    var owner = account
    if case .command(.order(let order))? = (try? disk.store.voidEntry(dot))?.payload { owner = order.account }
    if let now = try? resolve(dot, owner).dot, now != dot { past.again = now }
    return past
  }

  private func fork(from origin: OriginIndex) -> ForkedLog? {
    replica.forkProofs.first { $0.origin >= origin }.flatMap { proof in
      replica.registered(proof.origin).flatMap { author in
        ForkedLog(
          proof, author: author.origin, name: author.name, publicKey: author.publicKey,
          end: replica.logEnd(of: proof.origin))
      }
    }
  }

  // MARK: The book

  private func capture(
    _ point: BookPoint, _ hashing: BookHashing, _ levels: [LevelName], _ number: UInt64, _ session: ClientSession
  ) {
    let stamp: Stamp?
    switch point {
    case .now: stamp = nil
    case .at(let wanted): stamp = wanted
    case .snapshot, .tables, .derivedSnapshot, .derivedTables:
      return say(
        .unavailable("\(name) is running: snapshots and tables are compared when it is stopped, or in a copy"),
        number, session)
    }
    let isSmall = replica.status.restingOrders <= Question.ordersHashedMax
    let isRaw = hashing == .raw || hashing == .rawIfSmall && isSmall
    let book = clients.inspections.nextBook()
    switch replica.capture(book, at: stamp, isRaw: isRaw, levels: levels) {
    case .ready(let captured): answer(captured, number, session)
    case .pending:
      clients.inspections.wait(
        BookCaptures.Waiting(
          book: book, session: session.id, number: number,
          deadline: .now() + .milliseconds(BookCaptures.waitMilliseconds)))
    case .passed(let stamp): say(.unavailable("\(name) is at stamp \(stamp) already"), number, session)
    case .tooMany: say(.unavailable("\(name) is asked for too many books at once"), number, session)
    }
  }

  private func answer(_ captured: Replica.CapturedBook, _ number: UInt64, _ session: ClientSession) {
    let capture = BookCapture(
      captured.image, id: captured.id, stamp: captured.stamp, finalVector: captured.finalVector)
    clients.inspections.hold(capture)
    say(.book(capture.summary), number, session)
  }

  /// Books that have come, and those that have not come in time. Called at the end of every turn.
  func serveInspections() {
    guard !clients.inspections.waiting.isEmpty else { return }
    for captured in replica.takeCaptures() {
      guard let waiting = clients.inspections.take(captured.id), let session = clients.sessions[waiting.session] else {
        continue
      }
      answer(captured, waiting.number, session)
    }
    for late in clients.inspections.takeLate(.now()) {
      replica.dropCapture(late.book)
      guard let session = clients.sessions[late.session] else { continue }
      say(.unavailable("nothing has become final at \(name) up to that stamp in time"), late.number, session)
    }
  }

  // MARK: The file

  /// How often, and after how long each time, it is looked whether what is final is on disk.
  private static let durableAsksMax = 200
  private static let durableAskMilliseconds: Int64 = 5

  /// What is final here may be on the disks of others only, for a moment: the file would seem to lack it.
  private func readFileOnceDurable(
    _ question: Question, _ number: UInt64, _ id: SessionID, asks: Int = NodeServer.durableAsksMax
  ) {
    guard let session = clients.sessions[id] else { return }
    if replica.isFinalDurable || asks == 0 { return readFile(question, number, session) }
    loop.scheduleTask(in: .milliseconds(Self.durableAskMilliseconds)) { [weak self] in
      self?.readFileOnceDurable(question, number, id, asks: asks - 1)
    }
  }

  /// Once the file has what the journal has now.
  private func readFile(_ question: Question, _ number: UInt64, _ session: ClientSession) {
    let (id, commit, final) = (session.id, disk.journal.number, replica.finalThrough)
    onceTables {
      $0.filed >= commit
    } then: { [self] isThere in
      guard let session = clients.sessions[id] else { return }
      guard isThere else {
        let reason = disk.report.lock.map { "\($0.error)" } ?? "ask again in a few seconds"
        return say(.unavailable("the file of \(name) is behind its journal: \(reason)"), number, session)
      }
      readFile(question, through: final, number, session)
    }
  }

  private func readFile(_ question: Question, through final: Stamp, _ number: UInt64, _ session: ClientSession) {
    let (register, cluster) = (replica.viewValue.register, cluster)
    readFile(for: session, number) { store in
      // Origins may have come since, and logs may begin elsewhere.
      try store.refresh()
      return try StoreInspector(store, register: register, cluster: cluster).answer(question, through: final)
    } then: { [self] answer, session in
      say(answer ?? .unavailable("not a question about a file"), number, session)
    }
  }

  /// Reads this node's file beside the node; if that fails, the request is refused.
  /// - Parameter then: called on the loop, unless the client has gone.
  func readFile<Value: Sendable>(
    for session: ClientSession, _ number: UInt64, _ body: @escaping @Sendable (Store) throws -> Value,
    then: @escaping @Sendable (Value, ClientSession) -> Void
  ) {
    guard clients.backgroundReader.waiting < BackgroundReader.queueMax else {
      return session.refuse(number, .busy, "\(BackgroundReader.queueMax) questions about the file wait already")
    }
    let id = session.id
    clients.backgroundReader.read(on: loop, body) { [weak self] result in
      guard let self else { return }
      if case .failure(let error as StoreError) = result { _ = reloads(after: error) }
      guard let session = clients.sessions[id] else { return }
      switch result {
      case .success(let value): then(value, session)
      case .failure(let error): session.refuse(number, .storage, "the file cannot be read: \(error)")
      }
      scheduleTurn()
    }
  }
}
