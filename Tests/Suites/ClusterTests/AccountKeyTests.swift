import NIOCore
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// The permissions that a client's key has at a node.
@Suite(.takesTurns, .endsIfItHangs) struct AccountKeyTests {
  private static let trader = AccountKey.test("trader", account: 1, [.read, .trade])
  private static let reader = AccountKey.test("reader", account: 1, .read)
  private static let blind = AccountKey.test("blind", account: 1, .trade)
  private static let other = AccountKey.test("other", account: 2, [.read, .trade])
  private static let limited = AccountKey.test(
    "limited", account: 3, [.read, .trade], .init(openOrders: 3, sockets: 2))
  private static let slow = AccountKey.test("slow", account: 4, .trade, .init(ordersPerSecond: 2))
  private static let all = [trader, reader, blind, other, limited, slow]

  private func withMarket(_ body: (TestCluster, Dot) async throws -> Void) async throws {
    try await withSecureCluster(1, keys: Self.all) { cluster in
      let instrument = try await cluster.administrator().accepted(.instrument(Instrument(symbol: TestCluster.symbol)))
      try await body(cluster, instrument.dot)
    }
  }

  private func connect(
    _ cluster: TestCluster, _ key: AccountKey, as account: UInt64? = nil
  ) async throws -> RialtoClient {
    try await cluster.connect("n1", with: Credential(key), account: account ?? key.account.value)
  }

  /// Nil for each that is taken.
  private func refusals(_ client: RialtoClient, _ commands: [EngineCommand]) async throws -> [RefusalCause?] {
    try await client.submit(commands).map { if case .refused(let refusal) = $0 { refusal.cause } else { nil } }
  }

  private func isDenied(_ ask: () async throws -> Void) async throws -> Bool {
    do {
      try await ask()
      return false
    } catch ClientError.requestRefused(let refusal) {
      return refusal.cause == .wrongAccount
    }
  }

  @Test func aProgramWithAKeyDefinesAMarketWithoutMoneyOnlyOnRequest() async throws {
    try await withMarket { cluster, _ in
      let admin = try await cluster.administrator()
      var funded = Instrument(symbol: try #require(Symbol("B-C")))
      funded.funding = Funding(base: try #require(Asset("B")), quote: try #require(Asset("C")))
      #expect(try await admin.execute(Command.instrument(funded)).rejectCause == nil)
      let plain = Command.instrument(Instrument(symbol: try #require(Symbol("PLAIN"))))
      #expect(try await refusalCode { _ = try await admin.execute(plain) } == .malformed)
      #expect(try await "\(admin.submit([plain]))".contains("allowUnfundedInstruments"))
      admin.allowUnfundedInstruments()
      #expect(try await admin.execute(plain).rejectCause == nil)
    }
  }

  @Test func withoutTheSecretNobodyConnects() async throws {
    try await withMarket { cluster, _ in
      for credential in [
        Credential(key: "trader", secret: "guess"), Credential(key: "nobody", secret: ""),
        Credential(node: cluster.key("stranger")),
      ] {
        await #expect(throws: ClientError.refused(Denial.wrongKey.refusal)) {
          _ = try await cluster.connect("n1", with: credential)
        }
      }
      await #expect(throws: ClientError.refused(Denial.plainClient.refusal)) {
        _ = try await cluster.connect("n1", with: nil)
      }
      #expect(try await cluster.knock(cluster.clientHandshake()) == Denial.noKey.refusal)
      let counts = try await cluster.administrator().status().refusals.filter { $0.value > 0 }
      #expect(counts == ["wrong_key": 3, "plain": 1, "no_key": 1])
      try await eventually("it is logged") { cluster.log.contains("warning refused: ") }
      #expect(!cluster.log.contains("guess") && !cluster.log.contains("secret of"))
    }
  }

  @Test func aKeyDoesWhatItsScopesSay() async throws {
    try await withMarket { cluster, instrument in
      let order = EngineCommand.limit(instrument, .buy, 100, 1)
      let (reader, blind) = try await (connect(cluster, Self.reader), connect(cluster, Self.blind))
      #expect(try await refusals(reader, [order]) == [.wrongAccount])
      let taken = try await blind.accepted(order)
      for (client, account, mayAsk): (RialtoClient, UInt64, Bool) in [
        (blind, 1, true), (blind, 2, false), (reader, 1, false),
      ] {
        let asked = Order(
          instrument: instrument, account: AccountID(account), side: .buy, priceTicks: 1, quantityLots: 1)
        #expect(try await isDenied { _ = try await client.preview(PreviewQuery(asked)) } != mayAsk)
      }
      for client in [reader, blind] { try await client.order(taken.dot, is: .open) }
      #expect(try await blind.book(symbol: TestCluster.symbol, depth: 1).sides.bids.count == 1)
      #expect(try await isDenied { _ = try await blind.openOrders() })
      #expect(try await isDenied { _ = try await blind.holdings() })
      #expect(try await isDenied { _ = try await blind.accountUpdates() })

      let trader = try await connect(cluster, Self.trader)
      #expect(try await refusals(trader, [.instrument(Instrument(symbol: Symbol("X")!))]) == [.wrongAccount])
      #expect(try await isDenied { _ = try await trader.log(of: taken.dot.origin, from: 1, through: 9) })
      #expect(try await isDenied { _ = try await Invitation(name: "n2", milliseconds: 1, from: trader) })
      #expect(try await isDenied { try await trader.leaveCluster() })
    }
  }

  @Test func aKeyTouchesNoOtherAccount() async throws {
    try await withMarket { cluster, instrument in
      let taken = try await connect(cluster, Self.trader).accepted(.limit(instrument, .buy, 100, 1))
      for claimed: UInt64 in [1, 2] {
        let other = try await connect(cluster, Self.other, as: claimed)
        #expect(
          try await refusals(other, [.limit(instrument, .sell, 200, 1), .cancel(taken)]) == [
            .wrongAccount, .wrongAccount,
          ])
        await #expect(throws: ClientError.self) { _ = try await other.order(.dot(taken.dot)) }
      }
    }
  }

  @Test func aKeyThatIsGoneEndsItsConnections() async throws {
    try await withMarket { cluster, _ in
      let (trader, other) = try await (connect(cluster, Self.trader), connect(cluster, Self.other))
      try cluster.server("n1").setKeys([Self.other])
      await cluster.settle()
      await #expect(throws: ClientError.self) { try await trader.ping() }
      await #expect(throws: ClientError.self) { _ = try await connect(cluster, Self.trader) }
      try await other.ping()
    }
  }

  @Test func limitsHoldForOneAccountAlone() async throws {
    try await withMarket { cluster, instrument in
      func orders(_ count: Int, of account: UInt64) -> [EngineCommand] {
        Array(repeating: .limit(instrument, .buy, 100, 1, account: account), count: count)
      }
      let (limited, second) = try await (connect(cluster, Self.limited), connect(cluster, Self.limited))
      let first = try await limited.accepted(orders(1, of: 3)[0])
      #expect(try await refusals(second, orders(3, of: 3) + [.cancel(first, account: 3)]) == [nil, nil, .tooMany, nil])
      try await eventually("the cancel has made room") { try await refusals(limited, orders(1, of: 3)) == [nil] }
      #expect(try await refusals(limited, orders(1, of: 3)) == [.tooMany])
      let error = await #expect(throws: ClientError.self) { _ = try await connect(cluster, Self.limited) }
      #expect(error?.description.contains("2 sockets") == true)
      #expect(try await refusals(connect(cluster, Self.slow), orders(3, of: 4)) == [nil, nil, .busy])
      #expect(try await refusals(connect(cluster, Self.trader), orders(100, of: 1)).allSatisfy { $0 == nil })
    }
  }

  @Test func aListIsWithinTheLimitsOrRefusedWhole() async throws {
    try await withMarket { cluster, instrument in
      func oco(_ account: UInt64) -> [EngineCommand] { OrderList.protecting(instrument, account: account).commands }
      let (taken, one): ([RefusalCause?], _) = (
        [nil, nil, nil], EngineCommand.limit(instrument, .buy, 1, 1, account: 3)
      )
      let limited = try await refusals(connect(cluster, Self.limited), oco(3) + oco(3) + [one])
      #expect(limited == taken + [.tooMany, .tooMany, .tooMany, nil])
      #expect(try await refusals(connect(cluster, Self.slow), oco(4) + oco(4)) == taken + [.busy, .busy, .busy])
      let foreign = Array(repeating: RefusalCause?.some(.wrongAccount), count: 3)
      #expect(try await refusals(connect(cluster, Self.reader), oco(1)) == foreign)
      #expect(try await refusals(connect(cluster, Self.other), oco(1).dropLast() + oco(2).suffix(1)) == foreign)
      #expect(try await refusals(connect(cluster, Self.other), oco(2).dropLast() + oco(1).suffix(1)) == foreign)
    }
  }

  @Test func ordersASecondComeBackEvenly() {
    var allowance = AccountAllowance(AccountLimits(ordersPerSecond: 10))
    func take(at milliseconds: Int64) -> String? {
      allowance.takeOrders(1, of: AccountID(1), now: .uptimeNanoseconds(0) + .milliseconds(5_000 + milliseconds)) { 0 }?
        .refusal.text
    }
    #expect((0..<10).allSatisfy { _ in take(at: 0) == nil })
    #expect(take(at: 40) == "over the limit of account 1: 10 orders a second; come again in 61 ms")
    #expect(take(at: 100) == nil && take(at: 100) != nil)
    #expect((0..<20).count { _ in take(at: 60_000) == nil } == 10, "it saves up one second, and no more")
  }

  @Test func withoutSecureOldClientsGoOnBesideThoseWithKeys() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", configure: { $0.keys = Self.all })
      let instrument = try await cluster.defineInstrument()
      try await cluster.connect("n1").accepted(.limit(instrument, .buy, 100, 1))
      #expect(try await refusals(connect(cluster, Self.reader), [.limit(instrument, .buy, 100, 1)]) == [.wrongAccount])
      let server = try cluster.server("n1")
      let farAway = try await server.loop.submit {
        try? server.access.policy.admit(
          client: [], of: .zero, binding: nil, isOnSameHost: false, server.replica.viewValue
        )
        .reply
      }.get()
      #expect(farAway == nil, "other hosts need a key")
    }
  }
}
