import Foundation
import TestSupport
import Testing

@Suite("rialto account set and show", .takesTurns, .endsIfItHangs)
struct AccountTermsCommandTests {
  @Test func anAccountMeetsItsCapsAndAnotherDoesNot() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      #expect(try await cluster.command("account set --max-payments 1", code: 2).errors.contains("--account"))
      try await cluster.command("instrument define BTC-USD --funded")
      try await cluster.command("account set --account 7 --max-unbacked-orders 1 --max-refused-payments 1")

      let stop = "order place buy 1 BTC-USD --stop 100 --market --wait-final 60s --account"
      for account in [7, 8, 8] { try await cluster.command("\(stop) \(account)") }
      #expect(try await cluster.command("\(stop) 7", code: 1).errors.contains("orders that lock no money"))

      let pay = "funds transfer 1 USD --account 7 --to-account 8 --id"
      try await cluster.command("\(pay) a", code: 1)
      #expect(try await cluster.command("\(pay) b", code: 1).errors.contains("transfer ids for refused payments"))
      try await cluster.command("funds deposit 1 USD --account 7 --id d")
      try await cluster.command("\(pay) b")

      let shown = try await cluster.command("account show --account 7 --json").json()
      let counts = ["unbacked_orders", "payments", "refused_payments", "payments_max"].map { shown[$0] as? Int }
      #expect(counts == [1, 2, 1, 600_000])
    }
  }
}
