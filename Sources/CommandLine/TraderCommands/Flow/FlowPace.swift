import ArgumentParser

/// The values of `--pace`: the limit on a flow that has no `--rate`.
package enum FlowPace: String, CaseIterable, ExpressibleByArgument {
  case answers
  case tables

  package static let help = ArgumentHelp(
    "Without --rate: send as fast as the nodes answer, or as fast as they write their tables of orders and fills.")

  package func check(rate: Int?, isCausal: Bool) throws {
    guard self == .tables, rate != nil || isCausal else { return }
    throw ValidationError("--pace tables chooses the rate itself: leave \(isCausal ? "--causal" : "--rate") out.")
  }
}
