import DequeModule
import Glibc
import NIOCore
import NIOPosix
import RialtoClient
import Storage
import Synchronization

/// Reads this node's file on other threads, so that a long read delays no order.
///
/// One thread serves the lookups of accounts, and one the bulk reads. Each has its own SQLite connection, which sees
/// the latest commit. Accounts take turns.
final class BackgroundReader {
  enum Kind {
    /// The rows of one order.
    case order
    /// A list of orders or trades. It holds rows from memory while it waits.
    case list
    /// Exports, comparisons, history for peers, and the hash of all trades.
    case bulk

    /// The reads that may wait.
    fileprivate var places: SharedLimit<AccountID?> {
      self == .order ? SharedLimit(Limits.clientRequestsInFlightMax, share: 256) : SharedLimit(64, share: 4)
    }
  }

  private struct Line: Hashable {
    let kind: Kind
    let account: AccountID?
  }

  /// The reads of one line that are not at their thread yet. Each returns false if nobody wants it any more.
  private struct Queue {
    var waiting: Deque<() -> Bool> = []
    var started = 0
  }

  /// A thread has at most this many reads of one line before it.
  private static let startedMax = 2
  /// On full processors the event loop and the lookups go first.
  private static let bulkNiceness: Int32 = 5

  private let loop: any EventLoop
  private let lookups: ReadingThread
  private let bulk: ReadingThread
  private var places: [Kind: SharedLimit<AccountID?>] = [:]
  private var queues: [Line: Queue] = [:]

  init(directory: String, on loop: any EventLoop) {
    self.loop = loop
    lookups = ReadingThread(directory: directory, niceness: 0)
    bulk = ReadingThread(directory: directory, niceness: Self.bulkNiceness)
  }

  /// - Parameters:
  ///   - account: nil for the node itself.
  ///   - isWanted: asked when the read's turn has come; false drops it.
  ///   - then: called on the loop.
  /// - Returns: false, and never calls `then`, if too many reads of the account wait.
  func read<Value: Sendable>(
    _ kind: Kind, for account: AccountID?, isWanted: @escaping () -> Bool = { true },
    _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Result<Value, any Error>) -> Void
  ) -> Bool {
    guard places[kind, default: kind.places].take(for: account) else { return false }
    let line = Line(kind: kind, account: account)
    queues[line, default: Queue()].waiting.append { [self] in
      guard isWanted() else { return false }
      (kind == .bulk ? bulk : lookups).run(on: loop, body) { [self] result in
        end(line)
        start(line)
        then(result)
      }
      return true
    }
    start(line)
    return true
  }

  private func start(_ line: Line) {
    while queues[line]?.started ?? 0 < Self.startedMax, let begin = queues[line]?.waiting.popFirst() {
      queues[line]?.started += 1
      if !begin() { end(line) }
    }
    if queues[line]?.started == 0 { queues[line] = nil }
  }

  private func end(_ line: Line) {
    queues[line]?.started -= 1
    places[line.kind]?.release(line.account)
  }

  /// The file was replaced: the next read opens the new one.
  func forgetFile() { for thread in [lookups, bulk] { thread.forgetFile() } }

  /// Drops the reads that wait, and closes after those that are under way.
  func close() {
    queues = [:]
    for thread in [lookups, bulk] { thread.close() }
  }
}

private final class ReadingThread: @unchecked Sendable {
  private let directory: String
  private let pool = NIOThreadPool(numberOfThreads: 1)
  private let isClosed = Mutex(false)
  /// On the thread only.
  private var store: StoreReader?

  init(directory: String, niceness: Int32) {
    self.directory = directory
    pool.start()
    // On Linux this affects only the calling thread.
    pool.submit { if case .active = $0 { _ = nice(niceness) } }
  }

  /// - Parameter then: called on the loop, unless the read ends after `close`: the loop may be gone by then.
  func run<Value: Sendable>(
    on loop: any EventLoop, _ body: @escaping @Sendable (StoreReader) throws -> Value,
    then: @escaping (Result<Value, any Error>) -> Void
  ) {
    pool.submit { [self, then = NIOLoopBound(then, eventLoop: loop)] state in
      guard case .active = state else { return }
      let result = Result {
        let store = try store ?? Store.openReadOnly(directory: directory)
        self.store = store
        return try body(store)
      }
      isClosed.withLock { if !$0 { loop.execute { then.value(result) } } }
    }
  }

  func forgetFile() { pool.submit { [self] _ in store.take()?.close() } }

  func close() {
    isClosed.withLock { $0 = true }
    forgetFile()
    pool.shutdownGracefully { _ in }
  }
}
