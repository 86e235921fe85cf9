import EventLog
import Foundation
import Journal
import NIOCore
import Primitives
import Resources
import Storage

/// The thread that writes a node's SQLite file: commits from the journal, snapshots, and the effects of final entries.
///
/// No order waits for this thread. It has no timer, and works only when the node wakes it. For rare changes, the node
/// borrows the store from the thread.
///
/// It writes in the order given above, so the history tables are never ahead of the stored log.
final class HistoryThread: @unchecked Sendable {
  /// The thread's progress.
  struct Report: Sendable {
    var history: StoreProgress
    /// All the processor time that went into orders and fills.
    var historyTime = TimeAmount.zero
    /// Another program holds the write lock.
    var lock: (since: NIODeadline, error: StoreError)?
    /// Why it writes no more.
    var failure: StoreError?
    /// Why orders and fills could not be derived from the log; reported once.
    var replayFailure: String?
    /// Whether it was woken and is not done.
    var isAwake = false
    var hasChore = false
  }

  /// The orders and fills that the thread may write, and its time budget for them.
  struct Audit: Sendable {
    var backlog = HistoryBacklog()
    var chainStarts: [Hash256] = []
    /// A run begins as long as some of it is left.
    var time = TimeAmount.zero
  }

  /// The most transactions that a stopping node runs. It leaves the remaining commits to its next start.
  private static let partsAtTheEnd = 8
  /// When the processors are saturated, the event loop goes first. With a much lower priority, other programs could
  /// starve this thread.
  private static let niceness: Int32 = 5

  typealias Chore = @Sendable (Store) throws(StoreError) -> Void

  // Used by this thread, or by the node while it has borrowed them.
  private let store: Store
  private var writer = BacklogWriter()

  // Under the condition's lock.
  private let condition = NSCondition()
  private var report: Report
  private var commits: [JournalPosition] = []
  private var mark = FileMark.plain
  private var chore: Chore?
  private var audit = Audit()
  private var onProgress: (@Sendable () -> Void)?
  private var isWorking = false
  private var loans = 0
  private var isEnding = false

  init(_ store: Store) {
    self.store = store
    report = Report(history: StoreProgress(store))
    Thread { [self] in run() }.start()
  }

  // MARK: For the node

  func takeReport() -> Report {
    condition.withLock {
      defer { report.replayFailure = nil }
      report.hasChore = chore != nil
      return report
    }
  }

  /// It is durable in the journal.
  func add(_ commit: JournalPosition) { condition.withLock { commits.append(commit) } }

  /// The file gets this mark before any more is filed.
  func require(_ mark: FileMark) { condition.withLock { self.mark = mark } }

  /// Has something written after the commits so far, at the next waking.
  /// - Returns: false if another one waits.
  func offer(_ body: @escaping Chore) -> Bool {
    condition.withLock {
      guard chore == nil else { return false }
      chore = body
      return true
    }
  }

  /// - Parameter onProgress: is called on the thread after each step.
  /// - Precondition: its latest report says that it is not awake.
  func wake(_ audit: Audit, onProgress: (@Sendable () -> Void)?) {
    condition.withLock {
      self.audit = audit
      self.onProgress = onProgress
      report.isAwake = true
      condition.broadcast()
    }
  }

  /// Waits for the step in progress, and keeps the thread from starting another while `body` runs.
  /// - Parameter filing: first copy all journal commits into the database, and do the other pending work.
  func borrow<Value>(filing: Bool = true, _ body: (Store) throws -> Value) throws -> Value {
    condition.withLock {
      loans += 1
      while isWorking { condition.wait() }
    }
    defer {
      let progress = StoreProgress(store)
      condition.withLock {
        report.history = progress
        loans -= 1
        condition.broadcast()
      }
    }
    if filing { try file() }
    return try body(store)
  }

  /// Prepares for another backlog, which continues where the history tables end.
  /// - Precondition: the store is borrowed.
  func forgetHistory() {
    writer = BacklogWriter()
    condition.withLock { audit = Audit() }
  }

  /// Ends the thread and closes the store. If all commits can be filed at once, the journal ends as well.
  /// - Parameters:
  ///   - hasAllCommits: false if the journal may hold a commit that was not added.
  ///   - rest: final entries for one last transaction.
  /// - Returns: whether the journal has ended.
  func end(hasAllCommits: Bool, writing rest: HistoryBacklog?) -> Bool {
    let hasEnded = try? borrow(filing: false) { store in
      condition.withLock {
        isEnding = true
        chore = nil
      }
      defer { store.close() }
      return try store.file.withoutWaiting { () throws(StoreError) -> Bool in
        guard hasAllCommits, try file(parts: Self.partsAtTheEnd) else { return false }
        // If this fails, the next start derives the rows from the log.
        if let rest, !rest.isBehind(store.reader.historyPosition) {
          _ = try? writer.writeRun(of: rest, to: store, chainStarts: [])
        }
        try store.log.endJournal()
        return true
      }
    }
    return hasEnded ?? false
  }

  // MARK: Work

  /// Copies the journal's commits into the database, and then does the other pending work.
  /// - Parameter parts: at most this many transactions; after a long lock, gigabytes may be pending.
  /// - Returns: whether all work that was pending at the start is done.
  /// - Precondition: on the thread, or while the store is borrowed.
  @discardableResult
  func file(parts: Int = .max) throws(StoreError) -> Bool {
    var left = 0
    let (mark, chore) = condition.withLock {
      left = commits.count
      return (self.mark, self.chore)
    }
    try store.log.raiseMark(to: mark)
    for _ in 0..<parts {
      guard left > 0 else { break }
      let places = condition.withLock { Array(commits.prefix(left).prefix(bytes: StoreLog.filedBytesMax)) }
      try store.log.file(places)
      condition.withLock { commits.removeFirst(places.count) }
      left -= places.count
    }
    guard left == 0, let chore else { return left == 0 }
    try chore(store)
    let progress = StoreProgress(store)
    condition.withLock {
      report.history = progress
      self.chore = nil
    }
    return true
  }

  private func run() {
    nameThisThread("tables")
    // On Linux this affects only the calling thread.
    _ = nice(Self.niceness)
    condition.lock()
    defer { condition.unlock() }
    while !isEnding {
      guard report.isAwake, loans == 0, report.failure == nil else {
        condition.wait()
        continue
      }
      let task = audit
      isWorking = true
      condition.unlock()
      let step = step(task)
      let progress = StoreProgress(store)
      condition.lock()
      isWorking = false
      report.history = progress
      note(step)
      audit.time = audit.time - step.historyTime
      report.isAwake = step.hasCommits || step.hasMore && audit.time > .zero
      if !report.isAwake { audit = Audit() }
      condition.broadcast()
      onProgress?()
    }
  }

  private struct Step {
    var hasCommits = false
    var hasMore = false
    var historyTime = TimeAmount.zero
    var error: (any Error)?
  }

  private func step(_ task: Audit) -> Step {
    var step = Step()
    // So that the node hears of another program's lock, and can borrow the store meanwhile.
    store.file.waitsForLock = false
    defer { store.file.waitsForLock = true }
    store.file.restartLongWAL()
    do {
      step.hasCommits = try !file(parts: 1)
      if !step.hasCommits { try store.history.extendIndex() }
      guard !step.hasCommits, task.time > .zero else { return step }
      let before = ProcessorTimes.used(by: CLOCK_THREAD_CPUTIME_ID)
      defer { step.historyTime = ProcessorTimes.used(by: CLOCK_THREAD_CPUTIME_ID) - before }
      step.hasMore = try writer.writeRun(of: task.backlog, to: store, chainStarts: task.chainStarts)
    } catch LogRecoveryError<StoreError>.source(let error) {
      step.error = error
    } catch {
      step.error = error
    }
    return step
  }

  private func note(_ step: Step) {
    report.historyTime = report.historyTime + step.historyTime
    switch step.error {
    case nil: report.lock = nil
    case let error as StoreError where error.isLocked: report.lock = (report.lock?.since ?? .now(), error)
    case let error as StoreError: report.failure = error
    case let error?: report.replayFailure = "\(error)"
    }
  }
}
