/// Rate-limits the log lines about refused Logons. Each cause has its own limit, so a flood with one cause hides no
/// other cause.
struct LogonRefusals {
  private static let periodMilliseconds: Int64 = 60_000
  static let linesPerCauseMax = 5
  /// Further causes of a period count as one.
  private static let causesMax = 32

  private struct Tally {
    var logged: Set<String> = []
    var unlogged = 0
    var last = ""
  }

  private var tallies: [String: Tally] = [:]
  private var periodEndMilliseconds: Int64 = 0

  /// - Parameter cause: MUST quote no value of the Logon. Even a SenderCompID may be a key.
  /// - Returns: the line to log now, if any.
  mutating func note(_ cause: String, from address: String, atMilliseconds now: Int64) -> String? {
    if tallies.isEmpty { periodEndMilliseconds = now + Self.periodMilliseconds }
    // A client chooses the numbers of its tags.
    var kind = cause.filter { !$0.isNumber }
    if tallies[kind] == nil, tallies.count >= Self.causesMax { kind = "" }
    var tally = tallies[kind] ?? Tally()
    defer { tallies[kind] = tally }
    let text = "from \(address): \(cause.printable)"
    if tally.logged.count < Self.linesPerCauseMax, tally.logged.insert(text).inserted {
      return "refused a FIX Logon \(text)"
    }
    (tally.unlogged, tally.last) = (tally.unlogged + 1, text)
    return nil
  }

  /// At the end of a period: a line for each cause with refusals that got none.
  mutating func takeSummary(atMilliseconds now: Int64) -> [String] {
    guard now >= periodEndMilliseconds else { return [] }
    return exchange(&tallies, with: [:]).values.filter { $0.unlogged > 0 }
      .map { "refused more FIX Logons (\($0.unlogged)), the last \($0.last)" }
  }
}
