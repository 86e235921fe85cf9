import RialtoClient

/// One subscription to an account's final money. It passes on only what is news to the account's followers.
struct FundsSubscription {
  /// Everything up to this stamp has been received; nil until the first update is complete.
  private(set) var through: Stamp?
  /// The subscription at the node before has told everything up to this stamp.
  private var told: Stamp?
  /// The parts so far of an update that comes in several.
  private var parts = FundsUpdate(stamp: .zero, balances: [])

  /// - Returns: a whole update; nil for the first, which has all balances and no change, and for one that was told.
  mutating func take(_ part: FundsUpdate) -> FundsUpdate? {
    parts.stamp = part.stamp
    parts.balances += part.balances
    parts.transfers += part.transfers
    if part.isTruncated { return nil }
    let update = exchange(&parts, with: FundsUpdate(stamp: .zero, balances: []))
    return exchange(&through, with: update.stamp) == nil ? nil : news(in: update)
  }

  /// Continues where the subscription at another node has stopped.
  mutating func follow(_ earlier: FundsSubscription?) {
    told = [earlier?.through, earlier?.told].compactMap(\.self).max()
  }

  func news(in update: FundsUpdate) -> FundsUpdate? {
    guard let told else { return update }
    guard update.stamp > told else { return nil }
    var news = update
    news.transfers.removeAll { $0.stamp <= told }
    return news
  }
}
