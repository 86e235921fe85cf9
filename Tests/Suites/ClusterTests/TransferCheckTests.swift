import Logging
import TestSupport
import Testing

@testable import Gateway
@testable import RialtoClient
@testable import Server

/// In a secure cluster, money goes only to assets and accounts that exist.
@Suite(.takesTurns, .endsIfItHangs) struct TransferCheckTests {
  private static let payer = AccountKey.test("payer", account: 1, [.read, .trade])
  private let typo = Asset("UDS")!

  private func payment(to payee: UInt64, id: String) -> Transfer {
    Transfer(.payment(to: AccountID(payee)), 1, of: 1, id: id)
  }

  private func refusal(of transfer: Transfer, at client: RialtoClient) async throws -> RefusalCause? {
    try await refusalCode {
      let outcome = try await client.outcome(of: transfer)
      #expect(outcome.rejectCause == nil)
    }
  }

  @Test func anUnknownAssetNeedsForceUntilSomebodyHoldsIt() async throws {
    try await withSecureCluster(1, keys: [Self.payer]) { cluster in
      let admin = try await cluster.administrator()
      _ = try await admin.openMarket()
      func deposit(_ id: String) -> Transfer { Transfer(.deposit, 5, typo, of: 7, id: id) }
      #expect(try await refusal(of: deposit("a"), at: admin) == .notFound)
      #expect(try await refusal(of: Transfer(.deposit, 5, of: 7, id: "a"), at: admin) == nil, "the id is unused")
      #expect(try await admin.transfer(deposit("b"), force: true, timeoutMilliseconds: 60_000).rejectCause == nil)
      #expect(try await refusal(of: deposit("c"), at: admin) == nil)
      try await admin.done(.transfer(Transfer(.withdrawal, 10, typo, of: 7, id: "w")))
      #expect(try await refusal(of: deposit("d"), at: admin) == .notFound)
      #expect(try await admin.outcome(of: deposit("c")).isRepeat)
      #expect(try await admin.outcome(of: deposit("a")).rejectCause == .duplicateID)
    }
  }

  @Test func aCustomerPaysOnlyAnAccountWithAKeyABalanceOrASetting() async throws {
    try await withSecureCluster(3, keys: [Self.payer, .test("filed", account: 3, .read)]) { cluster in
      let (admin, customer) = try await (cluster.administrator(), cluster.connect("n2", with: Credential(Self.payer)))
      _ = try await admin.openMarket()
      #expect(try await refusal(of: payment(to: 81, id: "p"), at: customer) == .notFound)
      #expect(try await refusalCode { try await customer.force(payment(to: 81, id: "p")) } == .wrongAccount)
      #expect(try await refusal(of: payment(to: 82, id: "by an admin"), at: admin) == nil)
      try await admin.done(.account(AccountChange(account: AccountID(5), paymentsMax: 9)))
      let added = try await admin.addKey(label: "new", account: AccountID(4), scopes: .read).key
      for payee: UInt64 in [4, 5, 2, 3] {
        #expect(try await refusal(of: payment(to: payee, id: "to \(payee)"), at: customer) == nil, "\(payee)")
      }

      _ = try await admin.removeKey(added.key)
      try await admin.done(.transfer(Transfer(.withdrawal, 1, of: 4, id: "w")))
      let local = try await cluster.connect("n1", with: Credential(Self.payer))
      #expect(try await refusal(of: payment(to: 4, id: "p"), at: local) == .notFound)
      #expect(try await local.outcome(of: payment(to: 4, id: "to 4")).isRepeat)
    }
  }

  @Test(arguments: [true, false]) func onlyABlockEndsAtItsUnknownAsset(isBlock: Bool) async throws {
    try await withSecureCluster(1) { cluster in
      let admin = try await cluster.administrator()
      let deposits = [usd, typo, btc].map { EngineCommand.transfer(Transfer(.deposit, 1, $0, of: 1, id: "\($0)")) }
      let commands = [EngineCommand.instrument(.funded)] + deposits
      let (answers, sink) = AsyncStream.makeStream(of: (Int, Outcome).self)
      if isBlock {
        admin.submit(block: commands, after: .zero) { sink.yield(($0, $1)) }
      } else {
        admin.submit(commands) { sink.yield(($0, $1)) }
      }
      var refused: [Int] = []
      for await (index, outcome) in answers.prefix(commands.count) {
        if case .refused(let refusal) = outcome, refusal.cause == .notFound { refused.append(index) }
      }
      #expect(refused == (isBlock ? [2, 3] : [2]))
    }
  }

  @Test func aNodeThatIsCutOffCallsNothingUnknown() async throws {
    try await withCluster(3) { cluster in
      for name in cluster.names {
        try await cluster.start(name, peers: name == "n1" ? [] : ["n1"], configure: { $0.isSecure = true })
      }
      try await cluster.waitForMembers(cluster.names)
      let (first, third) = try await (cluster.administrator(), cluster.administrator("n3"))
      let links = ["n1", "n2"].map { CutLink(node: cluster.key($0).publicKey.nodeID, direction: .both) }
      try await third.inject(.links(links))
      try await cluster.waitForWriters(["n1", "n2"])
      _ = try await first.openMarket()
      let done = Transfer(.deposit, 1_000, btc, of: 2, id: "second")
      #expect(try await refusalCode { _ = try await third.transfer(done) } == .notReady)
    }
  }

  @Test func aGatewayForcesDepositsAndKnowsThePayeesOfItsOwnKeys() async throws {
    let keys = [0, 1, 9].map { (number: UInt64) in
      AccountKey(
        key: "demo-\(number)", secret: Array("demo-\(number)".utf8), account: AccountID(number),
        scopes: number == 0 ? .admin : [.read, .trade])
    }
    try await withSecureCluster(1) { cluster in
      _ = try await cluster.administrator().openMarket()
      var configuration = GatewayConfiguration(
        listen: Address(host: "127.0.0.1", port: 0), nodes: [try cluster.address("n1")],
        logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
      (configuration.keys, configuration.credential) = (keys, Credential(node: cluster.key("n1")))
      let (gateway, address) = try await Gateway.start(configuration)
      try await attempt {
        let http = HTTPTrader(address: address)
        try await eventually("the gateway is ready") { try await http.ask("GET", "/rialto/v1/ready").status == 200 }
        func code(_ terms: String, as signer: Int) async throws -> String {
          let reply = try await http.ask("POST", "/rialto/v1/transfers", "id=t&amount=1&" + terms, as: signer)
          #expect(reply.warning == nil)
          return "\(reply.status) \(reply.status == 200 ? reply["status"] : reply["code"])"
        }
        #expect(try await code("type=PAYMENT&asset=USD&toAccount=81", as: 1) == "400 -2010")
        #expect(try await code("type=PAYMENT&asset=USD&toAccount=81&force=true", as: 1) == "400 -1106")
        #expect(try await code("type=PAYMENT&asset=USD&toAccount=9", as: 1) == "200 DONE")
        #expect(try await code("type=DEPOSIT&asset=UDS&account=7", as: 0) == "400 -2010")
        #expect(try await code("type=DEPOSIT&asset=UDS&account=7&force=true", as: 0) == "200 DONE")
      } finally: {
        await gateway.stop()
      }
    }
  }
}
