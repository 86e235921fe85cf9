import Foundation
import RialtoClient
import Server
import TestSupport
import Testing

/// What a restored cluster must not take over from the lost one, and what an observer saves. All nodes are secure.
@Suite(.takesTurns, .endsIfItHangs) struct DisasterRecoveryTests {
  private struct Node {
    let process: RialtoProcess
    let address: Address

    func kill() async throws {
      process.signal(SIGKILL)
      _ = try await process.outcome()
    }
  }

  private let folder: TemporaryDirectory
  private let secret: Credential

  init() throws {
    folder = try TemporaryDirectory()
    let text = String(repeating: "a", count: 32)
    try SecretFile.replace(folder.path + "/secret", text + "\n")
    secret = try ClusterSecret(text: text, source: "the test").credential
  }

  private func arguments(_ words: String) -> [String] {
    words.split(separator: " ").map { $0.hasPrefix("@") ? folder.path + "/" + String($0.dropFirst()) : String($0) }
  }

  @discardableResult private func succeed(_ words: String, at node: Node? = nil) async throws -> CommandOutcome {
    let target = node.map { " --to \($0.address) --cluster-secret @secret" } ?? ""
    let outcome = try await rialto(arguments(words + target))
    try #require(outcome.code == 0, "\(words): \(outcome)")
    return outcome
  }

  private func connect(_ node: Node, as account: UInt64 = 1, key: AccountKey? = nil) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: node.address, account: AccountID(account), timeoutMilliseconds: Patience.milliseconds,
      credential: key.map { Credential($0) } ?? secret)
  }

  private func start(_ name: String, _ more: String = "") async throws -> Node {
    let words = "--data @\(name) --name \(name) --listen 127.0.0.1:0 --cluster-secret @secret --drop-after 1m --json "
    let process = try RialtoProcess(node: arguments(words + more))
    let node = Node(process: process, address: try await process.address())
    if more.contains("--observe") { return node }
    try await eventually("\(name) takes orders and has the keys") { () -> Bool in
      guard let client = try? await connect(node), (try? await client.keys()) != nil else { return false }
      return (try? await client.status().ready) == true
    }
    return node
  }

  /// - Returns: the trade, as the tape shows it.
  @discardableResult private func trade(in instrument: Dot, at node: Node) async throws -> StoredFill {
    let (seller, buyer) = (try await connect(node, as: 2), try await connect(node))
    var tape = try await buyer.tape().makeAsyncIterator()
    let before = try #require(try await tape.next()).through
    try await seller.settled(.limit(instrument, .sell, 100, 1, account: 2))
    try await buyer.settled(.limit(instrument, .buy, 100, 1))
    let update = try #require(try await tape.next())
    let fill = try #require(update.trades.first)
    #expect(fill.number == before + 1 && update.through == fill.number)
    return fill
  }

  private func restore(_ source: String, as name: String) async throws -> Node {
    try await succeed("restore @\(source) --data @\(name) --name \(name)")
    return try await start(name)
  }

  private func refusal(of key: AccountKey, at node: Node) async -> String? {
    do { _ = try await connect(node, key: key) } catch { return "\(error)" }
    return nil
  }

  @Test func noTradeIDIsUsedTwice() async throws {
    let old = try await start("old", "--expect 1")
    let instrument = try await connect(old).openMarket()
    let kept = try await trade(in: instrument, at: old)
    try await succeed("backup @backup", at: old)
    var seen = [kept, try await trade(in: instrument, at: old)]
    try await old.kill()

    // The same backup twice, and then the directory of a restored cluster.
    var history = [kept.number]
    for (source, name) in [("backup", "second"), ("backup", "third"), ("third", "fourth")] {
      let founder = try await restore(source, as: name)
      try await succeed("funds reconcile", at: founder)
      let new = try await trade(in: instrument, at: founder)
      let last = try #require(seen.last).number
      #expect(new.number > last && new.number < 1 << 53)
      // Two restores of one copy draw their origins from the same range.
      #expect(new.taker.origin > seen[source == "backup" ? 1 : seen.count - 1].taker.origin)
      seen.append(new)
      history = (source == "backup" ? [kept.number] : history) + [new.number]

      let joiner = try await start(name + "-joiner", "--peer \(founder.address)")
      for node in [founder, joiner] {
        let client = try await connect(node)
        #expect(try await client.tradeHistory(of: instrument).map(\.number) == history)
        #expect(
          try await client.finalTrades(of: instrument, HistoryWindow(first: last + 1)).map(\.number) == [new.number])
        #expect(try await client.tradeHistory(of: instrument, HistoryWindow(first: new.number + 1)).isEmpty)
        let candles = try await client.candles(of: instrument, .day, before: .max >> 16)
        #expect(candles.through == new.number && candles.candles.last?.last == new.number)
      }
      let rows = try await succeed("export fills", at: joiner).output.jsonLines()
      #expect(rows.map { $0["number"] as? Int } == Array(1...history.count))
      try await joiner.kill()
      founder.process.signal(SIGTERM)
      _ = try await founder.process.outcome()
    }
  }

  @Test func killedNodesShowNoTradeUnderAnotherID() async throws {
    let first = try await start("n1", "--expect 1")
    let members = [first, try await start("n2", "--peer \(first.address)")]
    let observer = try await start("far", "--observe --peer \(first.address)")
    // The flows must not run out of money, however long the observer takes.
    let instrument = try await connect(first).openMarket(dollars: 1_000_000_000)
    try await connect(first).done(.transfer(Transfer(.deposit, 10_000_000, btc, of: 2, id: "more")))
    var tape = try await connect(first).tape().makeAsyncIterator()
    _ = try await tape.next()
    let (buyer, seller) = (try await connect(first), try await connect(members[1], as: 2))
    let flows = [
      Task { while true { try await buyer.settled(.limit(instrument, .buy, 100, 1)) } },
      Task { while true { try await seller.settled(.limit(instrument, .sell, 100, 1, account: 2)) } },
    ]
    defer { for flow in flows { flow.cancel() } }
    try await eventually("the observer has stored a trade") {
      try await rialto(arguments("export fills --data @far")).output.contains("{")
    }
    // The members continue, so customers see as final what the observer holds as tentative.
    try await observer.kill()
    var seen: [StoredFill] = []
    let killed = Stamp(milliseconds: UInt64(Date().timeIntervalSince1970 * 1_000) + 500)
    while seen.last?.stamp ?? .zero < killed { seen += try #require(try await tape.next()).trades }
    for node in members { node.process.signal(SIGKILL) }
    for node in members { _ = try await node.process.outcome() }

    for source in ["far", "n2"] {
      let result = try await succeed("restore @\(source) --data @new-\(source) --name new --json").json()
      let proven = try #require(result["first_fill"] as? Int) - 1
      let count = try #require(result["renumbered_fills"] as? Int) + proven
      let new = try await start("new-" + source)
      let client = try await connect(new)
      let trades = try await eventually("the copy's trades are final") { () -> [StoredFill]? in
        var trades: [StoredFill] = []
        while case let window = HistoryWindow(first: (trades.last?.number ?? 0) + 1),
          case let page = try await client.tradeHistory(of: instrument, window), !page.isEmpty
        { trades += page }
        return trades.count >= count ? trades : nil
      }
      let common = min(proven, seen.count)
      #expect(proven > 0 && trades.count == count && trades.prefix(common) == seen.prefix(common))
      // In a cluster of two, each member holds all that was confirmed.
      #expect(source == "far" ? count == proven : trades.map(\.taker).starts(with: seen.map(\.taker)))
      try await new.kill()
    }
  }

  @Test func theOnlyMemberKeepsTheIDsOfItsLastTrades() async throws {
    let old = try await start("old", "--expect 1")
    let instrument = try await connect(old).openMarket()
    let trades = [try await trade(in: instrument, at: old), try await trade(in: instrument, at: old)]
    try await old.kill()
    let new = try await restore("old", as: "new")
    let client = try await connect(new)
    try await eventually("both are final") { try await client.tradeHistory(of: instrument).count == trades.count }
    #expect(try await client.tradeHistory(of: instrument) == trades)
    try await new.kill()
  }

  @Test func anAdminKeyWaitsForItsOwnConfirmation() async throws {
    let old = try await start("old", "--expect 1")
    var keys: [AccountKey] = []
    for (label, scopes) in [("trusted", AccountKey.Scopes.admin), ("leaked", .admin), ("customer", .read)] {
      keys.append(try await connect(old).addKey(label: label, account: AccountID(1), scopes: scopes).key)
    }
    let (trusted, leaked, customer) = (keys[0], keys[1], keys[2])
    try await succeed("backup @backup", at: old)
    try await old.kill()

    let founder = try await restore("backup", as: "new")
    let joiner = try await start("joiner", "--peer \(founder.address)")
    try await succeed("funds reconcile", at: founder)
    for node in [founder, joiner] {
      #expect(await refusal(of: customer, at: node) == nil)
      for key in [trusted, leaked] { #expect(await refusal(of: key, at: node)?.contains("account confirm") == true) }
      let forGateways = try await connect(node).keyChanges(after: 0, waits: false)
      #expect(forGateways.records.map(\.subject) == [.key(customer.key)])
    }
    try await succeed("account confirm trusted --data @new")
    try await eventually("the joiner admits it") { await refusal(of: trusted, at: joiner) == nil }
    let admin = try await connect(joiner, key: trusted)
    #expect(try await refusalCode { _ = try await admin.changeKeys(.confirm(key: leaked.key)) } == .wrongAccount)
    #expect(try await admin.keys().filter { !$0.isConfirmed }.map(\.label) == ["leaked"])
    try await succeed("account remove leaked", at: founder)

    for node in [founder, joiner] { try await node.kill() }
    let again = try await restore("new", as: "again")
    #expect(await refusal(of: trusted, at: again)?.contains("account confirm") == true)
    #expect(try await connect(again).keys().map(\.label) == ["customer", "trusted"])
  }

  @Test func anObserverSavesTheTradesAndKeysOfALostCluster() async throws {
    let first = try await start("n1", "--expect 1")
    let members = [first, try await start("n2", "--peer \(first.address)")]
    let observer = try await start("far", "--observe --peer \(first.address)")
    let admin = try await connect(first)
    let instrument = try await admin.openMarket()
    let removed = try await admin.addKey(label: "removed", account: AccountID(1), scopes: .read).key
    _ = try await admin.removeKey(removed.key)
    let customer = try await admin.addKey(label: "customer", account: AccountID(1), scopes: .read).key
    let trades = [try await trade(in: instrument, at: first), try await trade(in: instrument, at: members[1])]
    let flow = Task { while true { try await admin.settled(.limit(instrument, .buy, 1, 1)) } }
    defer { flow.cancel() }
    try await eventually("the observer has stored them") { () -> Bool in
      let records = (try? SecretFile.read(folder.path + "/far/accounts")).flatMap { KeyLog.decode(Array($0)) } ?? []
      let rows = try await rialto(arguments("export fills --data @far")).output.jsonLines()
      return records.contains { $0.subject == .key(customer.key) } && rows.count == trades.count
    }
    #expect(await refusal(of: customer, at: observer) != nil)
    for node in members + [observer] { try await node.kill() }

    let new = try await restore("far", as: "new")
    #expect(try await connect(new, key: customer).tradeHistory(of: instrument) == trades)
    #expect(await refusal(of: removed, at: new) != nil)
  }
}
