import Replica

/// Checks after every step that none of a replica's bounded queues exceeds its limit.
struct LimitsChecker: Checker {
  let name = "limits"

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    node.process?.replica.queueOverLimit
  }
}
