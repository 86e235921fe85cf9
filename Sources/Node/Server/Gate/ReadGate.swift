import DequeModule
import NIOCore
import OrderBook

/// The progress of a node in each stage that a read can wait for. A position may decrease, as that of the history
/// tables does during a repair.
protocol ReadProgress {
  var bookState: BookState { get }
  func reached(_ stage: ReadStage) -> UInt64
  /// The position that covers all that has happened so far.
  func newest(_ stage: ReadStage) -> UInt64
  /// Whether waiting for the stage is useless.
  func isStuck(_ stage: ReadStage) -> Bool
}

/// Why a read is not admitted.
enum ReadObstacle: Equatable {
  case book(BookState)
  case behind(ReadStage, wanted: UInt64)
  /// Too many reads of the account wait for the stage.
  case crowded(ReadStage)
  case busy(ReadWorker)
}

/// Admission control for reads: decides whether a read is admitted, waits or is refused, and queues the waiting reads.
///
/// An entry becomes final, reaches the journal, the SQLite file and the history tables at different times. A read that
/// looked too early would be wrong. So every query declares its `needs`, and every answer is either right for the
/// node's own state, which may be stale, or says what it lacks.
///
/// The gate does no I/O: the caller supplies the time and the node's progress, and executes the decisions.
struct ReadGate<Read> {
  struct Ticket {
    let read: Read
    /// Nil for the node itself.
    let account: AccountID?
    fileprivate(set) var needs: ReadNeeds
    /// Whether every step was reached. Only a read that tolerates lag is admitted without that.
    fileprivate(set) var isWhole = true
    fileprivate let deadline: NIODeadline

    init(_ read: Read, of account: AccountID?, _ needs: ReadNeeds, at now: NIODeadline) {
      (self.read, self.account, self.needs) = (read, account, needs)
      deadline = needs.patience.map { now + $0 } ?? .distantFuture
    }
  }

  enum Verdict: Equatable {
    case admitted(isWhole: Bool)
    case refused(ReadObstacle)
    /// `takeDue` returns the ticket later.
    case waits(ReadStage)
    /// `next` returns the ticket later.
    case queued(ReadWorker)
  }

  private struct StageQueue {
    var places: SharedLimit<AccountID?>
    /// By position, and then by arrival.
    var waiting: Deque<(position: UInt64, ticket: Ticket)> = []
    /// No deadline is earlier.
    var deadline = NIODeadline.distantFuture
  }

  private struct WorkerQueue {
    var places: SharedLimit<AccountID?>
    /// Looked up only.
    var accounts: [AccountID?: (waiting: Deque<Ticket>, running: Int)] = [:]
    /// The accounts that have a waiting read and room for it.
    var turns: Deque<AccountID?> = []
  }

  // Both are looked up only, and hold no empty queue.
  private var stages: [ReadStage: StageQueue] = [:]
  private var workers: [ReadWorker: WorkerQueue] = [:]

  var isEmpty: Bool { stages.isEmpty && workers.isEmpty }

  func count(at stage: ReadStage) -> Int { stages[stage]?.places.total ?? 0 }
  /// Includes the reads that are in progress.
  func count(at worker: ReadWorker) -> Int { workers[worker]?.places.total ?? 0 }
  func lowestPosition(at stage: ReadStage) -> UInt64? { stages[stage]?.waiting.first?.position }

  /// Judges a new ticket, or one from `takeDue`. It checks every step again, because a stage may have gone back.
  mutating func enter(_ ticket: Ticket, _ node: some ReadProgress, at now: NIODeadline) -> Verdict {
    guard node.bookState >= ticket.needs.book else { return .refused(.book(node.bookState)) }
    var ticket = ticket
    for (index, step) in ticket.needs.steps.enumerated() {
      let (stage, position) = (step.stage, step.position ?? node.newest(step.stage))
      ticket.needs.steps[index].position = position
      guard node.reached(stage) < position else { continue }
      let mayWait = now < ticket.deadline && !node.isStuck(stage)
      if mayWait, wait(ticket, at: stage, for: position) { return .waits(stage) }
      guard ticket.needs.toleratesLag else {
        return .refused(mayWait ? .crowded(stage) : .behind(stage, wanted: position))
      }
      ticket.isWhole = false
      break
    }
    guard let worker = ticket.needs.worker else { return .admitted(isWhole: ticket.isWhole) }
    return queue(ticket, at: worker) ? .queued(worker) : .refused(.busy(worker))
  }

  // MARK: Stages

  private mutating func wait(_ ticket: Ticket, at stage: ReadStage, for position: UInt64) -> Bool {
    change(stage) { queue in
      guard queue.places.acquire(for: ticket.account) else { return false }
      let index = (queue.waiting.lastIndex { $0.position <= position } ?? -1) + 1
      queue.waiting.insert((position, ticket), at: index)
      queue.deadline = min(queue.deadline, ticket.deadline)
      return true
    }
  }

  /// The tickets whose position is reached or whose time is up. Each MUST `enter` again, now or later.
  mutating func takeDue(_ node: some ReadProgress, at now: NIODeadline) -> [(ticket: Ticket, stage: ReadStage)] {
    guard !stages.isEmpty else { return [] }
    var due: [(ticket: Ticket, stage: ReadStage)] = []
    for stage in ReadStage.allCases where count(at: stage) > 0 {
      let reached = node.reached(stage)
      let mayBeLate = change(stage) { queue in
        while let (position, ticket) = queue.waiting.first, position <= reached {
          queue.waiting.removeFirst()
          queue.places.release(ticket.account)
          due.append((ticket, stage))
        }
        return queue.deadline <= now
      }
      if mayBeLate { due += take(from: stage) { $0.deadline <= now }.map { ($0, stage) } }
    }
    return due
  }

  /// Drops reads that wait for a stage. Reads that are queued at a worker keep their slot until the worker reaches
  /// them.
  mutating func abandon(where isUnwanted: (Read) -> Bool) {
    for stage in ReadStage.allCases where count(at: stage) > 0 { _ = take(from: stage) { isUnwanted($0.read) } }
  }

  private mutating func take(from stage: ReadStage, where isTaken: (Ticket) -> Bool) -> [Ticket] {
    change(stage) { queue in
      var taken: [Ticket] = []
      queue.deadline = .distantFuture
      for (position, ticket) in exchange(&queue.waiting, with: []) {
        if isTaken(ticket) {
          queue.places.release(ticket.account)
          taken.append(ticket)
        } else {
          queue.waiting.append((position, ticket))
          queue.deadline = min(queue.deadline, ticket.deadline)
        }
      }
      return taken
    }
  }

  private mutating func change<Value>(_ stage: ReadStage, _ body: (inout StageQueue) -> Value) -> Value {
    defer { if count(at: stage) == 0 { stages[stage] = nil } }
    return body(&stages[stage, default: StageQueue(places: stage.places)])
  }

  // MARK: Workers

  private mutating func queue(_ ticket: Ticket, at worker: ReadWorker) -> Bool {
    guard workers[worker, default: WorkerQueue(places: worker.places)].places.acquire(for: ticket.account) else {
      return false
    }
    change(ticket.account, at: worker) { waiting, _ in waiting.append(ticket) }
    return true
  }

  /// The oldest read of the account whose turn it is. The caller MUST `finish` it, whatever the verdict.
  mutating func next(at worker: ReadWorker, _ node: some ReadProgress) -> (ticket: Ticket, verdict: Verdict)? {
    guard let account = workers[worker]?.turns.popFirst() else { return nil }
    let ticket = change(account, at: worker, hadItsTurn: true) { waiting, running in
      running += 1
      return waiting.removeFirst()
    }
    let book = node.bookState
    return (ticket, book >= ticket.needs.book ? .admitted(isWhole: ticket.isWhole) : .refused(.book(book)))
  }

  mutating func finish(at worker: ReadWorker, of account: AccountID?) {
    change(account, at: worker) { _, running in
      precondition(running > 0, "a read has finished that had not begun")
      running -= 1
    }
    workers[worker]?.places.release(account)
    if count(at: worker) == 0 { workers[worker] = nil }
  }

  /// Changes an account's reads, and gives it a turn if it now needs one.
  private mutating func change<Value>(
    _ account: AccountID?, at worker: ReadWorker, hadItsTurn: Bool = false,
    _ body: (_ waiting: inout Deque<Ticket>, _ running: inout Int) -> Value
  ) -> Value {
    var (waiting, running) = workers[worker]?.accounts.removeValue(forKey: account) ?? ([], 0)
    let hasTurn = !hadItsTurn && !waiting.isEmpty && running < worker.runningMax
    let value = body(&waiting, &running)
    if !hasTurn, !waiting.isEmpty, running < worker.runningMax { workers[worker]?.turns.append(account) }
    if !waiting.isEmpty || running > 0 { workers[worker]?.accounts[account] = (waiting, running) }
    return value
  }
}
