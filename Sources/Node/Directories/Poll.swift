/// Asks every few milliseconds until there is an answer.
/// - Returns: nil if there is none in time.
package func poll<Value>(
  seconds: Int, everyMilliseconds: Int = 10, _ ask: () async throws -> Value?
) async throws -> Value? {
  let deadline = ContinuousClock.now + .seconds(seconds)
  while true {
    if let value = try await ask() { return value }
    guard ContinuousClock.now < deadline else { return nil }
    try await Task.sleep(for: .milliseconds(everyMilliseconds))
  }
}
