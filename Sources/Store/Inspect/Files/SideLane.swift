import Dispatch

/// Runs one job at a time beside the caller, so that a check uses a second processor.
///
/// A job has its objects to itself until the next call of `start` or `finish` returns.
final class SideLane: @unchecked Sendable {
  /// Nil runs each job at once, on the caller's thread.
  private let queue: DispatchQueue?
  private var failure: (any Error)?

  init(hasThread: Bool) { queue = hasThread ? DispatchQueue(label: "side lane") : nil }

  /// Waits for the previous job first.
  /// - Throws: the error of that job.
  func start(_ job: @escaping () throws -> Void) throws {
    try finish()
    guard let queue else { return try job() }
    nonisolated(unsafe) let job = job
    queue.async { do { try job() } catch { self.failure = error } }
  }

  /// Waits for the last job, and throws its error.
  func finish() throws {
    queue?.sync {}
    if let error = failure.take() { throw error }
  }
}
