/// An account's commands in flight. Each is either not yet answered by the node, or tentative.
struct InFlightCommands {
  /// The current node has not answered them yet.
  var unanswered = InFlightCommandSet()
  /// In the log and not final, by entry. A list is here by its own entry.
  private(set) var tentative: [Dot: InFlightCommand] = [:]
  /// The entry of the first tentative order or list with each client order id. Later ones repeat it.
  private var firstEntries: [ClientOrderID: Dot] = [:]
  /// The order that a node has accepted last.
  private(set) var newestOrder: Acceptance?

  var count: Int { tentative.count + unanswered.all.count }

  /// Tentative orders and lists, without repeats.
  var originals: [InFlightCommand] {
    firstEntries.compactMap { id, dot in tentative[dot].flatMap { $0.clientOrderID == id ? $0 : nil } }
  }

  /// The tentative submission with this entry, or the first one with this client order id.
  subscript(_ reference: OrderReference) -> InFlightCommand? {
    switch reference {
    case .dot(let dot): tentative[dot]
    case .client(let id): firstEntries[id].flatMap { tentative[$0] }
    }
  }

  mutating func accept(_ submission: InFlightCommand, _ acceptance: Acceptance) {
    submission.acceptance = acceptance
    (submission.events, submission.changedLists) = ([], [])
    tentative[acceptance.dot] = submission
    if case .order = submission.command { newestOrder = acceptance }
    if let id = submission.clientOrderID, firstEntries[id] == nil { firstEntries[id] = acceptance.dot }
    if let last = submission.list?.kind.roles.last {
      newestOrder = Acceptance(dot: last.order(of: acceptance.dot), stamp: acceptance.stamp)
      for id in submission.memberIDs where firstEntries[id] == nil { firstEntries[id] = acceptance.dot }
    }
  }

  @discardableResult mutating func removeTentative(_ dot: Dot) -> InFlightCommand? {
    guard let submission = tentative.removeValue(forKey: dot) else { return nil }
    if let id = submission.clientOrderID, firstEntries[id] == dot { firstEntries[id] = nil }
    for id in submission.memberIDs where firstEntries[id] == dot { firstEntries[id] = nil }
    return submission
  }
}
