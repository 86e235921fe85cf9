/// Whether an `AccountSession` knows its account's current state.
enum SessionPhase: Equatable {
  /// Can transition to: `ready`, `closed`.
  case opening
  /// Can transition to: `moving`, `closed`.
  case ready
  /// Its orders may be out of date, so requests wait. Can transition to: `ready`, `closed`.
  case moving
  case closed

  enum Action: Equatable {
    case loseFollowers
    case replaceOrders([AccountOrder], through: Stamp, more: [[UInt8]] = [])
    case apply([AccountEntry])
    case applyEncoded([[UInt8]])
    /// The commands that the last node had accepted are no longer tentative.
    /// - Parameter areVoid: no entry was missed, so none of them has become final so far.
    case dropTentative(areVoid: Bool)
    case admitRequests
    case close(ClientError)
  }

  mutating func handle(_ event: AccountFeedEvent) -> [Action] {
    guard self != .closed else { return [] }
    switch event {
    case .opened(let orders, let through, let more):
      let isFirst = exchange(&self, with: .ready) == .opening
      let gap: [Action] = isFirst ? [] : [.loseFollowers, .dropTentative(areVoid: false)]
      return gap + [.replaceOrders(orders, through: through, more: more), .admitRequests]
    case .entries(let entries): return [.apply(entries)]
    case .moreEntries(let updates): return [.applyEncoded(updates)]
    case .interrupted:
      self = .moving
      return []
    case .resumed:
      self = .ready
      return [.dropTentative(areVoid: true), .admitRequests]
    case .ended(let error):
      self = .closed
      return [.loseFollowers, .close(error)]
    }
  }
}
