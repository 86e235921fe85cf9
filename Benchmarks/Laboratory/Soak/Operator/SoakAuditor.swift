import Measuring
import RialtoClient

/// Requests statements and lists of transfers during a soak. At the end, it requests from each server all the state on
/// which the servers must agree.
struct SoakAuditor: Sendable {
  private static let accounts = SoakVenue.customers + [SoakVenue.house]
  /// A statement begins before the oldest remembered transfer, and well after the oldest history.
  private static let statementSeconds = (SoakVenue.retentionSeconds + SoakServers.keepSeconds) / 2
  /// Small, so that pages begin and end among both remembered and forgotten transfers.
  private static let pageCount = 3

  let venue: SoakVenue

  func run(_ random: SeededGenerator) async throws {
    var random = random
    while !venue.isOver {
      try await venue.rest(.seconds(2))
      guard venue.servers.isUpgraded else { continue }
      let (account, nodes) = (random.one(of: Self.accounts), venue.servers.nodes.shuffled(using: &random))
      try await takeStatement(of: account, at: nodes)
      try await takeTransfers(of: account, at: nodes, isLast: false)
    }
  }

  /// No fault of a soak sets a disk back, so none may have locked withdrawals.
  func withdrawAtEachNode() async throws {
    try await withThrowingDiscardingTaskGroup { group in
      for node in venue.servers.nodes {
        let withdrawal = Transfer(
          .withdrawal, Amount(units: 1), Asset(SoakMarket.quote)!, account: SoakVenue.maker, id: .text(node.name))
        group.addTask {
          let outcome = try await ask(SoakVenue.house, "a withdrawal", at: [node]) { try await $0.transfer(withdrawal) }
          venue.record(withdrawal, outcome.map { $0.rejectCause == nil ? .done : .refused } ?? .unknown)
          guard let cause = outcome?.rejectCause else { return }
          venue.recorder.report(.service, "\(node.name) rejects a withdrawal: \(cause)")
        }
      }
    }
  }

  /// Cancels all orders, so that the export has them and no money is locked.
  /// - Parameter walls: the market maker's orders, which must have outlasted everything.
  func closeMarket(walls: [Dot]) async throws {
    for node in venue.servers.nodes {
      let open = try await ask(SoakVenue.maker, "open orders", at: [node]) { try await $0.openOrders(level: .final) }
      guard let open, open.count != walls.count else { continue }
      venue.recorder.report(.lost, "\(node.name) has \(open.map(\.dot)) of the market maker's orders \(walls)")
    }
    for account in SoakVenue.customers {
      try await ask(account, "the last cancel", at: venue.servers.nodes) { client in
        try await client.execute(EngineCommand.cancelAll(CancelAll(account: account)))
      }
    }
  }

  func takeBalances() async throws {
    for node in venue.servers.nodes {
      for account in Self.accounts {
        try await takeStatement(of: account, at: [node])
        try await takeTransfers(of: account, at: [node], isLast: true)
        guard let funds = try await ask(account, "balances", at: [node], { try await $0.funds() }) else { continue }
        let free = Self.sums(funds.balances.map { ($0.asset, $0.free) })
        venue.recorder.record { $0.balances.append(.init(account: account.value, source: node.name, free: free)) }
      }
      let audit = try await ask(SoakVenue.house, "the audit", at: [node]) { try await $0.auditFunds() }
      if audit?.isConserved == false { venue.recorder.report(.balance, "the audit fails at \(node.name)") }
    }
    for server in venue.servers.all {
      for account in SoakVenue.customers { try await takeBalancesOverHTTP(of: account, at: server) }
    }
  }

  /// Counts the transfers that the book has forgotten, and checks that it keeps no old ones.
  func checkRetention() async throws {
    guard venue.recorder.read(\.history.retentionMilliseconds) != nil else { return }
    let found = try await ask(SoakVenue.house, "the retention", at: venue.servers.nodes) {
      try await $0.transferRetention()
    }
    venue.recorder.count("forgotten", Int(found?.forgotten ?? 0))
    guard let oldest = found?.oldest, oldest.isLongExpired else { return }
    venue.recorder.report(.service, "transfer \(oldest.transfer.id) is remembered long after its retention")
  }

  func checkRemovedKeys() async throws {
    for server in venue.servers.all {
      for key in venue.removedKeys {
        let status = try await onThread { try SignedHTTP(server, key: key).ask("GET /api/v3/account").status }
        let connects = server.isNode ? try? await server.ask(with: key) { _ in true } : nil
        guard status == 200 || connects == true else { continue }
        venue.recorder.report(.access, "\(server.name) admits a removed key of account \(key.account)")
      }
    }
  }

  private func takeBalancesOverHTTP(of account: AccountID, at server: SoakServer) async throws {
    let free = try await venue.servers.insist(on: "balances over HTTP", at: [server]) { server in
      try await onThread {
        try SignedHTTP(server, key: venue.key(of: account)).value(of: "GET /api/v3/account")["balances"].items
          .reduce(into: SoakHistory.Sums()) { $0.add(try SoakMarket.units($1["free"].text), $1["asset"].literal) }
      }
    }
    guard let free else { return }
    venue.recorder.record {
      $0.balances.append(.init(account: account.value, source: "HTTP at \(server.name)", free: free))
    }
  }

  /// Lists all transfers of an account, and looks up the oldest one, which the book forgets first.
  private func takeTransfers(of account: AccountID, at nodes: [SoakServer], isLast: Bool) async throws {
    try await ask(account, "the transfers", at: nodes) { client in
      var page = try await client.transfers(count: Self.pageCount)
      var records = page.records
      while let next = page.next {
        page = try await client.transfers(before: next, count: max(Self.pageCount, records.count / 2))
        records += page.records
      }
      let items = records.reversed().map {
        SoakHistory.TransferList.Item(
          id: "\($0.transfer.id)", milliseconds: $0.stamp.milliseconds, isDone: $0.rejectCause == nil)
      }
      let source = client.welcome.nodeName
      venue.recorder.record {
        $0.transferLists.append(.init(account: account.value, source: source, items: items, isLast: isLast))
      }
      guard let oldest = records.last else { return }
      let found = try await client.transfer(id: oldest.transfer.id, owner: oldest.transfer.idOwner)
      // If the id was used again, the lookup finds its newest use.
      guard found?.transfer != oldest.transfer else { return }
      venue.recorder.report(found == nil ? .denied : .changed, "\(source) lists \(oldest), and does not find it by id")
    }
  }

  private func takeStatement(of account: AccountID, at nodes: [SoakServer]) async throws {
    try await ask(account, "a statement", at: nodes) { client in
      let reported = try await client.statement(
        sinceMilliseconds: Timing.wallMilliseconds() - Self.statementSeconds * 1_000)
      var statement = SoakHistory.Statement(
        account: account.value, source: client.welcome.nodeName,
        milliseconds: reported.sinceMilliseconds..<reported.untilMilliseconds,
        opening: Self.sums(reported.opening.map { ($0.asset, $0.amount) }),
        closing: Self.sums(reported.closing.map { ($0.asset, $0.amount) }), movements: [:])
      for try await movement in reported {
        let (cause, units) = (
          movement.trade?.description ?? movement.transferID?.description, Int128(movement.amount.units)
        )
        statement.movements[cause ?? "", default: [:]].add(movement.isCredit ? units : -units, "\(movement.asset)")
      }
      venue.recorder.record { $0.statements.append(statement) }
    }
  }

  @discardableResult private func ask<Value>(
    _ account: AccountID, _ what: String, at nodes: [SoakServer], _ work: (RialtoClient) async throws -> Value
  ) async throws -> Value? {
    try await venue.servers.insist(on: "\(what) of account \(account)", at: nodes) { node in
      try await node.ask(with: venue.key(of: account), work)
    }
  }

  private static func sums(_ amounts: [(Asset, Amount)]) -> SoakHistory.Sums {
    amounts.reduce(into: [:]) { $0.add(Int128($1.1.units), "\($1.0)") }
  }
}
