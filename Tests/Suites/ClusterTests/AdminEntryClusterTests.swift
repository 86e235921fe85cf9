import EventLog
import Inspect
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server

/// Real nodes record which admin made each change.
@Suite(.takesTurns, .endsIfItHangs) struct AdminEntryClusterTests {
  @Test func anEntryNamesTheProvedKeyAndNoOtherAlone() async throws {
    let label = String(repeating: "a", count: 64)
    let alice = AccountKey(label: label, account: AccountID(1), scopes: .admin)
    let (written, trader) = (AccountKey.test("by-hand", account: 1, .admin), AccountKey.test("t", account: 1, .trade))
    try await withSecureCluster(1, keys: [alice, written, trader]) { cluster in
      func connect(_ key: AccountKey) async throws -> RialtoClient {
        try await cluster.connect(
          "n1", with: Credential(key: key.key, secret: String(decoding: key.secret, as: UTF8.self)))
      }
      func payment(_ id: String) -> EngineCommand { .transfer(Transfer(.payment(to: AccountID(2)), 1, of: 1, id: id)) }
      let (first, second, customer) = try await (connect(alice), connect(written), connect(trader))
      let instrument = try await cluster.administrator().done(.instrument(.funded)).dot
      let order = EngineCommand.limit(instrument, .buy, 1, 1)
      _ = try await first.submit([order, .transfer(Transfer(.deposit, 9, of: 1, id: "d")), order, payment("a"), order])
      _ = try await customer.execute(payment("b"), for: alice.name, timeoutMilliseconds: 60_000)
      _ = try await second.execute(payment("c"), for: alice.name, timeoutMilliseconds: 60_000)

      let rows = try await first.adminEntries().entries.reversed()
      #expect(rows.map(\.id?.description) == [nil, "d", "a", "c"])
      #expect(rows.map(\.author?.label) == ["(node n1)", label, label, label])
      #expect(rows.map(\.via?.description) == [nil, nil, nil, "(no label) [\(written.fingerprint)]"])
      #expect(try await first.adminEntries(before: 4, count: 2).next == 2)
      #expect(try await refusalCode { _ = try await customer.adminEntries() } == .wrongAccount)
    }
  }

  @Test func rowsOutliveKeepAndReachANodeThatJoinsFromASnapshot() async throws {
    try await withCluster(1) { cluster in
      func export(_ name: String, _ more: String...) async throws -> CommandOutcome {
        try await rialto(["export", "admin", "--to", cluster.address(name).description] + more)
      }
      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      let client = try await cluster.connect("n1")
      let instrument = try await client.openMarket()
      let deposits = (0..<450).map { EngineCommand.transfer(Transfer(.deposit, 1, of: 1, id: "d\($0)")) }
      _ = try await client.submit(deposits)
      let end = try await client.done(.rememberIDs(atMost: 1_000))
      try await eventually("the entries are dropped from the log") {
        try await client.settled(.limit(instrument, .buy, 1, 1))
        try await Task.sleep(for: .milliseconds(100))
        let status = try await client.status()
        guard let since = status.historySinceMilliseconds, let base = status.logBase.first else { return false }
        return since > end.stamp.milliseconds && base >= end.dot.sequence
      }
      // It would still send the entries that it has in memory.
      try await cluster.stop("n1")
      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1, configure: { $0.fetchesHistory = false })
      try await eventually("n2 is a member") { (try? await cluster.connect("n2").status().ready) == true }
      try await cluster.connect("n2").done(.rememberIDs(atMost: 2_000))
      let whole = try await export("n1")
      let lines = whole.output.split(separator: "\n")
      try #require(lines.count == 455 && whole.errors.isEmpty, "\(whole.errors)")
      let refusal = try await export("n2").errors
      #expect(refusal.contains("still fetching older history") && !refusal.contains("skip"), "\(refusal)")
      let cursor = try #require(lines[453].split(separator: "\"").first { $0.hasPrefix("454@") })
      #expect(try await export("n2", "--after", String(cursor)).output == lines[454] + "\n")

      for name in ["n1", "n2"] { try await cluster.stop(name) }
      try await cluster.start("n2", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      try await eventually("n2 has asked in vain") {
        try await export("n2").errors.contains("skip those rows with --after 454@")
      }
      try await cluster.start("n1", peers: ["n2"], snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      try await eventually("n2 has fetched the rows") { try await export("n2").output == whole.output }
      for name in ["n1", "n2"] {
        try await cluster.stop(name)
        let report = try Verification.run(NodeFile(cluster.directory(name), genesis: cluster.genesis))
        #expect(report.isSound, "\(report.damages)")
      }
    }
  }
}
