import CSQLite
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Storage

/// Text that clients and peers have chosen is escaped wherever it is displayed.
@Suite(.takesTurns, .endsIfItHangs) struct PrintedTextTests {
  private static let id = "a\u{1b}[2J\u{9b}\nstatus  filled"

  @Test func commandsEscapeIDsAndNames() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let order = try await client.accepted(.limit(instrument, .buy, 5, 1, id: try #require(ClientOrderID(Self.id))))
      try await cluster.start("x\u{1b}[31m\ny", peers: ["n1"])
      try await eventually("it is a member") { try await client.status().members.count == 2 }
      let node = try cluster.address("n1").description
      let (id, name) = (#"a\u001b[2J\u009b\nstatus  filled"#, #"x\u001b[31m\ny"#)
      for (words, expected) in [
        (["order", "show", "--to", node], id), (["order", "show", "\(order.dot)", "--to", node], id),
        (["order", "show", "--json", "--to", node], id), (["log", node], id),
        (["explain", "\(order.dot)", "--to", node], id), (["status", "--cluster", "--to", node], name),
      ] {
        let run = try await rialto(words)
        let text = run.output + run.errors
        #expect(text.contains(expected), "\(words): \(run)")
        #expect(!text.unicodeScalars.contains { $0 != "\n" && $0.properties.generalCategory == .control }, "\(words)")
      }
    }
  }

  @Test func viewsShowLargeAccountsAndHarmlessIDs() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let orders: [(account: UInt64, id: String)] = [
        (7, "-plain"), (8, "a; b-c"), (9, "a; =1"), (1 << 63, "=1+1"), (.max, "a\u{1b}"),
      ]
      for (account, id) in orders {
        let client = try await cluster.connect("n1", account: account)
        _ = try await client.accepted(
          .limit(instrument, .buy, 5, 1, account: account, id: try #require(ClientOrderID(id))))
      }
      _ = try await [cluster.connect("n1")].quiet()
      try await cluster.stop("n1")
      let database = try SQLiteConnection(cluster.directory("n1") + "/" + Store.fileName, flags: SQLITE_OPEN_READWRITE)
      defer { database.close() }
      // A start replaces the views of an earlier version.
      try database.execute("DROP VIEW orders_readable; CREATE VIEW orders_readable AS SELECT * FROM orders")
      try await cluster.startAll()
      let shown = try database.rows("SELECT account || ' ' || client_order_id FROM orders_readable", []) {
        $0.string(0)
      }
      let expected = [
        "7 -plain", "8 a; b-c", "9 X'613B203D31'", "9223372036854775808 X'3D312B31'", "18446744073709551615 X'611B'",
      ]
      #expect(shown == expected)
      #expect(try database.integer("SELECT count(*) FROM orders_readable WHERE account = 7") == 1)
    }
  }
}
