import NIOCore
import Storage
import Synchronization

/// One step of work on the `HistoryThread`. The node polls for its result.
final class HistoryJob<Value: Sendable>: Sendable {
  private let result = Mutex<(value: Value, took: TimeAmount)?>(nil)

  /// Nil if the thread has other work waiting. The body runs again if another program held the write lock.
  init?(on disk: NodeDisk, _ body: @escaping @Sendable (Store) throws(StoreError) -> Value) {
    let isTaken = disk.offerUpkeep { [self] (store) throws(StoreError) in
      let started = NIODeadline.now()
      let value = try body(store)
      result.withLock { $0 = (value, .now() - started) }
    }
    guard isTaken else { return nil }
  }

  /// Nil until the step has ended.
  var outcome: (value: Value, took: TimeAmount)? { result.withLock { $0 } }
}
