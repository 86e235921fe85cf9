import NIOCore
import NIOPosix
import Storage

/// Reads this node's file beside the node: a long answer keeps no order waiting.
///
/// Has a connection of its own, which sees what was committed last, and one thread.
final class BackgroundReader: @unchecked Sendable {
  /// Questions that may wait.
  static let queueMax = 64

  private let directory: String
  private let pool = NIOThreadPool(numberOfThreads: 1)
  // On that thread only.
  private var store: Store?
  /// On the event loop only.
  private(set) var waiting = 0

  init(directory: String) {
    self.directory = directory
    pool.start()
  }

  /// - Parameter then: called on the loop.
  func read<Value: Sendable>(
    on loop: any EventLoop, _ body: @escaping @Sendable (Store) throws -> Value,
    _ then: @escaping @Sendable (Result<Value, any Error>) -> Void
  ) {
    waiting += 1
    let result = pool.runIfActive(eventLoop: loop) { [self] in
      let store = try store ?? Store.openReadOnly(directory: directory)
      self.store = store
      return try body(store)
    }
    result.whenComplete { [self] result in
      waiting -= 1
      then(result)
    }
  }

  /// Another file has taken its place: the next question opens that.
  func forgetFile() {
    pool.submit { [self] _ in
      store?.close()
      store = nil
    }
  }

  /// Ends after what is under way.
  func close() {
    pool.submit { [self] _ in
      store?.close()
      store = nil
    }
    pool.shutdownGracefully { _ in }
  }
}
