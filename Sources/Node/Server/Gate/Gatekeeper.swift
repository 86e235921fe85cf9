import NIOCore
import Primitives
import RialtoClient
import Storage

/// Shows that the gate has admitted a read. Only this file can make one, and `NodeDisk`, `ReadingThread` and
/// `BackupSender` read the store only for one.
struct Admission {
  /// False if the read tolerates lag, and a step has failed.
  let isWhole: Bool
  private let node: any GateHost

  fileprivate init(isWhole: Bool, _ node: any GateHost) { (self.isWhole, self.node) = (isWhole, node) }

  /// The file, in one consistent state until the loop's current task ends. Read only single rows from it.
  var file: StoreReader { node.disk.reader(for: self) }

  /// The same, after undoing what other programs have changed in the tables.
  var tables: StoreReader {
    node.disk.restoreChangedRows()
    return file
  }

  /// The stored log, whether it is filed or not.
  var log: WholeLog { WholeLog(file, node.disk.journal) }

  var hasFiledCuts: Bool { node.disk.hasFiledCuts }
}

/// The node, as its gate sees it.
protocol GateHost: AnyObject, ReadProgress {
  var disk: NodeDisk { get }
  var driver: ReplicaDriver { get }
  /// A read has begun to wait for the stage.
  func hasten(_ stage: ReadStage)
  /// Runs `read` in the account's turn, after it has waited for the stage.
  /// - Returns: false if the account gets no turn.
  func resume(_ session: ClientSession, after stage: ReadStage, _ read: @escaping () -> Void) -> Bool
  func refusal(for obstacle: ReadObstacle) -> RequestRefusal
}

/// Carries out the verdicts of a node's `ReadGate`, and owns the threads that read its file.
final class Gatekeeper {
  /// On full processors the event loop and the lookups go first.
  private static let bulkNiceness: Int32 = 5

  struct Read {
    /// Nil for the node itself.
    fileprivate let session: ClientSession?
    fileprivate let run: (Admission) -> Void
    fileprivate let refuse: (RequestRefusal) -> Void

    fileprivate var isWanted: Bool { session.map { !$0.isClosed && !$0.isDropped } ?? true }
  }

  private typealias Gate = ReadGate<Read>

  /// Nil once the node has stopped.
  weak var node: (any GateHost)?
  private(set) var gate = ReadGate<Read>()
  private let lookups: ReadingThread
  private let bulk: ReadingThread

  init(directory: String, on loop: any EventLoop) {
    lookups = ReadingThread(directory: directory, niceness: 0, loop: loop)
    bulk = ReadingThread(directory: directory, niceness: Self.bulkNiceness, loop: loop)
  }

  // MARK: Asking

  /// Calls one of the two closures, now or later. It calls neither if the client has gone.
  /// - Important: a read at the worker `peer` MUST `finish`.
  func admit(
    _ needs: ReadNeeds, for session: ClientSession?, _ run: @escaping (Admission) -> Void,
    orElse refuse: @escaping (RequestRefusal) -> Void
  ) {
    let now = NIODeadline.now()
    enter(Gate.Ticket(Read(session: session, run: run, refuse: refuse), of: session?.holder, needs, at: now), at: now)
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
        guard node != nil else { return }
        finish(at: worker, for: session)
        then(result)
      }
    } orElse: {
      then(.failure($0))
    }
  }

  /// Frees the read's place at a worker that is not on the loop.
  func finish(at worker: ReadWorker, for session: ClientSession?) {
    guard node != nil else { return }
    gate.finish(at: worker, of: session?.holder)
    start(worker)
  }

  // MARK: The node's side

  /// Lets the reads continue whose position is reached or whose time is up.
  func wake() {
    guard !gate.isEmpty, let node else { return }
    for (ticket, stage) in gate.takeDue(node, at: .now()) {
      let resume = { [self] in enter(ticket, at: .now()) }
      guard let session = ticket.read.session else {
        resume()
        continue
      }
      if !node.resume(session, after: stage, resume) { ticket.read.refuse(.noTurn) }
    }
  }

  /// Runs as many reads of a worker on the loop as it takes at once.
  func serve(_ worker: ReadWorker, countMax: Int = .max) {
    guard let node else { return }
    var served: [(ticket: Gate.Ticket, verdict: Gate.Verdict)] = []
    while served.count < countMax, let next = gate.next(at: worker, node) { served.append(next) }
    for (ticket, _) in served { gate.finish(at: worker, of: ticket.account) }
    for (ticket, verdict) in served { carryOut(verdict, ticket.read, node) }
  }

  func removeClosed() { gate.abandon { !$0.isWanted } }

  /// The file was replaced: the next read opens the new one.
  func forgetFile() { for thread in [lookups, bulk] { thread.forgetFile() } }

  /// Drops the reads that wait, and closes the threads after those that are under way.
  func close() {
    (node, gate) = (nil, Gate())
    for thread in [lookups, bulk] { thread.close() }
  }

  // MARK: Verdicts

  private func enter(_ ticket: Gate.Ticket, at now: NIODeadline) {
    guard let node, ticket.read.isWanted else { return }
    carryOut(gate.enter(ticket, node, at: now), ticket.read, node)
  }

  private func start(_ worker: ReadWorker) {
    while let node, let (ticket, verdict) = gate.next(at: worker, node) {
      if !carryOut(verdict, ticket.read, node) { gate.finish(at: worker, of: ticket.account) }
    }
  }

  /// - Returns: whether the read has begun.
  @discardableResult
  private func carryOut(_ verdict: Gate.Verdict, _ read: Read, _ node: any GateHost) -> Bool {
    guard read.isWanted else { return false }
    switch verdict {
    case .admitted(let isWhole):
      read.run(Admission(isWhole: isWhole, node))
      return true
    case .refused(let obstacle): read.refuse(node.refusal(for: obstacle))
    case .waits(let stage): node.hasten(stage)
    case .queued(let worker):
      if ReadWorker.onLoop.contains(worker) { node.driver.scheduleTurn() } else { start(worker) }
    }
    return false
  }
}
