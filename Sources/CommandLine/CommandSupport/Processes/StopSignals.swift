import ArgumentParser
import Foundation
import Synchronization

/// A signal handler that runs a callback on the first SIGTERM, SIGINT or SIGHUP. After that, SIGTERM and SIGINT end the
/// process at once.
///
/// A later SIGHUP does not end the process, because a closing terminal sends two. If the process was started with
/// SIGHUP ignored, as by `nohup`, that signal stays ignored.
package final class StopSignals: @unchecked Sendable {
  private var sources: [any DispatchSourceSignal] = []

  /// - Parameter graceSeconds: for this long after the first signal, further ones call back too, and end nothing.
  package init(graceSeconds: Int = 0, _ stop: @escaping @Sendable (Int32) -> Void) {
    let isDetached = Self.isIgnored(SIGHUP)
    let numbers = isDetached ? [SIGTERM, SIGINT] : [SIGTERM, SIGINT, SIGHUP]
    let queue = DispatchQueue(label: "stop signals")
    let registered = DispatchSemaphore(value: 0)
    var hasCalled = false
    for number in numbers {
      // Not SIG_IGN: a child would ignore it as well, and to set that again loses one that has just come.
      // A handler that is there stays: Dispatch installs its own once for all sources of a signal.
      if Self.isIgnored(number) || Self.handler(of: number) == 0 { signal(number) { _ in } }
      let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
      source.setEventHandler {
        let isFirst = !exchange(&hasCalled, with: true)
        if graceSeconds == 0 {
          Self.restoreDefaults()
        } else if isFirst {
          queue.asyncAfter(deadline: .now() + .seconds(graceSeconds)) { Self.restoreDefaults() }
        }
        if isFirst || graceSeconds > 0 { stop(number) }
      }
      // Dispatch registers it on another thread, and a signal that comes before that is lost.
      source.setRegistrationHandler { registered.signal() }
      source.resume()
      registered.wait()
      sources.append(source)
    }
    signal(SIGPIPE, SIG_IGN)
  }

  private static func restoreDefaults() { for number in [SIGTERM, SIGINT] { signal(number, SIG_DFL) } }

  static func isIgnored(_ number: Int32) -> Bool { handler(of: number) == unsafeBitCast(SIG_IGN, to: Int.self) }

  /// The address of the signal's handler; 0 for the default action.
  private static func handler(of number: Int32) -> Int {
    var action = sigaction()
    sigaction(number, nil, &action)
    return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
  }

  package func cancel() { for source in sources { source.cancel() } }

  /// Runs `work`. The first signal that would end this process cancels it instead.
  /// - Parameter cleanUp: runs afterwards in every case, and is not cancelled.
  /// - Throws: `ExitCode.notGood` after a signal; otherwise the error of `work`.
  package static func cancelling<Value: Sendable>(
    _ work: @escaping @Sendable () async throws -> Value, cleanUp: (_ isInterrupted: Bool) async throws -> Void
  ) async throws -> Value {
    let running = Mutex<Task<Value, any Error>?>(nil)
    // Under the lock, so that an early signal finds the task.
    let (signals, task) = running.withLock { task in
      let signals = StopSignals { _ in running.withLock { $0?.cancel() } }
      let started = Task { try await work() }
      task = started
      return (signals, started)
    }
    defer { signals.cancel() }
    let result = await task.result
    let isInterrupted = task.isCancelled
    try await cleanUp(isInterrupted)
    if isInterrupted { throw ExitCode.notGood }
    return try result.get()
  }

  // MARK: Children

  private static let starting = Mutex(())

  /// Starts a child that reacts to stop signals. It would otherwise inherit those that this process ignores.
  static func heardByChildren(_ start: () throws -> Void) throws {
    try starting.withLock { _ in
      let ignored = [SIGHUP, SIGINT, SIGTERM].filter(isIgnored)
      for number in ignored { signal(number) { _ in } }
      defer { for number in ignored { signal(number, SIG_IGN) } }
      try start()
    }
  }
}
