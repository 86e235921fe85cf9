import ArgumentParser

/// The values of `cluster run --chaos`.
enum Chaos: String, CaseIterable, ExpressibleByArgument {
  case kill, partition, corrupt

  /// The flow that a drill gets by default: short and slow, since it is there to be read. Nil keeps the usual flow.
  var flowDefaults: (seconds: Int, rate: Int)? {
    switch self {
    case .kill: nil
    case .partition: (6, 500)
    case .corrupt: (2, 500)
    }
  }

  /// - Parameter isPlain: the flow has only basic orders, and no money.
  func check(nodes: Int, isRandom: Bool, isPlain: Bool) throws {
    guard self != .kill else {
      if nodes < 2 { throw ValidationError("--chaos kill needs at least two nodes.") }
      return
    }
    guard nodes >= 3 else { throw ValidationError("--chaos \(rawValue) needs at least three nodes, for a majority.") }
    guard isRandom else { throw ValidationError("--chaos \(rawValue) needs a random flow: leave --flow out.") }
    guard isPlain || self == .partition else {
      throw ValidationError("--chaos corrupt needs plain orders: leave --mix and --funded out.")
    }
  }
}
