import ArgumentParser

/// The values of `--pace`, which selects the backpressure for an order flow that has no `--rate`.
package enum FlowPace: String, CaseIterable, ExpressibleByArgument {
  case answers
  case tables

  package static let help = ArgumentHelp(
    """
    Without --rate: `answers` sends as fast as the nodes answer; `tables` sends only as fast as the nodes can keep \
    their order history up to date.
    """
  )

  package func check(rate: Int?, isCausal: Bool) throws {
    guard self == .tables, rate != nil || isCausal else { return }
    throw ValidationError("--pace tables chooses the rate itself: leave \(isCausal ? "--causal" : "--rate") out.")
  }
}
