import RialtoClient
import ScenarioLanguage

extension Scenario.Expectation {
  /// The other expectations need a view into the simulated nodes and their clients.
  var canBeCheckedByClients: Bool {
    switch self {
    case .agreement, .nothingTentative, .levels, .members: true
    case .view(let number, _): number == nil
    case .trades, .order, .balance, .lacks, .condition, .rules, .void, .answer, .reported: false
    }
  }
}

extension WatchedNodes {
  /// Describes how the nodes differ from the expectation; nil if they do not.
  /// - Parameter symbol: the scenario's first instrument.
  func contradiction(to expectation: Scenario.Expectation, symbol: Symbol?) async -> String? {
    switch expectation {
    case .agreement:
      return await complaint(about: present) { status, first in
        if status.applied < status.entries { return "has applied \(status.applied) of \(status.entries) entries" }
        if !status.holdsSameEntries(as: first) { return "and \(first.name) hold different entries" }
        return status.bookHash == first.bookHash ? nil : "and \(first.name) have different books"
      }
    case .nothingTentative:
      return await complaint(about: present) { status, _ in
        status.tentative == 0 ? nil : "has \(status.tentative) tentative entries"
      }
    case .view(_, let writers):
      let names = Set(writers.map(Scenario.nodeName))
      return await complaint(about: present.filter { names.contains($0) }) { status, _ in
        Set(status.writers) == names ? nil : "has the writers \(status.writers.joined(separator: " "))"
      }
    case .members(let members):
      let names = Set(members.map(Scenario.nodeName))
      return await complaint(about: present.filter { names.contains($0) }) { status, _ in
        Set(status.members) == names ? nil : "has the members \(status.members.joined(separator: " "))"
      }
    case .levels(let nodes, let side, let levels):
      for name in nodes.map(Scenario.nodeName) {
        guard let found = await self.levels(at: name, of: symbol, side) else { return "\(name) shows no book" }
        if found == levels.map(\.description) { continue }
        let kind = side == .buy ? "bids" : "asks"
        return "\(name) has " + (found.isEmpty ? "no \(kind)" : "\(kind) \(found.joined(separator: ", "))")
      }
      return nil
    case .trades, .order, .balance, .lacks, .condition, .rules, .void, .answer, .reported:
      preconditionFailure("the scenario was not checked for real nodes")
    }
  }

  /// - Parameter complain: gets a node's status and the first node's, and returns the words after the node's name.
  private func complaint(
    about names: [String], _ complain: (NodeStatus, _ first: NodeStatus) -> String?
  ) async -> String? {
    let reading = await read()
    for name in names {
      guard let status = reading.status(of: name), let first = reading.status(of: names[0]) else {
        return "\(name) does not answer"
      }
      if let words = complain(status, first) { return "\(name) \(words)" }
    }
    return names.isEmpty ? "none of them runs" : nil
  }

  private func levels(at name: String, of symbol: Symbol?, _ side: Side) async -> [String]? {
    guard present.contains(name), let symbol,
      let book = try? await connections.client(name).book(symbol: symbol, depth: 100)
    else { return nil }
    return (side == .buy ? book.sides.bids : book.sides.asks).map { "\($0.quantityLots) @ \($0.priceTicks)" }
  }
}
