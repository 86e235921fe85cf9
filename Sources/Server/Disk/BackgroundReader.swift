import NIOCore
import NIOPosix
import RialtoClient
import Storage

/// Reads this node's file on another thread, so that a long read delays no order.
///
/// It has its own SQLite connection, which sees the latest commit.
final class BackgroundReader: @unchecked Sendable {
  /// Reads that may wait.
  private static let queueMax = 64
  private static let share = 4

  private let directory: String
  private let pool = NIOThreadPool(numberOfThreads: 1)
  // On that thread only.
  private var store: Store?
  /// On the event loop only.
  private var places = SharedLimit<AccountID>(queueMax, share: share)

  init(directory: String) {
    self.directory = directory
    pool.start()
  }

  /// - Parameter then: called on the loop.
  /// - Returns: false, and never calls `then`, if too many reads of the account wait.
  func read<Value: Sendable>(
    for account: AccountID, on loop: any EventLoop, _ body: @escaping @Sendable (Store) throws -> Value,
    then: @escaping (Result<Value, any Error>) -> Void
  ) -> Bool {
    guard places.take(for: account) else { return false }
    let result = pool.runIfActive(eventLoop: loop) { [self] in
      let store = try store ?? Store.openReadOnly(directory: directory)
      self.store = store
      return try body(store)
    }
    result.assumeIsolated().whenComplete { [self] result in
      places.release(account)
      then(result)
    }
    return true
  }

  /// The file was replaced: the next read opens the new one.
  func forgetFile() {
    pool.submit { [self] _ in
      store?.close()
      store = nil
    }
  }

  /// Closes after the reads that are under way.
  func close() {
    forgetFile()
    pool.shutdownGracefully { _ in }
  }
}
