import RialtoClient

/// One subscription to an account's final money. It passes on only what is news to the account's followers.
struct FundsFeed {
  /// Everything up to this stamp has been received; nil until the first update is complete.
  private(set) var through: Stamp?
  /// The subscription at the node before has told everything up to this stamp.
  private var told: Stamp?

  /// - Returns: nil for the first update, which has all balances and no change, and for one that was told already.
  mutating func take(_ update: FundsUpdate) -> FundsUpdate? {
    let isFirst = through == nil
    if !update.isTruncated { through = update.stamp }
    return isFirst ? nil : news(in: update)
  }

  /// Continues where the subscription at another node has stopped.
  mutating func follow(_ earlier: FundsFeed?) { told = [earlier?.through, earlier?.told].compactMap(\.self).max() }

  func news(in update: FundsUpdate) -> FundsUpdate? {
    guard let told else { return update }
    guard update.stamp > told else { return nil }
    var news = update
    news.transfers.removeAll { $0.stamp <= told }
    return news
  }
}
