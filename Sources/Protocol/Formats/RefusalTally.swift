import Primitives

/// Counts refusals by reason, and rate-limits logging them: the first immediately, then once per minute.
package struct RefusalTally: Sendable {
  private static let pause = Duration.seconds(60)

  /// Since the start.
  package private(set) var totals: [String: UInt64]
  private var unlogged: [String: UInt64] = [:]
  private var last = ""
  private var logged: ContinuousClock.Instant?

  /// - Parameter reasons: all there are. They are counted from 0, so that a monitor sees the first refusal as a change.
  package init(reasons: [String]) { totals = Dictionary(reasons.map { ($0, 0) }) { first, _ in first } }

  /// - Parameter source: an address, an account or a member's name; never what a stranger has sent.
  package mutating func count(_ reason: String, times: Int = 1, from source: @autoclosure () -> String) {
    totals[reason, default: 0] += UInt64(times)
    unlogged[reason, default: 0] += UInt64(times)
    last = source()
  }

  /// - Returns: nil if nothing is new, or it is too early.
  package mutating func takeLine(now: ContinuousClock.Instant = .now) -> String? {
    guard !unlogged.isEmpty, logged.map({ now - $0 >= Self.pause }) ?? true else { return nil }
    defer { (unlogged, logged) = ([:], now) }
    let counts = unlogged.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.grouped)" }.joined(separator: ", ")
    return "refused: \(counts); the last from \(last)"
  }
}
