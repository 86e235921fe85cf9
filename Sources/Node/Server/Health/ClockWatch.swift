import RialtoClient

/// Detects when cluster time diverges from a node's clock, and when they agree again.
struct ClockWatch {
  enum Change: Equatable {
    case diverged(warning: String)
    case agrees
  }

  /// After a pause a node reads old heartbeats first, so the other clocks seem to be behind for a moment.
  private static let lastingMilliseconds: Int64 = 3_000

  private var divergesSince: Int64?
  private var hasWarned = false

  mutating func observe(lead: Int64, atMilliseconds now: Int64) -> Change? {
    if hasWarned {
      hasWarned = lead.magnitude >= NodeStatus.clockLeadMillisecondsMax / 2
      return hasWarned ? nil : .agrees
    }
    let since = divergesSince.take() ?? now
    guard let warning = NodeStatus.clockWarning(lead: lead) else { return nil }
    hasWarned = lead > 0 || now - since >= Self.lastingMilliseconds
    if hasWarned { return .diverged(warning: warning) }
    divergesSince = since
    return nil
  }
}
