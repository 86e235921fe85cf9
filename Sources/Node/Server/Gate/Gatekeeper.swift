import NIOCore
import Replica
import RialtoClient
import Runtime
import Storage

/// A token that proves that the `ReadGate` has admitted a read. Only this file can create one, and `NodeDisk`,
/// `ReadingThread` and `BackupSender` require one to read the store.
struct Admission {
  /// False if the read tolerates lag, and a step has failed.
  let isWhole: Bool
  private let disk: NodeDisk

  fileprivate init(isWhole: Bool, _ disk: NodeDisk) { (self.isWhole, self.disk) = (isWhole, disk) }

  /// The file, in one consistent state until the loop's current task ends. Read only single rows from it.
  var file: StoreReader { disk.reader(for: self) }

  /// The same, after undoing other programs' changes to the history tables.
  var history: StoreReader {
    disk.restoreChangedRows()
    return file
  }

  /// The stored log, whether it is filed or not.
  var log: WholeLog { WholeLog(file, disk.journal) }

  var hasFiledTruncations: Bool { disk.hasFiledTruncations }
}

/// Executes the decisions of a node's `ReadGate`, and owns the threads that read the node's SQLite file.
final class Gatekeeper: NodePart {
  /// On full processors the event loop and the lookups go first.
  private static let bulkNiceness: Int32 = 5

  struct Read {
    /// Nil for the node itself.
    fileprivate let session: ClientSession?
    /// Whether its answer rests on the book being right.
    fileprivate let trustsBook: Bool
    fileprivate let run: (Admission) -> Void
    fileprivate let refuse: (RequestRefusal) -> Void

    fileprivate var isWanted: Bool { session.map { !$0.isClosed && !$0.isDropped } ?? true }
  }

  private typealias Gate = ReadGate<Read>

  let driver: ReplicaDriver
  private let life: Lifecycle
  private let disk: NodeDisk
  private let health: HealthMonitor
  /// Nil once the node has stopped. Some stages advance by reads of their own, so they cannot exist before the gate.
  weak var stages: ReadStages?
  /// Keeps the reads of one account from taking all of the loop's time.
  private let slicer: TimeSlicer
  private(set) var gate = ReadGate<Read>()
  /// Rises whenever earlier reads of the history tables become invalid.
  private(set) var edition = 0
  private let lookups: ReadingThread
  private let bulk: ReadingThread

  init(_ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ health: HealthMonitor) {
    (self.driver, self.life, self.disk, self.health, slicer) = (driver, life, disk, health, TimeSlicer(on: driver.loop))
    let directory = driver.configuration.dataDirectory
    lookups = ReadingThread(directory: directory, niceness: 0, loop: driver.loop)
    bulk = ReadingThread(directory: directory, niceness: Self.bulkNiceness, loop: driver.loop)
  }

  // MARK: Asking

  /// Calls one of the two closures, now or later. It calls neither if the client has gone.
  /// - Important: a read at the worker `peer` MUST `finish`.
  func admit(
    _ needs: ReadNeeds, for session: ClientSession?, _ run: @escaping (Admission) -> Void,
    orElse refuse: @escaping (RequestRefusal) -> Void
  ) {
    let now = NIODeadline.now()
    let read = Read(session: session, trustsBook: needs.book != .wrong, run: run, refuse: refuse)
    enter(Gate.Ticket(read, of: session?.holder, needs, at: now), at: now)
  }

  func admit(_ needs: ReadNeeds, _ call: ClientCall, _ run: @escaping (Admission) -> Void) {
    admit(needs, for: call.session, run) { call.refuse($0) }
  }

  /// Runs a read of the node itself that needs nothing, and so never waits.
  func admitOwn(_ run: @escaping (Admission) -> Void) { admit(ReadNeeds(book: .wrong), for: nil, run) { _ in } }

  /// Reads the file on a worker's thread, so that a long read delays no order.
  /// - Parameter then: called on the loop, with a `RequestRefusal` if the read is not admitted.
  func read<Value: Sendable>(
    at worker: ReadWorker, book: BookState, for session: ClientSession?,
    _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Result<Value, any Error>) -> Void
  ) {
    admit(ReadNeeds(book: book, worker: worker), for: session) { [self] admission in
      (worker == .bulkRows ? bulk : lookups).run(for: admission, body) { [self] result in
        guard stages != nil else { return }
        finish(at: worker, for: session)
        then(result)
      }
    } orElse: {
      then(.failure($0))
    }
  }

  /// The same for a client, whose call is refused if the read fails or a repair has made it void.
  /// - Parameters:
  ///   - showsDamage: the client wants to see even the rows of a wrong book.
  ///   - then: called on the loop, unless the client has gone.
  func readForClient<Value: Sendable>(
    _ worker: ReadWorker, _ call: ClientCall, showsDamage: Bool = false,
    _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Value) -> Void
  ) {
    if !showsDamage { disk.restoreChangedRows() }
    read(at: worker, book: showsDamage ? .wrong : .fetching, for: call.session, body) {
      [self, began = edition] result in
      driver.meter.begin(.reads)
      if case .failure(let error as StoreError) = result { _ = life.salvages(after: error) }
      guard call.isOpen else { return }
      let isSound = replica.healthState.serves && began == edition
      switch result {
      case .success(let value): if showsDamage || isSound { then(value) } else { call.refuse(.rebuilding) }
      case .failure(let error): call.refuse(RequestRefusal(reading: error))
      }
      driver.scheduleTurn()
    }
  }

  /// Frees the read's place at a worker that is not on the loop.
  func finish(at worker: ReadWorker, for session: ClientSession?) {
    guard stages != nil else { return }
    gate.finish(at: worker, of: session?.holder)
    start(worker)
  }

  // MARK: Slices

  /// Runs a read now, or after the account's earlier ones. Refuses the call if too many of those wait.
  func inSlice(_ call: ClientCall, _ read: @escaping () -> Void) {
    if !inSlice(of: call.session, read) { call.refuse(.noTurn) }
  }

  /// - Parameter draft: it is advanced to its end first, in slices of its own.
  /// - Returns: false if too many reads of the account wait.
  func inSlice(of session: ClientSession, after draft: OpeningDraft? = nil, _ read: @escaping () -> Void) -> Bool {
    slicer.run(for: session.holder) { [self] in
      guard !phase.isStopping, !session.isClosed, !session.isDropped else { return true }
      driver.meter.begin(.reads)
      if draft?.advance() == false { return false }
      read()
      driver.scheduleTurn()
      return true
    }
  }

  /// Runs `read` in the account's turn, after it has waited for the stage.
  /// - Returns: false if the account gets no turn.
  private func run(_ read: @escaping () -> Void, of session: ClientSession, after stage: ReadStage) -> Bool {
    // An admin's status tests the node's health, so it waits for no customer.
    guard stage == .tradesHashed, session.confinement == nil else { return inSlice(of: session, read) }
    read()
    driver.scheduleTurn()
    return true
  }

  // MARK: The reads that wait

  /// The earliest timestamp that a read waits for.
  var awaitedStamp: Stamp? {
    if gate.isEmpty { return nil }
    return [.confirmed, .final].compactMap { gate.lowestPosition(at: $0) }.min().map { Stamp($0) }
  }

  /// The number of reads that wait for a timestamp, the final book or its hash.
  var readsAwaitingBook: Int {
    let ofStamps = gate.count(at: .confirmed) + gate.count(at: .final)
    return ReadWorker.onLoop.reduce(ofStamps) { $0 + gate.count(at: $1) }
  }

  var isDiskAwaited: Bool { ReadStage.onDisk.contains { gate.count(at: $0) > 0 } }

  /// Lets the reads continue whose position is reached or whose time is up.
  func wake() {
    guard !gate.isEmpty, let stages else { return }
    // The client has said how far the log must reach, and it does.
    if let stamp = awaitedStamp, stamp <= replica.viewStamp { health.noteCaughtUp() }
    for (ticket, stage) in gate.takeDue(stages, at: .now()) {
      let resume = { [self] in enter(ticket, at: .now()) }
      guard let session = ticket.read.session else {
        resume()
        continue
      }
      if !run(resume, of: session, after: stage) { ticket.read.refuse(.noTurn) }
    }
  }

  /// Runs as many reads of a worker on the loop as it takes at once.
  func serve(_ worker: ReadWorker, countMax: Int = .max) {
    guard let stages else { return }
    var served: [(ticket: Gate.Ticket, verdict: Gate.Verdict)] = []
    while served.count < countMax, let next = gate.next(at: worker, stages) { served.append(next) }
    for (ticket, _) in served { gate.finish(at: worker, of: ticket.account) }
    for (ticket, verdict) in served { carryOut(verdict, ticket.read, stages) }
  }

  func removeClosed() { gate.abandon { !$0.isWanted } }

  func voidEarlierReads() { edition += 1 }

  /// The file was replaced: the next read opens the new one.
  func forgetFile() { for thread in [lookups, bulk] { thread.forgetFile() } }

  /// Drops the reads that wait, and closes the threads after the reads in flight.
  func close() {
    slicer.stop()
    (stages, gate) = (nil, Gate())
    for thread in [lookups, bulk] { thread.close() }
  }

  // MARK: Verdicts

  private func enter(_ ticket: Gate.Ticket, at now: NIODeadline) {
    guard let stages, ticket.read.isWanted else { return }
    carryOut(gate.enter(ticket, stages, at: now), ticket.read, stages)
  }

  private func start(_ worker: ReadWorker) {
    while let stages, let (ticket, verdict) = gate.next(at: worker, stages) {
      if !carryOut(verdict, ticket.read, stages) { gate.finish(at: worker, of: ticket.account) }
    }
  }

  /// - Returns: whether the read has begun.
  @discardableResult
  private func carryOut(_ verdict: Gate.Verdict, _ read: Read, _ stages: ReadStages) -> Bool {
    // A heartbeat may have made entries final since the last turn.
    if read.session != nil { driver.runtime.publishFinal() }
    guard read.isWanted else { return false }
    switch verdict {
    case .admitted(let isWhole):
      if read.session != nil, read.trustsBook { replica.noteRead() }
      read.run(Admission(isWhole: isWhole, disk))
      return true
    case .refused(let obstacle): read.refuse(stages.refusal(for: obstacle))
    case .waits(let stage): stages.hasten(stage)
    case .queued(let worker):
      if ReadWorker.onLoop.contains(worker) { driver.scheduleTurn() } else { start(worker) }
    }
    return false
  }
}

extension Gatekeeper: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.queues.reads = UInt64(readsAwaitingBook)
  }
}
