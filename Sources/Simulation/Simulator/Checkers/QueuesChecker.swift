/// Checks that the queues of triggered stops are fair. `QueueTracker` implements the rules.
///
/// - However many stops an account triggers, none of its later orders trades ahead of another account's queued stop.
/// - Accounts are served round robin.
/// - No entry exceeds its budget of matching steps.
/// - An idle cluster empties its queues.
struct QueuesChecker: Checker {
  let name = "queues"

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    world.stopQueues?.mistake
  }

  mutating func end(_ world: Simulation) -> String? {
    guard world.isEverybodyRunning else { return nil }
    return world.stopQueues?.runnable.map { "\($0) could enter, and is still queued" }
  }
}
