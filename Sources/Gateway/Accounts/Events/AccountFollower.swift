import RialtoClient

/// Orders, money and events of all accounts that trade through the gateway. Its caller has checked their keys.
package actor Trading {
  let configuration: GatewayConfiguration
  nonisolated let executor: LoopExecutor
  package let upstream: Upstream
  package nonisolated let marketData: MarketData
  package nonisolated let access: Access
  package nonisolated let accounts: AccountSessions
  nonisolated let slicer: TimeSlicer
  /// Asks the node why commands are late.
  var examination: Task<Void, Never>?
  var freshnessCheck: Task<Void, Never>?

  package var catalog: MarketCatalog { marketData.catalog }

  package nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  package init(
    _ configuration: GatewayConfiguration, _ upstream: Upstream, _ marketData: MarketData, _ access: Access,
    on executor: LoopExecutor
  ) {
    (self.configuration, self.executor) = (configuration, executor)
    (self.upstream, self.marketData, self.access) = (upstream, marketData, access)
    accounts = AccountSessions(executor.loop, upstream, listsVoidOrders: configuration.isInNode)
    slicer = TimeSlicer(on: executor.loop)
  }

  /// Orders may become final there, whatever the last node said.
  package func noteNewNode() { accounts.isFinalityStopped = false }

  /// A removed key may have signed the commands under way, so none of them goes to a node again.
  /// - Parameter revoked: nil stands for all accounts.
  package func withdrawCommands(of revoked: Set<AccountID>?) {
    for (account, session) in accounts.all where revoked?.contains(account) ?? true {
      session.withdrawCommands()
    }
  }

  func unfollow(_ account: AccountID, _ follower: any AccountFollower) { accounts.all[account]?.unfollow(follower) }
}

/// Takes the final events of an account, on the gateway's event loop.
protocol AccountFollower: AnyObject, Sendable {
  var unsentBytes: Int { get }
  /// It has missed events that no later one replaces, and gets no more.
  func lose()
  /// The node is stale, so events may be overdue.
  func turnAway(because cause: String)
}

/// Takes the events of orders and balances as JSON, which is encoded once for all of them.
protocol SocketFollower: AccountFollower {
  func send(_ event: SocketEvent)
}

/// Takes the entries themselves, and nothing about balances.
protocol EntryFollower: AccountFollower {
  /// - Parameter markets: they include the instruments of all its orders.
  func take(_ news: EntryNews, _ markets: Markets)
}

/// Takes the tentative and final states of an account's orders, on the gateway's event loop.
package protocol OrderWatcher: AnyObject, Sendable {
  var unsentBytes: Int { get }
  func send(_ event: ServerEvent)
  func close()
}
