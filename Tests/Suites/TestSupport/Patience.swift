import Testing

/// The timeout with which tests wait for an expected event.
///
/// The timeout only ends a test that hangs, and is never a test of speed. On a busy machine, any thread may stall for
/// seconds, including a node's threads.
public enum Patience {
  public static let seconds = 120.0
  public static let milliseconds = Int64(seconds * 1_000)
}

extension Trait where Self == TimeLimitTrait {
  /// Ends a test that has no deadline of its own.
  public static var endsIfItHangs: Self { .timeLimit(.minutes(10)) }
}

public struct TimedOut: Error, CustomStringConvertible {
  public let description: String
  public init(description: String) { self.description = description }
}

/// Asks again and again until there is a value.
/// - Throws: `TimedOut`; what `probe` throws.
public func eventually<Value>(
  _ what: String, seconds: Double = Patience.seconds, _ probe: () async throws -> Value?
) async throws -> Value {
  let deadline = ContinuousClock.now + .seconds(seconds)
  while true {
    let asked = ContinuousClock.now
    if let value = try await probe() { return value }
    guard ContinuousClock.now < deadline else { throw TimedOut(description: "not within \(seconds) s: \(what)") }
    // A costly probe, such as one that starts a process, must leave the processor to the work that it waits for.
    try await Task.sleep(for: min(max(asked.duration(to: .now), .milliseconds(10)), .milliseconds(100)))
  }
}

/// As above, for a condition.
public func eventually(
  _ what: String, seconds: Double = Patience.seconds, _ probe: () async throws -> Bool
) async throws {
  _ = try await eventually(what, seconds: seconds) { try await probe() ? true : nil }
}

/// Runs `body` and then `end`, even if `body` throws.
public func attempt(_ body: () async throws -> Void, finally end: () async throws -> Void) async throws {
  let result: Result<Void, any Error>
  do { result = .success(try await body()) } catch { result = .failure(error) }
  try await end()
  try result.get()
}
