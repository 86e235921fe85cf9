extension RunHash {
  /// Takes in another run's hash: the hash of many runs, in order.
  package mutating func mix(_ run: RunHash) {
    mix(run.first)
    mix(run.second)
  }
}

extension Simulation {
  /// Hash of everything that happened: equal for equal runs.
  package var runHash: RunHash { hash }
  /// Virtual time that has passed.
  package var virtualMicroseconds: UInt64 { now }
  package var commandsSent: Int { clients.commandsSent }
  package var ordersSent: Int { clients.ordersSent }
  package var acknowledgedCount: Int { acknowledged.reduce(0) { $0 + $1.count } }
}
