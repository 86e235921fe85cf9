import Replica

/// Counts the tentative answers that clients get, and the corrections of those answers.
package final class CorrectionMeter: Checker {
  package struct Counts: Sendable {
    package let tentative: Int
    /// For each corrected answer, the time from that answer to its correction.
    package let correctedAfterMicroseconds: [UInt64]
  }

  package let name = "corrections"
  private var tentativeAt: [UInt64] = []
  private var corrections: [(answeredAt: UInt64, microseconds: UInt64)] = []

  package init() {}

  /// The tentative answers that were given in a span. Their corrections count even if they came after it.
  package func counts(answeredIn span: Range<UInt64> = 0..<UInt64.max) -> Counts {
    Counts(
      tentative: tentativeAt.count { span.contains($0) },
      correctedAfterMicroseconds: corrections.filter { span.contains($0.answeredAt) }.map(\.microseconds))
  }

  package func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    for report in reports {
      if !report.isFinal { tentativeAt.append(world.now) }
      guard report.isCorrection else { continue }
      let delay = report.correctedAfterMicroseconds
      corrections.append((world.now - min(world.now, delay), delay))
    }
    return nil
  }
}
