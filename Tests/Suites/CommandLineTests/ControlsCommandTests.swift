import Foundation
import TestSupport
import Testing

@Suite("An operator's controls on the command line", .takesTurns, .endsIfItHangs)
struct ControlsCommandTests {
  private static let flow = """
    op,id,side,price,qty,account,asset,amount,base,quote,maker_fee,taker_fee,frozen,price_step,price_band
    T,,,0.01,0.0001,,,,BTC,USD,0.001,0.002,,,
    D,a,,,,7,BTC,10,,,,,,,
    D,b,,,,8,USD,1000,,,,,,,
    N,,,,,8,,,,,-0.001,,,,
    G,,,,,,,,,,,,,0.5,0.05
    L,1,B,100,1,8,,,,,,,,,
    L,2,S,100,1,7,,,,,,,,,
    L,3,S,106,1,7,,,,,,,,,
    L,4,S,100.25,1,7,,,,,,,,,
    N,,,,,7,,,,,,,yes,,
    L,5,S,101,1,7,,,,,,,,,

    """

  @Test func theControlsHoldAndAreExplained() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      func expect(_ line: String, code: Int32 = 0, says words: String) async throws {
        let outcome = try await cluster.command(line, code: code)
        #expect((outcome.output + outcome.errors).contains(words), "\(line): \(outcome)")
      }
      try await expect("instrument define BTC-USD --price-band 0.05", code: 2, says: "rialto instrument set")
      try await cluster.command("instrument define BTC-USD --lot 0.0001 --funded --taker-fee 0.002")
      try await cluster.command("funds deposit 10 BTC --account 7 --id a")
      try await cluster.command("funds deposit 1000 USD --account 8 --id b")
      let (set, terms) = ("instrument set BTC-USD", "account set --account")
      for (command, option, value) in [
        (set, "--price-band", "5"), (set, "--price-band", "0"), (set, "--fill-ask-down", "1.05"),
        (set, "--maker-fee", "-0.1"), ("\(terms) 8", "--taker-fee", "-0.1"), ("\(terms) 8", "--maker-fee", "-2"),
        ("\(terms) 8", "--max-open-orders", "-1"),
      ] {
        try await expect("\(command) \(option) \(value)", code: 2, says: "\(option): '\(value)'")
      }
      try await expect("\(set) --price-step 0.015", code: 2, says: "0.015 is not a multiple of 0.01")
      try await expect("\(set) --fill-bid-up 2", says: "binds only after the first one")

      let (buy, sell) = ("order place --account 8 buy", "order place --account 7 sell")
      try await expect("\(terms) 8 --maker-fee -0.0001 --max-open-orders 2", says: "-0.0001, a rebate")
      try await cluster.command("\(terms) 7 --taker-fee 0.001")
      try await cluster.command("\(buy) 2 --price 100 --client-id maker")
      try await cluster.command("\(buy) 2 --price 0.01")
      try await expect("\(buy) 1 --price 99", code: 1, says: "2 of 2 open orders")
      try await expect("\(sell) 1 --market", says: "fee 0.1 USD")
      try await expect("\(set) --price-band 0.05 --price-step 0.5 --quantity-step 0.01", says: "price band 0.05")
      try await expect("\(sell) 3 --market --wait-final 60s", says: "a sell may fill from 95.00 to 105.00")
      try await expect("order show --account 8 --client-id maker", says: "rebate  0.02 USD")
      try await expect("\(sell) 1 --price 106", code: 1, says: "limit price from 95.00 to 105.00")
      try await expect("\(sell) 1 --price 100.25", code: 1, says: "is now 0.50")
      try await expect("\(sell) 1.001 --price 100", code: 1, says: "is now 0.0100")

      let changed = try await cluster.command("\(set) --status post-only --limit-bid-down none --json").json()
      let fields = ["status", "price_band", "limit_bid_down", "fill_ask_up"].map { changed[$0] as? String }
      #expect(fields == ["post-only", nil, nil, "1.05"])
      #expect((changed["warnings"] as? [String])?.first?.hasPrefix("Nobody can sell BTC-USD") == true)
      try await expect("\(set) --min-notional 1001", says: "warning: No buy of BTC-USD can meet the minimum")
      try await cluster.command("\(set) --min-notional 0")
      try await expect("\(sell) 1 --market", code: 1, says: "is post-only now")

      try await expect("\(terms) 8 --frozen yes --max-open-orders none", says: "0, no cap")
      try await expect("\(buy) 1 --price 99", code: 1, says: "account 8 is frozen")
      try await expect("funds withdraw 1 USD --account 8 --id w", code: 1, says: "account 8 is frozen")
    }
  }

  @Test func aFlowSetsThemInAReplayAndInACluster() async throws {
    let scratch = try TemporaryDirectory()
    let path = scratch.path + "/flow.csv"
    try Self.flow.write(toFile: path, atomically: true, encoding: .utf8)
    let reasons = ["outsidePriceBand": 1, "offPriceStep": 1, "frozen": 1]
    let replayed = try await rialto("replay", path, "--json")
    #expect(try replayed.json()["rejected_by_reason"] as? [String: Int] == reasons)
    #expect(replayed.errors.contains("the band ends at 10500") && replayed.output.contains("\"900.1\""), "\(replayed)")
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let sent = try await cluster.command("flow \(path) --to \(cluster.address("n1")) --causal --json", code: 1)
      #expect(try sent.json()["rejected_by_reason"] as? [String: Int] == reasons)
      #expect(sent.errors.contains("price step 0.50, price band 0.05"), "\(sent)")
      #expect(try await cluster.command("funds show --account 8").output.contains("900.1"))
    }
    withExtendedLifetime(scratch) {}
  }
}
