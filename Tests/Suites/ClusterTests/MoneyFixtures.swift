import RialtoClient
import Testing

let usd = Asset("USD")!
let btc = Asset("BTC")!

extension Amount {
  init(whole: UInt128) { self.init(units: whole * 1_000_000_000_000_000_000) }
}

extension Balance {
  init(_ account: UInt64, _ asset: Asset, free: UInt128, locked: UInt128 = 0) {
    self.init(account: AccountID(account), asset: asset, free: Amount(whole: free), locked: Amount(whole: locked))
  }
}

extension Transfer {
  init(_ kind: Kind, _ whole: UInt128, _ asset: Asset = usd, of account: UInt64, id: String) {
    self.init(kind, Amount(whole: whole), asset, account: AccountID(account), id: TransferID(id)!)
  }
}

extension Instrument {
  /// Whole ticks and lots. A maker pays 1 %, and a taker 2 %.
  static let funded = Instrument(
    symbol: TestCluster.symbol, tick: .one, lot: .one,
    funding: Funding(
      base: btc, quote: usd, makerFee: FeeRate(billionths: 10_000_000)!, takerFee: FeeRate(billionths: 20_000_000)!))
}

extension RialtoClient {
  /// Tries again while the node is not ready.
  private func onceReady<Value>(_ call: () async throws -> Value) async throws -> Value {
    try await eventually("the node takes commands") { () -> Value? in
      do { return try await call() } catch ClientError.requestRefused(let refusal) where refusal.cause == .notReady {
        return nil
      }
    }
  }

  /// Executes a command that must take effect.
  @discardableResult
  func done(_ command: EngineCommand) async throws -> Acceptance {
    let outcome = try await onceReady { try await execute(command, timeoutMilliseconds: 60_000) }
    try #require(outcome.rejectCause == nil)
    return outcome.acceptance
  }

  /// Executes a list that the book must take, now or before.
  func placed(_ list: OrderList) async throws -> ListOutcome {
    let outcome = try await onceReady { try await execute(list, timeoutMilliseconds: 60_000) }
    try #require(outcome.rejectCause == nil)
    return outcome
  }

  func outcome(of transfer: Transfer) async throws -> TransferOutcome {
    try await onceReady { try await self.transfer(transfer, timeoutMilliseconds: 60_000) }
  }

  /// Submits an order and waits until its entry is final.
  @discardableResult
  func settled(_ command: EngineCommand) async throws -> Acceptance {
    let acceptance = try await accepted(command)
    try await waitUntilFinal(acceptance, timeoutMilliseconds: 60_000)
    return acceptance
  }

  /// Defines the funded instrument, and gives account 1 dollars and account 2 bitcoin.
  func openMarket(dollars: UInt128 = 10_000) async throws -> Dot {
    let instrument = try await done(.instrument(.funded)).dot
    try await done(.transfer(Transfer(.deposit, dollars, of: 1, id: "first")))
    try await done(.transfer(Transfer(.deposit, 1_000, btc, of: 2, id: "second")))
    return instrument
  }
}

/// The code with which a call was refused; nil if it was not.
func refusalCode(of call: () async throws -> Void) async throws -> RefusalCause? {
  do {
    try await call()
    return nil
  } catch ClientError.requestRefused(let refusal) {
    return refusal.cause
  }
}

/// Three nodes after `openMarket`, with a client of account 1 at each. In the end they must agree and conserve money.
func withFundedCluster(dollars: UInt128, _ body: (TestCluster, [RialtoClient], Dot) async throws -> Void) async throws {
  try await withCluster(3) { cluster in
    try await cluster.startAll()
    try await expectWriters(cluster, cluster.names)
    var clients: [RialtoClient] = []
    for name in cluster.names { clients.append(try await cluster.connect(name)) }
    let instrument = try await clients[0].openMarket(dollars: dollars)
    _ = try await clients.quiet()
    try await body(cluster, clients, instrument)
    _ = try await clients.expectAgreement()
    for client in clients { #expect(try await client.auditFunds().isConserved) }
  }
}
