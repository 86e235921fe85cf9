import Experiments
import Foundation
import Measuring
import RialtoClient

/// The operator of a soak. It performs one task after the other, each at any node that accepts it.
struct SoakOperator: Sendable {
  enum Chore: String, CaseIterable {
    case deposit, withdrawal, freeze, backup
    case accountTerms = "terms of an account"
    case instrumentTerms = "terms of an instrument"
    case copy = "copy of a signed request"
    case key = "rotation of a key"
    case secret = "rotation of the cluster secret"
  }

  /// Servers notice a change of keys or of the secret within this time.
  private static let spreadTime = Duration.seconds(2)

  private let venue: SoakVenue
  private var random: SeededGenerator
  private var lastTransfer = 0
  private var hasRetention = false
  /// The newest uses of the ids of the market maker's deposits, oldest first. The operator uses these ids again.
  private var reusable: [TransferRecord] = []
  private var servers: SoakServers { venue.servers }

  init(_ venue: SoakVenue, random: SeededGenerator) { (self.venue, self.random) = (venue, random) }

  /// Some traders get so little that they often run out.
  mutating func fundAccounts() async throws {
    for account in SoakVenue.customers {
      let coins: UInt128 = account == SoakVenue.maker ? 10_000_000 : (7...9).contains(account.value) ? 8 : 10_000
      for asset in SoakMarket.assets {
        var deposit = nextTransfer(.deposit, of: account)
        deposit.asset = Asset(asset)!
        deposit.amount = try Amount(decimal: "\(asset == SoakMarket.quote ? coins * 200 : coins)")
        try await book(deposit)
      }
    }
  }

  mutating func run() async throws {
    while !venue.isOver {
      for chore in Chore.allCases.shuffled(using: &random) where !venue.isOver {
        if servers.isUpgraded { try await hasRetention ? reuseExpiredID() : setRetention() }
        venue.recorder.log("operator: \(chore.rawValue)")
        try await run(chore, for: random.one(of: SoakVenue.traders))
        venue.recorder.count(chore.rawValue)
        try await venue.rest(.milliseconds(500))
      }
    }
    // A short run ends with its last upgrade. Its closing checks should still meet forgotten transfers.
    if servers.isUpgraded, !hasRetention { try await setRetention() }
  }

  private mutating func run(_ chore: Chore, for account: AccountID) async throws {
    switch chore {
    case .deposit: try await book(nextTransfer(.deposit, of: account))
    case .withdrawal: try await book(nextTransfer(.withdrawal, of: account))
    case .freeze: try await set("account set --account \(account)", "--frozen yes", undo: "--frozen no")
    case .accountTerms:
      let (maker, taker) = (
        random.one(of: ["none", "-0.0003", "0"]), random.one(of: ["none", "0.0001", "0.003333333"])
      )
      let terms = "--maker-fee \(maker) --taker-fee \(taker) --max-open-orders 5"
      try await set("account set --account \(account)", terms, undo: "--max-open-orders 500")
    case .instrumentTerms:
      let (terms, undo) = random.one(of: [
        ("--status cancel-only", "--status trading"), ("--status post-only", "--status trading"),
        ("--price-band 0.001", "--price-band 0.05"), ("--price-step 0.02", "--price-step none"),
        ("--taker-fee 0.0025 --fees exact", "--taker-fee 0.002"),
      ])
      try await set("instrument set \(random.one(of: SoakMarket.symbols))", terms, undo: undo)
    case .copy: try await sendTwice(for: account)
    case .key: try await rotateKey(of: account)
    case .secret:
      let (old, new) = (try String(contentsOfFile: servers.secretPath, encoding: .utf8), SoakServers.newSecret())
      for secrets in [[old, new], [new, old], [new]] {
        try servers.write(secrets: secrets)
        if secrets.count > 1 { try await Task.sleep(for: Self.spreadTime) }
      }
    case .backup: try await backUp()
    }
  }

  @discardableResult
  private mutating func insist<Value>(
    on what: String, _ work: (SoakServer) async throws -> Value
  ) async throws -> Value? {
    try await servers.insist(on: what, at: servers.nodes.shuffled(using: &random), work)
  }

  private mutating func nextTransfer(_ kind: Transfer.Kind, of account: AccountID) -> Transfer {
    lastTransfer += 1
    return .random(kind, of: account, id: .text("t\(lastTransfer)"), &random)
  }

  /// Sends each transfer twice, as after a lost answer.
  private mutating func book(_ transfer: Transfer) async throws {
    let key = venue.key(of: SoakVenue.house)
    let (resendEnd, mayExpire) = (ContinuousClock.now + SoakVenue.resendTime, hasRetention)
    var fates: Set<SoakHistory.Fate> = []
    for _ in 0..<2 {
      let outcome = try await insist(on: "transfer \(transfer.id)") { node -> TransferOutcome? in
        try await node.ask(with: key) { mayExpire && .now > resendEnd ? nil : try await $0.transfer(transfer) }
      }
      guard case let outcome?? = outcome else { continue }
      if let record = outcome.record, outcome.rejectCause == nil, fates.isEmpty {
        venue.reported.record(transfer, resendEnd: resendEnd)
        if transfer.account == SoakVenue.maker { reusable.append(record) }
      }
      fates.insert(outcome.rejectCause == nil ? .done : .refused)
    }
    if fates.count > 1 { venue.recorder.report(.changed, "transfer \(transfer.id) was both done and rejected") }
    venue.record(transfer, fates.first ?? .unknown)
  }

  private mutating func setRetention() async throws {
    venue.recorder.record { $0.retentionMilliseconds = SoakVenue.retentionSeconds * 1_000 }
    try await insist(on: "setting the retention") { [servers] in
      try await servers.run(["funds", "retention", "\(SoakVenue.retentionSeconds)s", "--force"], at: $0)
    }
    venue.recorder.announce("transfer ids now expire after \(SoakVenue.retentionSeconds) s")
    hasRetention = true
  }

  /// Deliberately sends a deposit again after its retention. It must move the money again.
  private mutating func reuseExpiredID() async throws {
    guard let first = reusable.first, first.isLongExpired else { return }
    reusable.removeFirst()
    let (key, id) = (venue.key(of: SoakVenue.house), "\(first.transfer.id)")
    let outcome = try await insist(on: "the expired transfer \(id)") { node in
      try await node.ask(with: key) { try await $0.transfer(first.transfer) }
    }
    guard let record = outcome?.record, record.stamp > first.stamp, record.rejectCause == nil else {
      return venue.recorder.report(.service, "transfer \(id) moves no money after its retention")
    }
    reusable.append(record)
    venue.recorder.record { $0.reuses[id, default: 0] += 1 }
  }

  private mutating func set(_ command: String, _ terms: String, undo: String) async throws {
    for options in [terms, undo] {
      let (words, subject) = ("\(command) \(options)", command.components(separatedBy: " ").last ?? "")
      let answer = try await insist(on: words) { [servers] in
        try await servers.run(words.components(separatedBy: " "), at: $0)
      }
      if answer != nil { venue.recorder.record { $0.changes[subject, default: 0] += 1 } }
      if options == terms { try await venue.rest(.seconds(1)) }
    }
  }

  /// Sends one signed request to several gateways, as a proxy does that retries. At most one may execute it.
  private mutating func sendTwice(for account: AccountID) async throws {
    let (key, recorder) = (venue.key(of: SoakVenue.house), venue.recorder)
    let rules = try await insist(on: "the protocol version") {
      try await $0.ask(with: key) { try await $0.briefStatus().rules }
    }
    guard servers.isUpgraded, rules ?? 0 >= 8 else { return }
    let (route, terms) = random.one(of: [
      ("PUT /rialto/v1/account", "account=\(account)&maxRefusedPayments=1000"),
      ("POST /rialto/v1/cancelAfter", "timeout=0"),
    ])
    let query = "\(terms)&recvWindow=60000&timestamp=\(Timing.wallMilliseconds())"
    var executed: [String] = []
    for server in servers.all.shuffled(using: &random).prefix(3) {
      do {
        let status = try await onThread { try SignedHTTP(server, key: key).ask(route, query: query).status }
        if status == 200 { executed.append(server.name) }
      } catch {
        recorder.note(error, during: "\(route) at \(server.name)")
      }
    }
    if executed.count > 1 { recorder.report(.doubled, "one signed \(route) was executed at each of \(executed)") }
  }

  private mutating func rotateKey(of account: AccountID) async throws {
    let (old, admin) = (venue.key(of: account), venue.key(of: SoakVenue.house))
    let new = try await insist(on: "adding a key") { node in
      try await node.ask(with: admin) { try await Self.addKey(for: account, $0) }
    }
    guard let new else { return }
    venue.handOut(new)
    try await insist(on: "removing a key") { node in
      let receipt = try await node.ask(with: admin) { try await $0.removeKey(old.key) }
      guard receipt.isStoredByMajority else { throw BenchError("only \(receipt.storedBy) have stored it") }
    }
    venue.noteRemoval(of: old)
  }

  static func addKey(for account: AccountID, _ client: RialtoClient) async throws -> AccountKey {
    let scopes: AccountKey.Scopes = account == SoakVenue.house ? .admin : [.read, .trade]
    let (key, receipt) = try await client.addKey(label: "a\(account)", account: account, scopes: scopes)
    guard receipt.isStoredByMajority else { throw BenchError("only \(receipt.storedBy) have stored it") }
    return key
  }

  /// A backup must restore, and hold every trade of which a customer knew before. So must the restored node's
  /// directory, and neither new cluster may reuse an id.
  private mutating func backUp() async throws {
    let file = servers.directory + "/backup.rialto"
    let lastTrade = venue.recorder.read(\.lastTrade)
    let source = try await insist(on: "a backup") { [servers] node in
      try await servers.run(["backup", file, "--force"], at: node)
      return node.name
    }
    guard let source else { return }
    let copies = try [2, 3].map {
      try SoakServer("r\($0 - 1)", number: servers.nodes.count + $0, isNode: true, isOld: false, in: servers.directory)
    }
    defer { for copy in copies { try? FileManager.default.removeItem(atPath: copy.dataPath) } }
    do {
      var earlier: StoredFill?
      for (origin, copy) in zip([file, copies[0].dataPath], copies) {
        let result = try await JSONTree(servers.run(["restore", origin, "--data", copy.dataPath, "--json"]))
        let fills = result?["source"]["fills"].unsigned ?? 0
        guard fills >= lastTrade else { throw BenchFailure("it has \(fills) of \(lastTrade) trades") }
        guard let new = try await trade(at: copy) else { return }
        let isReused = venue.recorder.read { (state) -> Bool in
          new.number <= state.lastTrade || state.history.orders.keys.contains { $0.id.origin == new.taker.origin }
        }
        if isReused || new.number <= earlier?.number ?? 0 || new.taker.origin == earlier?.taker.origin {
          venue.recorder.report(.doubled, "after a restore, trade \(new.number) or order \(new.taker) reuses an id")
        }
        earlier = new
      }
    } catch let failure as BenchFailure {
      let kept = "\(file).\(lastTrade)"
      rename(file, kept)
      venue.recorder.report(.lost, "the backup \(kept) of \(source): \(failure)")
    }
  }

  /// Runs a restored node for one trade.
  private func trade(at node: SoakServer) async throws -> StoredFill? {
    let options = ["--data", node.dataPath, "--listen", "\(node.address)", "--cluster-secret", servers.secretPath]
    try node.start(servers.program, ["node"] + options)
    defer { node.signal(SIGKILL) }
    let symbol = node.name.uppercased() + "-TEST"
    let fill = try await servers.insist(on: "a trade after a restore", at: [node]) { [servers] node -> StoredFill in
      try await servers.run(["instrument", "define", symbol, "--unfunded"], at: node)
      for (side, account) in [("sell", "101"), ("buy", "102")] {
        let terms = ["--price", "1", "--account", account, "--wait-final", "20s"]
        try await servers.run(["order", "place", side, "1", symbol] + terms, at: node)
      }
      return try await servers.askAsAdmin(node) { client -> StoredFill in
        let listing = try await client.listings().first { $0.instrument.symbol.description == symbol }
        guard let listing, let fill = try await client.tradeHistory(of: listing.dot).last else {
          throw BenchError("it has no trade")
        }
        return fill
      }
    }
    try await node.stop(SIGTERM)
    return fill
  }
}

extension TransferRecord {
  /// Whether a cluster with the soak's retention has had some seconds to forget it.
  var isLongExpired: Bool { stamp.milliseconds + (SoakVenue.retentionSeconds + 5) * 1_000 < Timing.wallMilliseconds() }
}
