import Glibc
import NIOCore
import NIOPosix
import Storage
import Synchronization

/// A thread that reads a node's SQLite file off the event loop. It has its own SQLite connection, which sees the latest
/// commit.
final class ReadingThread: @unchecked Sendable {
  private let directory: String
  private let loop: any EventLoop
  private let pool = NIOThreadPool(numberOfThreads: 1)
  private let isClosed = Mutex(false)
  /// On the thread only.
  private var store: StoreReader?

  init(directory: String, niceness: Int32, loop: any EventLoop) {
    (self.directory, self.loop) = (directory, loop)
    pool.start()
    // On Linux this affects only the calling thread.
    pool.submit { if case .active = $0 { _ = nice(niceness) } }
  }

  /// - Parameter then: called on the loop, unless the read ends after `close`: the loop may be gone by then.
  func run<Value: Sendable>(
    for _: Admission, _ body: @escaping @Sendable (StoreReader) throws -> Value,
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
