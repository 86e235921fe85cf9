/// However many stops an account triggers, none of its later orders trades ahead of another account's stop. Accounts
/// take turns, no entry exceeds its steps, and an idle cluster empties its queues. `QueueTracker` has the rules.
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
