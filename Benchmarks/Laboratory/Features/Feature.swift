/// A row of `bench features`: something that users call, and a floor to compare it with.
struct Feature: Sendable {
  typealias Step = @Sendable (FeatureRun) async throws -> Void

  /// In each text, `$node` is the address of the node and `$data` its directory. `$second` is the address of the
  /// joiner, `$last` the id of one of the newest entries, `$size` the size, and any other `$name` a scratch file.
  enum Work: Sendable {
    case rialto(String, exitCode: Int32 = 0)
    /// With an account, the request is signed by that account's demo key.
    case get(String, account: Int? = nil)
    /// The `sqlite3` shell, on the node's file.
    case sqlite(String)
    /// `sha256sum` of a file.
    case hash(String)
    /// It runs `first` before the clock starts.
    case step(Step, first: Step = { _ in })
  }

  struct Floor: Sendable {
    let name: String
    let work: Work
  }

  let name: String
  let work: Work
  let floor: Floor
  /// A text that the output must contain.
  let expected: String
  /// False if it changes something, or only its first run counts.
  let repeats: Bool

  init(_ name: String, _ work: Work, beside floor: Floor, has expected: String = "", repeats: Bool = true) {
    (self.name, self.work, self.floor, self.expected, self.repeats) = (name, work, floor, expected, repeats)
  }
}

extension Feature.Floor {
  static let start = Self(name: "rialto --version", work: .rialto("--version"))
  static let ping = Self(name: "GET ping", work: .get("/api/v3/ping"))
  static let flowHash = Self(name: "sha256sum", work: .hash("$flow"))
  static let fileHash = Self(name: "sha256sum", work: .hash("$data/node.sqlite"))
  static let copy = Self(name: "sqlite3 VACUUM INTO", work: .sqlite("VACUUM INTO '$output'"))

  static func dump(_ tables: String...) -> Self {
    Self(name: "sqlite3 SELECT *", work: .sqlite(tables.map { "SELECT * FROM \($0);" }.joined()))
  }
}

/// The rows of each part, in the order in which they run. Account 7 is busy, and account 8 is rare: its only entries
/// are the oldest ones.
extension Feature {
  static let ofOrders: [Feature] =
    [
      Feature("flow --out", .rialto("flow random --count $size --seed $seed --out $flow"), beside: .flowHash),
      Feature("replay FILE", .rialto("replay $flow"), beside: .flowHash, has: "trades"),
      Feature("flow FILE, with history", .step({ try await $0.sendFlow() }), beside: .copy, repeats: false),
    ] + ofRestart + [
      Feature("hash", .rialto("hash --to $node"), beside: .start, has: "n1"),
      Feature("book", .rialto("book --to $node"), beside: .start, has: "ask"),
      Feature("trades", .rialto("trades --to $node"), beside: .start, has: "final"),
      Feature(
        "order show --client-id", .rialto("order show --client-id first --account 8 --to $node"), beside: .start,
        has: "filled"),
      Feature("order show, busy", .rialto("order show --account 7 --to $node"), beside: .start, has: "open"),
      Feature("explain", .rialto("explain $last --to $node"), beside: .start, has: "signed by n1"),
      Feature("log --from", .rialto("log $node --from $last --limit 20"), beside: .start, has: "account 7"),
      Feature("GET depth", .get("/api/v3/depth?symbol=BTCUSD"), beside: .ping, has: "bids"),
      Feature("GET klines", .get("/api/v3/klines?symbol=BTCUSD&interval=1s"), beside: .ping, has: "[["),
      Feature("GET ticker/24hr", .get("/api/v3/ticker/24hr?symbol=BTCUSD"), beside: .ping, has: "lastPrice"),
      Feature("GET aggTrades", .get("/api/v3/aggTrades?symbol=BTCUSD&fromId=1"), beside: .ping, has: #"{"a":1,"#),
      Feature("GET metrics", .get("/metrics"), beside: .ping, has: "rialto_"),
    ]
    + [("busy", 7), ("rare", 8)].flatMap { kind, account in
      ["allOrders", "myTrades"].map { route in
        Feature(
          "GET \(route), \(kind)", .get("/api/v3/\(route)?symbol=BTCUSD", account: account), beside: .ping,
          has: "orderId")
      }
    } + [
      Feature("export orders", .rialto("export orders --to $node"), beside: .dump("orders"), has: "first"),
      Feature("export fills", .rialto("export fills --to $node"), beside: .dump("fills"), has: "BTC-USD"),
      Feature("replay DIR", .rialto("replay $data"), beside: .fileHash, has: "final"),
    ] + ofCopies(deepDiffBeside: .dump("orders", "fills", "orders", "fills"))

  static let ofPayments: [Feature] =
    [Feature("payments, with history", .step({ try await $0.sendPayments() }), beside: .copy, repeats: false)]
    + ofRestart + [
      Feature("funds show", .rialto("funds show --account 7 --to $node"), beside: .start, has: "USD"),
      Feature("funds audit", .rialto("funds audit --to $node"), beside: .start, has: "conserved"),
      Feature("funds history, busy", .rialto("funds history --account 7 --to $node"), beside: .start, has: "done"),
      Feature("funds history, rare", .rialto("funds history --account 8 --to $node"), beside: .start, has: "first"),
      Feature(
        "funds history --id", .rialto("funds history --id first --account 8 --to $node"), beside: .start, has: "done"),
      Feature(
        "funds history --id, unknown", .rialto("funds history --id none --account 8 --to $node", exitCode: 1),
        beside: .start),
      Feature(
        "funds statement, busy", .rialto("funds statement --account 7 --to $node"),
        beside: Floor(name: "sqlite3 SELECT *", work: .sqlite("SELECT * FROM transfers WHERE to_account = 7")),
        has: "closing"),
      Feature("funds statement, rare", .rialto("funds statement --account 8 --to $node"), beside: .start, has: "first"),
      Feature(
        "GET fiat/orders", .get("/sapi/v1/fiat/orders?transactionType=0", account: 8), beside: .ping, has: "first"),
      Feature("GET transfers, busy", .get("/rialto/v1/transfers", account: 7), beside: .ping, has: "PAYMENT"),
      Feature("export transfers", .rialto("export transfers --to $node"), beside: .dump("transfers"), has: "first"),
    ] + ofCopies(deepDiffBeside: .dump("transfers", "transfers"))

  private static let ofRestart = [
    Feature("a restart", .step({ try await $0.restart() }), beside: .start, repeats: false),
    Feature("the first status", .rialto("status --to $node"), beside: .start, has: "n1", repeats: false),
    Feature("the first status --json", .rialto("status --json --to $node"), beside: .start, has: "n1", repeats: false),
  ]

  private static func ofCopies(deepDiffBeside dumps: Floor) -> [Feature] {
    [
      Feature("verify", .rialto("verify $data"), beside: .copy, has: "signatures"),
      Feature("backup", .rialto("backup $backup --force --to $node"), beside: .copy, has: "holds"),
      Feature("restore", .rialto("restore $backup --data $restored"), beside: .copy, has: "holds", repeats: false),
      Feature(
        "a joiner fetches history", .step({ try await $0.join() }, first: { try await $0.compactLog() }), beside: .copy,
        repeats: false),
      Feature("diff --deep", .rialto("diff --deep $node $second"), beside: dumps),
    ]
  }
}
