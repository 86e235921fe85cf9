import Synchronization

/// A one-shot future that one task awaits. Only the first resolution counts.
///
/// It is always resolved: when the answer arrives, when the request times out, or when the connection ends. A cancelled
/// task stops waiting immediately.
final class Reply<Value: Sendable>: Sendable {
  private struct State {
    var result: Result<Value, ClientError>?
    var reader: CheckedContinuation<Result<Value, ClientError>, Never>?
  }
  private let state = Mutex(State())
  private let callback: (@Sendable (Result<Value, ClientError>) -> Void)?

  /// - Parameter callback: takes the answer in place of a task, on the thread that resolves it.
  init(callback: (@Sendable (Result<Value, ClientError>) -> Void)? = nil) { self.callback = callback }

  var isResolved: Bool { state.withLock { $0.result != nil } }
  var hasSucceeded: Bool { state.withLock { if case .success? = $0.result { true } else { false } } }

  func resolve(_ result: Result<Value, ClientError>) {
    let (isFirst, reader) = state.withLock { state in
      let isFirst = state.result == nil
      if isFirst { state.result = result }
      return (isFirst, state.reader.take())
    }
    reader?.resume(returning: result)
    if isFirst { callback?(result) }
  }

  /// - Precondition: called once.
  func value() async throws(ClientError) -> Value {
    let result = await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let ready = state.withLock { state in
          if state.result == nil { state.reader = continuation }
          return state.result
        }
        if let ready { continuation.resume(returning: ready) }
      }
    } onCancel: {
      resolve(.failure(.cancelled))
    }
    return try result.get()
  }
}
