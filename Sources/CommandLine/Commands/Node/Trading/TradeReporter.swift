import CommandSupport
import RialtoClient
import RialtoPeer
import Server

/// Prints what becomes of a `SelfTrader`'s orders.
///
/// It prints each final fill once, also if the trader was away when the fill became final. While nothing becomes
/// final, it prints tentative orders and fills too, and later what became of them.
actor TradeReporter {
  /// An accepted command that has no line yet.
  private struct Pending {
    let stamp: Stamp
    let line: String
    /// Counted, and not timed: a pause of this process must not make it overdue.
    var looks = 0
  }

  private static let lookInterval = Duration.milliseconds(100)
  private static let lookIntervalMax = Duration.seconds(2)
  /// A command that is not final after this many looks is shown as tentative, although the node has a quorum.
  private static let patientLooks = 10
  private static let cancelsMax = 64

  private let server: NodeServer
  private let outline: LatestOutline
  private let say: @Sendable (String) -> Void
  private let mark: FillMark
  private var shown = ShownFills()
  private var pending: [Pending] = []
  /// The timestamps of the last final entry, and of the last command that was shown as tentative.
  private var finalThrough = Stamp.zero
  private var tentativeThrough = Stamp.zero
  private var isCatchingUp = true
  /// The targets of the newest typed cancels. A random cancel that comes too late is no news.
  private var typedCancels: [Dot] = []
  private var recent = RecentOrders()
  private var hasReadHistory = false

  init(at server: NodeServer, _ outline: LatestOutline, directory: String, say: @escaping @Sendable (String) -> Void) {
    (self.server, self.outline, self.say) = (server, outline, say)
    mark = FillMark(in: directory)
  }

  private func text(_ session: SelfTrader.Session) -> TradingText {
    TradingText(market: session.market, account: session.client.account, names: outline.value.names)
  }

  // MARK: Commands

  func note(_ order: Order, _ acceptance: Acceptance, in session: SelfTrader.Session) {
    recent.note(acceptance.dot, isRandom: order.selfTradePrevention == RandomStrategy.prevention)
    expect(acceptance, "order \(acceptance.dot): \(text(session).terms(order)), tentative")
  }

  func willCancel(_ order: OrderDetail) {
    typedCancels = Array((typedCancels + [order.dot]).suffix(Self.cancelsMax))
    // After a restart without a quorum, `orders` would not know it otherwise.
    recent.note(order.dot, isRandom: order.isRandom)
  }

  func note(cancelOf id: Dot, _ acceptance: Acceptance) { expect(acceptance, "order \(id): cancelled, tentative") }

  private func expect(_ acceptance: Acceptance, _ line: String) {
    pending.append(Pending(stamp: acceptance.stamp, line: line))
    showOverdue()
  }

  private func showOverdue() {
    pending.removeAll { [finalThrough] in $0.stamp <= finalThrough }
    guard !outline.value.hasQuorum || pending.first?.looks ?? 0 >= Self.patientLooks else { return }
    for command in exchange(&pending, with: []) {
      tentativeThrough = max(tentativeThrough, command.stamp)
      say(command.line)
    }
  }

  /// The ids of the orders that were placed or changed last, also before a restart.
  func recentOrders(in session: SelfTrader.Session) async -> [Dot] {
    // Only a node with a quorum reads an account's history.
    if !hasReadHistory, outline.value.hasQuorum,
      let earlier = try? await session.client.finalOrders(
        of: session.market.dot, HistoryWindow(count: HistoryWindow.countMax))
    {
      recent.addEarlier(earlier.map(\.detail))
      hasReadHistory = true
    }
    return recent.all
  }

  // MARK: Final events

  /// Ends with the subscription.
  /// - Parameter start: the last trade before the updates.
  func follow(
    _ updates: AsyncThrowingStream<AccountUpdate, any Error>, after start: FillMark.Position,
    in session: SelfTrader.Session
  ) async throws {
    finalThrough = max(finalThrough, start.stamp)
    defer { isCatchingUp = true }
    try await showMissedFills(through: start.number, in: session)
    if start.number >= mark.position?.number ?? 0 { mark.move(to: start) }
    isCatchingUp = false
    // A node that has restarted may finalise entries again.
    let known = mark.position ?? start
    for try await update in updates {
      guard case .entries(let entries) = update else { continue }
      for entry in entries { await show(entry, after: known, in: session) }
    }
  }

  private func showMissedFills(through end: UInt64, in session: SelfTrader.Session) async throws {
    while let last = mark.position?.number, last < end {
      let page: [AccountTrade]
      do throws(ClientError) {
        let window = HistoryWindow(first: last + 1, count: HistoryWindow.countMax)
        page = try await session.client.finalTrades(of: session.market.dot, window)
      } catch {
        guard case .requestRefused(let refusal) = error else { throw error }
        guard refusal.cause.isPassing else { return say("cannot look for missed fills: \(refusal.text)") }
        try await Task.sleep(for: Self.lookInterval)
        continue
      }
      let missed = page.filter { $0.number <= end }
      guard !missed.isEmpty else { return }
      for trade in missed { await show(trade, leaving: nil, in: session) }
    }
  }

  private func show(_ entry: AccountEntry, after known: FillMark.Position, in session: SelfTrader.Session) async {
    finalThrough = max(finalThrough, entry.stamp)
    if let cause = entry.rejectCause, typedCancels.contains(entry.target) {
      say("order \(entry.target): the cancel was rejected: \(cause == .notOpen ? "the order had ended" : "\(cause)")")
    }
    for event in entry.events where event.order.instrument == session.market.dot {
      let order = event.order.detail
      recent.note(order.dot, isRandom: order.isRandom)
      if let trade = event.trade {
        if !known.covers(trade) { await show(trade, leaving: order.openLots, in: session) }
      } else if let line = text(session).line(event) {
        say(line)
      }
    }
  }

  private func show(_ trade: AccountTrade, leaving lots: Int64?, in session: SelfTrader.Session) async {
    let other = await server.otherAccount(of: trade, in: session.market.dot, for: session.client.account)
    let fate = shown.finalize(trade)
    say(text(session).line(AccountFill(trade, otherAccount: other, openLots: lots), fate, isFinal: true))
    mark.move(to: FillMark.Position(number: trade.number, stamp: trade.stamp))
  }

  // MARK: Tentative events

  /// Ends when its task is cancelled.
  func watchTentative(in session: SelfTrader.Session) async throws {
    while true {
      let began = ContinuousClock.now
      for index in pending.indices { pending[index].looks += 1 }
      showOverdue()
      let isStalled = !outline.value.hasQuorum || tentativeThrough > finalThrough
      if isStalled || !shown.isEmpty { await showTentativeFills(showsNew: isStalled, in: session) }
      // A look at a long tentative tail must leave the node most of its time.
      try await Task.sleep(for: min(max(Self.lookInterval, began.duration(to: .now) * 20), Self.lookIntervalMax))
    }
  }

  private func showTentativeFills(showsNew: Bool, in session: SelfTrader.Session) async {
    let before = mark.position
    // A fill that was shown as final meanwhile may be in the answer.
    guard let now = await server.tentativeFills(of: session.client.account, in: session.market.dot),
      mark.position == before
    else { return }
    // Earlier fills that are final come first. They arrive in a moment, unless the history waits for a quorum.
    guard isCatchingUp || now.lastFinalNumber <= before?.number ?? 0 else { return }
    let isComplete = !isCatchingUp && !now.isTruncated
    for (fill, fate) in shown.update(to: now.fills, isComplete: isComplete, showsNew: showsNew) {
      say(text(session).line(fill, fate, isFinal: false))
    }
  }
}
