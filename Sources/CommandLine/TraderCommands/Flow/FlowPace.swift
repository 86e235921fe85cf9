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

  package func check(rate: Int?) throws {
    guard self == .tables, rate != nil else { return }
    throw ValidationError("--pace tables chooses the rate itself: leave --rate out.")
  }
}

/// The options that decide whether a cluster applies a flow in its order. By default, only a file keeps its order.
package struct FlowOrderOptions: ParsableArguments {
  @Flag(help: "Send a file's rows to all nodes at once, as a random flow is sent. Rows may overtake each other.")
  package var concurrent = false
  @Flag(help: "Keep a random flow in order too. A file's cancels then hit no other order that has the same id.")
  package var causal = false

  package init() {}

  package func validate() throws {
    if concurrent, causal { throw ValidationError("Give --concurrent or --causal, not both.") }
  }

  package func keepsOrder(isRandom: Bool) -> Bool { isRandom ? causal : !concurrent }
}
