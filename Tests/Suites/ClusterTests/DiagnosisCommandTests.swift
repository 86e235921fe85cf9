import Foundation
import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing

/// `diff`, `hash`, `explain`, `findings` and `log` as people and scripts run them, against running nodes.
@Suite(.takesTurns) struct DiagnosisCommandTests {
  /// The target of a cancel is a dot or a client order id.
  @Test func theLogSaysWhatIsCancelled() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let order = try await client.accepted(.limit(instrument, .sell, 100, 5, id: ClientOrderID(71)))
      try await client.accepted(.cancel(Cancel(account: AccountID(1), target: .client(ClientOrderID(71)))))
      try await client.accepted(.cancel(order))
      let log = try await rialto("log", cluster.address("n1").description, "--json")
      let cancels = try log.output.jsonLines().filter { $0["kind"] as? String == "cancel" }
      #expect(cancels.map { $0["client_order_id"] as? String } == ["71", nil], "\(log)")
      #expect(cancels.map { $0["order"] as? String } == [nil, order.dot.description], "\(log)")
    }
  }

  /// An amend has the decimals of its order's instrument, although `--from` skips that order.
  @Test func theLogFromAnEntryIsTheEndOfTheWholeLog() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      try await client.settled(.limit(instrument, .sell, 100, 5, id: ClientOrderID(71)))
      let other = try await client.settled(.limit(instrument, .sell, 101, 5))
      var amends: [String] = []
      for target in [OrderReference.client(ClientOrderID(71)), .dot(other.dot)] {
        let amend = Amend(account: AccountID(1), target: target, priceTicks: 102, quantityLots: nil)
        amends.append(try await client.settled(.amend(amend)).dot.description)
      }
      let log = ["log", try cluster.address("n1").description, "--to", amends[1]]
      let whole = try await rialto(log)
      for amend in amends {
        let rest = try await rialto(log + ["--from", amend])
        #expect(rest.code == 0 && whole.output.hasSuffix(rest.output), "\(rest)")
        #expect(rest.output.contains("  \(amend)  ") && !rest.output.contains("sell"), "\(rest)")
        #expect(rest.output.contains(" at 102") && !rest.output.contains("ticks"), "\(rest)")
      }
    }
  }

  /// Of four members two are stopped: the others cannot go on without them, so they stay members.
  @Test func theWholeClusterIsCompared() async throws {
    try await withCluster(4) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      var clients = [client]
      for name in cluster.names.dropFirst() { clients.append(try await cluster.connect(name)) }
      let maker = try await client.accepted(.limit(instrument, .sell, 100, 5)).dot
      _ = try await clients.quiet()
      let taker = try await clients[1].accepted(.limit(instrument, .buy, 100, 2)).dot
      _ = try await clients.rested()
      let address = try cluster.address("n1").description

      let hash = try await rialto("hash", "--cluster", "--to", address)
      #expect(hash.code == 0, "\(hash.errors)")
      let lines = hash.output.split(separator: "\n")
      #expect(lines.count { $0.hasSuffix("✓") } == 4 && hash.output.contains("all agree"))
      #expect(lines.allSatisfy { $0.count <= 100 }, "\(hash.output)")
      let diff = try await rialto("diff", address, "--cluster", "--json")
      #expect(diff.code == 0, "\(diff.errors)")
      #expect(
        try diff.output.jsonLines().map { $0["right"] as? String }.compactMap { $0 }.sorted() == ["n2", "n3", "n4"])
      #expect(try diff.output.jsonLines().allSatisfy { $0["verdict"] as? String == "equal" })

      let life = try await rialto("explain", taker.description, "--to", address)
      #expect(life.code == 0, "\(life.errors)")
      for part in [
        "order \(taker)", "entered        at n2", "signed by n2, checked", "n4", "now            filled",
        "maker \(maker), taker \(taker)", "published as",
      ] {
        #expect(life.output.contains(part), "\(part) is missing: \(life.output)")
      }
      let known = try await rialto("explain", maker.description, "--to", address, "--json").json()
      #expect(known["status"] as? String == "partially filled" && known["open_lots"] as? Int == 3)
      let nodes = try #require(known["nodes"] as? [[String: Any]])
      #expect(nodes.count == 4)
      #expect(nodes.allSatisfy { ($0["from"] as? String == "") == ($0["name"] as? String == "n1") }, "\(nodes)")
      let arrivals: [Substring] = life.output.split(separator: "\n").filter { $0.contains("a client") }
      #expect(arrivals.map { $0.prefix(2) } == ["n2"])
      #expect(try await rialto("explain", "0-999999", "--to", address).code == 1)
      let empty = try await rialto("explain", "", "--to", address)
      #expect(empty.code == 2 && empty.errors.contains("ORDER is empty"), "\(empty)")

      #expect(try await rialto("findings", "--cluster", "--to", address).code == 0)

      _ = try await cluster.stop("n3")
      _ = try await cluster.stop("n4")
      #expect(try await rialto("findings", "--cluster", "--to", address).code == 1, "two were not reached")
      let rest = try await rialto("diff", address, "--cluster", "--json")
      #expect(rest.code == 2, "\(rest.output)")
      let verdicts = try rest.output.jsonLines().map { "\($0["right"] ?? "") \($0["verdict"] ?? "")" }
      #expect(Set(verdicts) == ["n2 equal", "n3 undetermined", "n4 undetermined"])
      let text = try await rialto("diff", address, "--cluster")
      #expect(text.code == 2 && text.output.contains("n3 and n4 are down"), "\(text)")
      let unreached = try await rialto("hash", "--cluster", "--to", address)
      #expect(unreached.code == 1 && unreached.output.split(separator: "\n").count { $0.hasSuffix("✓") } == 2)
      #expect(unreached.output.contains("n3 and n4 are down") && !unreached.output.contains("all agree"))
      _ = try await cluster.stop("n2")
      let alone = try await rialto("diff", address, "--cluster", "--json")
      #expect(alone.code == 2, "\(alone.errors)")
      let compared = try alone.output.jsonLines().compactMap { $0["right"] as? String }
      #expect(compared.sorted() == ["n2", "n3", "n4"])
    }
  }
}
