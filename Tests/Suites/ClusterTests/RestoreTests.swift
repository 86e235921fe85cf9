import Backups
import Foundation
import RialtoClient
import Server
import TestSupport
import Testing

@testable import Storage

/// `rialto restore`, and the cluster that it founds, as an operator sees them.
@Suite(.takesTurns, .endsIfItHangs) struct RestoreTests {
  private let folder: TemporaryDirectory

  init() throws { folder = try TemporaryDirectory() }

  private func path(_ name: String) -> String { folder.path + "/" + name }

  @discardableResult private func run(_ words: String, to address: String? = nil) async throws -> CommandOutcome {
    let arguments = words.split(separator: " ").map { $0.hasPrefix("@") ? path(String($0.dropFirst())) : String($0) }
    return try await rialto(arguments + (address.map { ["--to", $0] } ?? []))
  }

  @discardableResult private func succeed(_ words: String, to address: String? = nil) async throws -> CommandOutcome {
    let outcome = try await run(words, to: address)
    try #require(outcome.code == 0, "\(words): \(outcome)")
    return outcome
  }

  private func start(_ name: String, _ more: [String] = []) async throws -> (process: RialtoProcess, address: String) {
    let process = try RialtoProcess(node: ["--data", path(name), "--json", "--drop-after", "1m"] + more)
    return (process, try await process.address().description)
  }

  /// A joiner that installs a snapshot tells its clients to reconnect.
  private func status(_ address: String) async throws -> [String: Any] {
    let outcome = try await eventually("\(address) has reloaded") { () -> CommandOutcome? in
      let outcome = try await run("status --json", to: address)
      return outcome.errors.contains("reloading from disk; reconnect") ? nil : outcome
    }
    return (try outcome.json()["nodes"] as? [[String: Any]])?.first ?? [:]
  }

  private func waitUntilReady(_ address: String) async throws {
    try await eventually("\(address) takes orders") { try await status(address)["ready"] as? Bool == true }
  }

  /// Three nodes with money, a fill and an open order.
  private func startCluster() async throws -> [(process: RialtoProcess, address: String)] {
    var members = ""
    for name in ["n1", "n2", "n3"] {
      members += " --member \(name)=" + (try await succeed("key @\(name)").output.trimmingCharacters(in: .newlines))
    }
    try await succeed("genesis --out @genesis.json" + members)
    var nodes = [try await start("n1", ["--genesis", path("genesis.json")])]
    for name in ["n2", "n3"] {
      nodes.append(try await start(name, ["--genesis", path("genesis.json"), "--peer", nodes[0].address]))
    }
    for node in nodes { try await waitUntilReady(node.address) }
    for words in [
      "instrument define BTC-USD --funded", "funds deposit 1000 USD --account 7 --id d1",
      "funds deposit 5 BTC --account 8 --id d2", "order place sell 2 --price 100 --account 8 --wait-final 60s",
      "order place buy 1 --price 100 --account 7 --wait-final 60s",
    ] { try await succeed(words, to: nodes[0].address) }
    return nodes
  }

  private func state(_ address: String) async throws -> [String] {
    var state = [try #require(await status(address)["book_hash"] as? String)]
    for words in ["funds show --account 7", "funds show --account 8", "trades"] {
      state.append(try await succeed(words, to: address).output)
    }
    return state
  }

  @Test func aSurvivorFoundsANewClusterThatOldNodesCannotEnter() async throws {
    let old = try await startCluster()
    let before = try await state(old[0].address)
    for node in old.dropFirst() { node.process.signal(SIGKILL) }
    var empty: [RialtoProcess] = []
    for name in ["n2", "n3"] {
      let more = ["--genesis", path("genesis.json"), "--key", path(name + "/key"), "--peer", old[0].address]
      empty.append(try await start(name + "-empty", more).process)
    }
    try await eventually("the status names the restore") {
      try await run("status", to: old[0].address).output.contains("a majority of the disks is gone (n2, n3)")
    }
    for process in empty + [old[0].process] {
      process.signal(SIGKILL)
      _ = try await process.outcome()
    }

    let restored = try await succeed("restore @n1 --data @new --name n1 --json").json()
    let origin = try #require(restored["first_origin"] as? Int)
    #expect((1_003...5_010).contains(origin))
    let new = try await start("new")
    try await waitUntilReady(new.address)
    #expect(try await state(new.address) == before)

    let joiner = try await start(
      "joiner", ["--genesis", path("new/genesis.json"), "--peer", new.address, "--name", "n2"])
    try await waitUntilReady(joiner.address)
    #expect(try await state(joiner.address) == before)
    let early = try await run("order place buy 1 --price 100 --account 7", to: joiner.address)
    #expect(early.code == 1 && (early.output + early.errors).contains("rialto funds reconcile"), "\(early)")
    try await succeed("funds reconcile", to: joiner.address)
    let placed = try await succeed("order place buy 1 --price 100 --account 7 --wait-final 60s", to: joiner.address)
    #expect(placed.output.contains("\(origin + 1)-"), "\(placed)")
    try await succeed("status --cluster", to: new.address)

    let returned = try await start("n3", ["--genesis", path("genesis.json"), "--peer", new.address])
    try await eventually("the old node says why it is refused") {
      try await run("status", to: returned.address).output.contains("was replaced by a restore")
    }
    #expect(returned.process.errors.contains("was replaced by a restore"))
    let disguised = try await run("node --insecure --data @n2 --genesis @new/genesis.json --peer \(new.address)")
    #expect(disguised.code == 2 && disguised.errors.contains("different clusters"), "\(disguised)")
    #expect(try await status(new.address)["members"] as? [String] == ["n1", "n2"])
    let compared = try await run("diff @new @n2")
    #expect(compared.code == 2 && compared.errors.contains("because of a restore"), "\(compared)")
    for name in ["new", "joiner"] { try await succeed("verify @\(name)") }
  }

  @Test func aSurvivorSaysThatTheOthersWereSetBackAndKeepsItsHistory() async throws {
    let (old, others) = (try await startCluster(), ["n2", "n3"])
    // Both at once. If one copy had more of the other's log than that one, they could not continue without n1.
    for node in old.dropFirst() { try await node.process.pause() }
    for name in others { try FileManager.default.copyItem(atPath: path(name), toPath: path(name + "-copy")) }
    for node in old.dropFirst() { node.process.signal(SIGCONT) }
    for id in ["later", "latest"] {
      try await succeed("funds deposit 500 USD --account 7 --id \(id)", to: old[0].address)
    }
    // After a restart, a node knows as final what precedes the last entry of its history tables.
    try await eventually("the survivor's tables have both") {
      try await run("export transfers --data @n1").output.contains("latest")
    }
    let before = try await state(old[0].address)
    for node in old { node.process.signal(SIGKILL) }
    for node in old { _ = try await node.process.outcome() }
    let genesis = ["--genesis", path("genesis.json")]
    let second = try await start("n2-copy", genesis)
    let third = try await start("n3-copy", genesis + ["--peer", second.address])
    try await eventually("the copies trade") {
      try await run("funds deposit 1 USD --account 7 --id other", to: second.address).code == 0
    }
    // A copy shows the set-back only once it has finalised something. Until then it looks like a member that lags, and
    // the survivor accepts entries from it.
    try await eventually("that is final at both copies") {
      try await run("funds history --id other --account 7", to: third.address).code == 0
    }
    for copy in [second, third] { try await waitUntilReady(copy.address) }

    let survivor = try await start("n1", genesis + ["--peer", second.address, "--peer", third.address])
    let advice = "set back to older copies: stop all nodes, and restore from this node's directory: `rialto restore "
    try await eventually("the survivor logs the advice") { survivor.process.errors.contains(advice) }
    #expect(try await run("status --cluster", to: survivor.address).output.contains("from the directory of n1"))
    #expect(try await run("order place buy 1 --price 1 --account 7", to: survivor.address).errors.contains(advice))
    try await eventually("a copy names the survivor") { second.process.errors.contains("on the directory of n1") }
    for node in [second, third, survivor] { node.process.signal(SIGKILL) }
    _ = try await survivor.process.outcome()
    try await succeed("restore @n1 --data @new")
    let new = try await start("new")
    try await waitUntilReady(new.address)
    let (after, log) = (try await state(new.address), try await run("log @new").output)
    #expect(after == before, "the survivor said:\n\(survivor.process.errors)\nthe restored log:\n\(log)")
  }

  @Test func withdrawalsAfterABackupWaitUntilTheyAreReconciled() async throws {
    let old = try await startCluster()
    let observer = try await start("eye", ["--genesis", path("genesis.json"), "--peer", old[0].address, "--observe"])
    try await succeed("funds withdraw 1 USD --account 7 --id w1", to: old[0].address)
    try await succeed("order place buy 9 --price 90 --account 7 --wait-final 60s", to: old[0].address)
    try await succeed("backup @backup", to: old[1].address)
    let before = try await state(old[0].address)
    try await succeed("order cancel-all --account 7 --wait-final 60s", to: old[0].address)
    try await succeed("funds withdraw 800 USD --account 7 --id w2", to: old[0].address)
    try await eventually("the observer has the later withdrawal") {
      try await run("export transfers", to: observer.address).output.contains("w2")
    }
    observer.process.signal(SIGTERM)
    _ = try await observer.process.outcome()
    for node in old { node.process.signal(SIGKILL) }

    try await succeed("restore @backup --data @new --name n1")
    let new = try await start("new")
    try await waitUntilReady(new.address)
    #expect(try await state(new.address) == before)
    let stale = try await run("node --insecure --data @eye --observe --genesis @new/genesis.json --peer \(new.address)")
    #expect(stale.code == 2 && stale.errors.contains("different clusters"), "\(stale)")
    try Data().write(to: URL(fileURLWithPath: path("eye/secure")))
    let keyless = try await succeed("restore @eye --data @keyless --genesis @genesis.json")
    #expect(keyless.output.contains("an observer has no account keys"), "\(keyless)")
    let held = try await run("funds withdraw 800 USD --account 7 --id w3", to: new.address)
    #expect(held.code == 1 && held.errors.contains("rialto funds reconcile"), "\(held)")
    try await succeed("funds withdraw 1 USD --account 7 --id w1", to: new.address)
    let locked = try await run("funds withdraw 800 USD --account 7 --id w2 --paid-out", to: new.address)
    #expect(locked.code == 1 && locked.errors.contains("810 locked"), "the cancelled order is open again: \(locked)")
    try await succeed("order cancel-all --account 7 --wait-final 60s", to: new.address)
    try await succeed("account set --account 7 --frozen yes", to: new.address)
    let frozen = try await run("funds withdraw 800 USD --account 7 --id w2 --paid-out", to: new.address)
    #expect(frozen.code == 1 && frozen.errors.contains("unfreeze it"), "\(frozen)")
    #expect(frozen.errors.contains("first remove its keys"), "\(frozen)")
    try await succeed("account set --account 7 --frozen no", to: new.address)
    try await succeed("funds withdraw 800 USD --account 7 --id w2 --paid-out", to: new.address)
    #expect(try await run("funds withdraw 9 USD --account 7 --id w4", to: new.address).code == 1)
    try await succeed("funds reconcile", to: new.address)
    let twice = try await run("funds withdraw 800 USD --account 7 --id w3 --json", to: new.address)
    #expect(try twice.json()["reason"] as? String == "insufficientFunds", "\(twice)")
    try await succeed("funds withdraw 9 USD --account 7 --id w4", to: new.address)
  }

  @Test func aCopyWithAHoleInItsOldLogFoundsAClusterThatOthersJoin() async throws {
    let key = try await succeed("key @old").output.trimmingCharacters(in: .newlines)
    try await succeed("genesis --out @old/genesis.json --member old=" + key)
    let old = try await start("old", ["--snapshot", "1s"])
    try await waitUntilReady(old.address)
    try await succeed("instrument define BTC-USD", to: old.address)
    let file = try SQLiteConnection(path("old/" + Store.fileName))
    try await eventually("two snapshots follow the first orders") {
      try await succeed("order place sell 1 --price 100 --wait-final 60s", to: old.address)
      return try file.integer("SELECT count(*) FROM snapshot_bases WHERE sequence > 5") ?? 0 >= 2
    }
    old.process.signal(SIGTERM)
    _ = try await old.process.outcome()
    try file.run(
      "DELETE FROM log WHERE first_sequence = (SELECT min(first_sequence) FROM log WHERE first_sequence > 1)")
    file.close()

    #expect(try await run("restore @old --data @new").code == 1)
    let restored = try await succeed("restore @old --data @new --name n1 --unverified")
    #expect(restored.errors.contains("is damaged") && restored.errors.contains("is left out"), "\(restored)")
    let new = try await start("new", ["--snapshot", "1s"])
    try await waitUntilReady(new.address)
    let joiner = try await start(
      "joiner", ["--genesis", path("new/genesis.json"), "--peer", new.address, "--name", "n2", "--snapshot", "1s"])
    try await waitUntilReady(joiner.address)
    try await succeed("backup @backup", to: new.address)
    try await succeed("verify @backup")
  }

  @Test(arguments: ["46244c0", "0d73651", "0d73651-journal"])
  func aReleasedDirectoryIsRestoredWhole(release: String) async throws {
    let recorded = try await unpack(release)
    let source = try #require(await succeed("restore @n1 --data @new --json").json()["source"] as? [String: Any])
    let new = try await start("new")
    try await waitUntilReady(new.address)
    try await eventually("every fill is final") {
      try await status(new.address)["fills"] as? Int ?? 0 >= recorded["fills"] as? Int ?? .max
    }
    #expect(
      try await succeed("verify @new --json").json()["entries"] as? Int ?? 0 >= recorded["entries"] as? Int ?? .max)
    #expect(source["fills"] as? Int ?? 0 > 0)
  }

  @Test func aDirectoryThatHasLostItsDatabaseFoundsNoEmptyCluster() async throws {
    let key = try await succeed("key @n1").output.trimmingCharacters(in: .newlines)
    try await succeed("genesis --out @n1/genesis.json --member n1=\(key)")
    var (node, address) = try await start("n1")
    try await waitUntilReady(address)
    try await succeed("funds deposit 1000 USD --account 7 --id d1", to: address)
    node.signal(SIGTERM)
    _ = try await node.outcome()
    for file in try FileManager.default.contentsOfDirectory(atPath: path("n1")) where file.hasPrefix("node.sqlite") {
      try FileManager.default.removeItem(atPath: path("n1/" + file))
    }
    (node, address) = try await start("n1")
    node.signal(SIGTERM)
    _ = try await node.outcome()
    let refused = try await run("restore @n1 --data @new")
    #expect(refused.code == 2 && refused.errors.contains("holds no entry"), "\(refused)")
  }

  @Test func aRestoreRefusesTheMemberListOfAnEarlierOrLaterCluster() async throws {
    _ = try await unpack("0d73651")
    try await succeed("restore @n1 --data @new")
    for words in ["@new --genesis @n1/genesis.json", "@n1 --genesis @new/genesis.json"] {
      let refused = try await run("restore --data @next " + words)
      #expect(refused.code == 2 && refused.errors.contains("different restores"), "\(refused)")
    }
    try await succeed("restore @new --data @next")
  }

  @Test func aBackupReplacesOnlyOlderOnesOfItsClusterAndOfThoseBefore() async throws {
    _ = try await unpack("0d73651")
    try await succeed("backup @backup --data @n1")
    let key = try await succeed("key @other").output.trimmingCharacters(in: .newlines)
    try await succeed("genesis --out @other/genesis.json --member other=" + key)
    let other = try await start("other")
    try await waitUntilReady(other.address)
    let foreign = try await run("backup @backup --force", to: other.address)
    #expect(foreign.code == 2 && foreign.errors.contains("another cluster"), "\(foreign)")

    try await succeed("restore @backup --data @new")
    try await succeed("backup @backup --force --data @new")
    let replaced = try await run("backup @backup --force --data @n1")
    #expect(replaced.code == 2 && replaced.errors.contains("another cluster"), "\(replaced)")

    var summary = try Backup.unpack(path("backup"), into: path("unpacked"))
    summary.entries -= 1
    #expect(throws: BackupError.self) { try Backup.expectReplaceable(path("backup"), by: summary) }
  }

  @Test func anInterruptedRestoreLeavesNoClusterAndOverwritesNone() async throws {
    _ = try await unpack("0d73651")
    try await succeed("backup @backup --data @n1")
    // Its input stalls in the middle, so the kill meets it at work.
    let (input, bytes) = (Pipe(), try Data(contentsOf: URL(fileURLWithPath: path("backup"))))
    let stalled = try RialtoProcess(["restore", "-", "--data", path("new")], input: input)
    try input.fileHandleForWriting.write(contentsOf: bytes.prefix(min(bytes.count / 2, 60_000)))
    try await eventually("it has begun") { FileManager.default.fileExists(atPath: path("new/restoring")) }
    stalled.signal(SIGKILL)
    _ = try await stalled.outcome()
    let refused = try await run("node --data @new --genesis @n1/genesis.json")
    #expect(refused.code == 2 && refused.errors.contains("has not finished"), "\(refused)")

    try await succeed("restore @backup --data @new")
    let key = try Data(contentsOf: URL(fileURLWithPath: path("new/key")))
    #expect(try await run("restore @backup --data @new").code == 2)
    #expect(try await run("restore @n1 --data @n1").code == 2)
    #expect(try Data(contentsOf: URL(fileURLWithPath: path("new/key"))) == key)
  }

  @Test func theLockShowsWhereverABotOrAScriptAsks() async throws {
    let old = try await startCluster()
    try await succeed("backup @backup", to: old[0].address)
    for node in old { node.process.signal(SIGKILL) }
    try await succeed("restore @backup --data @new")
    let new = try await start("new", ["--demo", "--http", "127.0.0.1:0"])
    try await waitUntilReady(new.address)
    let http = try #require(try new.process.output.jsonLines().first?["http"] as? String)
    let bot = HTTPTrader(address: try #require(Address(http)))
    let terms = "symbol=BTC-USD&side=BUY&type=LIMIT&timeInForce=GTC&quantity=1&price=100"
    for isLocked in [true, false] {
      let account = try await eventually("the gateway answers") { () -> HTTPTrader.Reply? in
        let reply = try await bot.ask("GET", "account", as: 7)
        return reply.status == 200 ? reply : nil
      }
      #expect(account.description.contains(#""canTrade":\#(!isLocked)"#), "\(account)")
      let test = try await bot.ask("POST", "order/test", terms, as: 7)
      #expect(test["code"] == (isLocked ? "-2010" : ""), "\(test)")
      let status = try await run("status --cluster --json", to: new.address)
      let verdict = try status.json()["verdict"] as? [String: Any]
      #expect(status.code == (isLocked ? 1 : 0) && verdict?["kind"] as? String == (isLocked ? "locked" : "good"))
      if isLocked { try await succeed("funds reconcile", to: new.address) }
    }
  }

  @Test func twoRestoresOfOneCopyDrawTheirOrigins() async throws {
    _ = try await unpack("0d73651")
    var origins: Set<Int?> = []
    for name in ["a", "b", "c"] where origins.count < 2 {
      origins.insert(try await succeed("restore @n1 --data @\(name) --json").json()["first_origin"] as? Int)
    }
    #expect(origins.count == 2)
  }

  @Test func aRestoreWarnsThatRemovedKeysAreValidAgain() async throws {
    _ = try await unpack("0d73651")
    #expect(try await !succeed("restore @n1 --data @open").output.contains("valid again"))
    try Data().write(to: URL(fileURLWithPath: path("n1/secure")))
    _ = try KeyLog([.test("customer")], replacing: path("n1/accounts"))
    #expect(try await succeed("restore @n1 --data @secure").output.contains("valid again"))
  }

  @Test func aNodeThatWasCopiedOverAFailedRestoreStays() async throws {
    _ = try await unpack("0d73651-journal")
    try await succeed("backup @backup --data @n1")
    try FileManager.default.createDirectory(atPath: path("n1/restoring"), withIntermediateDirectories: false)
    let key = try Data(contentsOf: URL(fileURLWithPath: path("n1/key")))
    let refused = try await run("restore @backup --data @n1")
    #expect(refused.code == 2 && refused.errors.contains("belongs to a node"), "\(refused)")
    #expect(try Data(contentsOf: URL(fileURLWithPath: path("n1/key"))) == key)
  }

  /// Puts a released version's directory at `n1`.
  /// - Returns: what its `verify` has said.
  private func unpack(_ release: String) async throws -> [String: Any] {
    let recorded = Repository.fixture("Released/" + release).path
    let unpacked = try await shell("tar -xzf \"$1/n1.tar.gz\" -C \"$2\"", [recorded, folder.path])
    try #require(unpacked.code == 0, "\(unpacked)")
    return try String(contentsOfFile: recorded + "/verify.json", encoding: .utf8).jsonLines()[0]
  }
}
