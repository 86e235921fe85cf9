/// Ends the wait for a node that hangs within two seconds. A slow answer may take longer, as long as the node answers
/// pings meanwhile.
///
/// Belongs to the gateway's event loop.
final class SilenceWatch: @unchecked Sendable {
  private static let stepMilliseconds: Int64 = 100
  /// Steps are counted, not time, so that a pause of the gateway itself does not count against the node.
  private static let silentStepsMax = 17

  private let upstream: Upstream
  private let tasks: LoopTasks
  private var waiters: [UInt64: (APIError) -> Void] = [:]
  private var lastNumber: UInt64 = 0
  private var isStepping = false
  /// How long the ping has been in flight; nil without one.
  private var silentSteps: Int?

  init(_ upstream: Upstream, _ tasks: LoopTasks) { (self.upstream, self.tasks) = (upstream, tasks) }

  /// - Parameter read: MUST change nothing, because it keeps running when its caller gives up.
  /// - Throws: 503 if the node falls silent; otherwise the error of `read`.
  func unlessSilent<Value: Sendable>(
    isolation: isolated (any Actor)? = #isolation,
    _ read: @escaping @Sendable (isolated LoopExecutor) async throws(APIError) -> Value
  ) async throws(APIError) -> Value {
    let result: Result<Value, APIError> = await withCheckedContinuation { waiter in
      let number = begin { waiter.resume(returning: .failure($0)) }
      tasks.run { [self] loop in
        let result: Result<Value, APIError>
        do throws(APIError) { result = .success(try await read(loop)) } catch { result = .failure(error) }
        if end(number) { waiter.resume(returning: result) }
      }
    }
    return try result.get()
  }

  /// - Parameter fail: called once if the node falls silent before `end`.
  func begin(_ fail: @escaping (APIError) -> Void) -> UInt64 {
    lastNumber += 1
    waiters[lastNumber] = fail
    if !exchange(&isStepping, with: true) { scheduleStep() }
    return lastNumber
  }

  /// - Returns: false if the wait has failed already.
  @discardableResult func end(_ number: UInt64) -> Bool { waiters.removeValue(forKey: number) != nil }

  private func scheduleStep() {
    tasks.executor.loop.scheduleTask(in: .milliseconds(Self.stepMilliseconds)) { [self] in step() }
  }

  private func step() {
    isStepping = !waiters.isEmpty
    guard isStepping else { return }
    scheduleStep()
    guard let steps = silentSteps else { return ping() }
    silentSteps = steps + 1
    guard steps + 1 >= Self.silentStepsMax else { return }
    let error = upstream.fault.map { APIError.notReady($0.text) } ?? .stale("the node does not answer")
    for fail in exchange(&waiters, with: [:]).values { fail(error) }
  }

  /// If the ping fails, the reads fail too, or continue at another node.
  private func ping() {
    silentSteps = 0
    tasks.run { [self] _ in
      _ = try? await upstream.connection.node().ping()
      silentSteps = nil
    }
  }
}
