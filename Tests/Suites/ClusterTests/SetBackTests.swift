import Foundation
import TestSupport
import Testing

/// Disks are replaced by older copies, and the cluster continues without some entries that were final.
@Suite(.takesTurns, .endsIfItHangs) struct SetBackTests {
  /// Three members and an account with 100 USD.
  private final class Venue {
    private let folder: TemporaryDirectory
    private(set) var nodes: [String: (process: RialtoProcess, address: String)] = [:]

    init() async throws {
      folder = try TemporaryDirectory()
      var words = ["genesis", "--out", path("genesis.json")]
      for name in ["n1", "n2", "n3"] {
        let key = try await rialto(["key", path(name)]).output.trimmingCharacters(in: .newlines)
        words += ["--member", "\(name)=\(key)"]
      }
      try #require(await rialto(words).code == 0)
      try await start("n1", "n2", "n3")
      try await retry("status --cluster", at: "n1")
      try await retry("funds deposit 101 USD --account 7 --id d0", at: "n1")
      try await retry("funds withdraw 1 USD --account 7 --id w0", at: "n1")
    }

    func path(_ name: String) -> String { folder.path + "/" + name }

    func start(_ names: String..., with more: [String] = []) async throws {
      for name in names {
        let words = ["--data", path(name), "--genesis", path("genesis.json"), "--name", name, "--json"]
        let process = try RialtoProcess(node: words + more + nodes.values.flatMap { ["--peer", $0.address] })
        nodes[name] = (process, try await process.address().description)
      }
    }

    func kill(_ names: String...) async throws {
      let processes = names.compactMap { nodes.removeValue(forKey: $0)?.process }
      for process in processes { process.signal(SIGKILL) }
      for process in processes { _ = try await process.outcome() }
    }

    /// A survivor names the set-back only if the others lack its last second. Otherwise it sees two logs of a node.
    private func leaveThisSecond() async throws { try await Task.sleep(for: .milliseconds(1_300)) }

    func copy(_ names: String...) async throws {
      for name in names {
        nodes[name]?.process.signal(SIGSTOP)
        try FileManager.default.copyItem(atPath: path(name), toPath: path(name + "-copy"))
        nodes[name]?.process.signal(SIGCONT)
      }
      try await leaveThisSecond()
    }

    func setBack(_ names: String...) async throws {
      try await leaveThisSecond()
      for name in names {
        try FileManager.default.removeItem(atPath: path(name))
        try FileManager.default.moveItem(atPath: path(name + "-copy"), toPath: path(name))
      }
    }

    func run(_ words: String, at name: String) async throws -> CommandOutcome {
      try await rialto(words.split(separator: " ").map(String.init) + ["--to", try #require(nodes[name]).address])
    }

    func retry(_ words: String, at name: String) async throws {
      try await eventually("\(words) at \(name)") { try await run(words, at: name).code == 0 }
    }

    func trade(at name: String) async throws {
      try await retry("funds deposit 1 EUR --account 9 --id \(UUID())", at: name)
    }

    func waitForLog(_ text: String, of name: String) async throws {
      try await eventually("\(name) logs: \(text)") { nodes[name]?.process.errors.contains(text) == true }
    }

    func expectLock(at name: String) async throws {
      try await eventually("\(name) is locked") {
        let status = try await run("status", at: name)
        return status.code == 1 && status.output.contains("final entries are lost")
      }
      let refused = try await run("funds withdraw 1 USD --account 7 --id refused", at: name)
      #expect(refused.code == 1 && refused.errors.contains("rialto funds reconcile"), "\(refused)")
    }
  }

  @Test func oneOldDiskLocksPayoutsUntilTheyAreReconciled() async throws {
    let venue = try await Venue()
    try await venue.copy("n2")
    try await venue.kill("n3")
    try await venue.retry("funds withdraw 90 USD --account 7 --id w1", at: "n1")
    try await venue.kill("n1", "n2")
    try await venue.setBack("n2")
    try await venue.start("n3", "n2")
    try await venue.trade(at: "n3")
    try await venue.start("n1")
    try await venue.expectLock(at: "n3")
    #expect(try await venue.run("export transfers", at: "n3").errors.contains("may have other cursors"))
    #expect(try await venue.run("funds reconcile", at: "n1").code != 0, "the survivor knows of no lock")
    try await venue.kill("n1", "n2", "n3")
    try await venue.start("n2", "n3")
    try await venue.start("eye", with: ["--observe"])
    try await venue.trade(at: "n2")
    for name in ["n2", "n3", "eye"] { try await venue.expectLock(at: name) }
    let repeated = try await venue.run("funds withdraw 1 USD --account 7 --id w0", at: "n2")
    #expect(repeated.code == 1, "\(repeated)")
    let deposit = try await venue.run("funds history --id d0", at: "n2")
    #expect(deposit.code == 0 && deposit.output.contains("deposit"), "\(deposit)")

    try await venue.retry("funds withdraw 90 USD --account 7 --id w1 --paid-out", at: "n2")
    try await venue.retry("funds reconcile", at: "n2")
    try await venue.start("n1")
    try await venue.waitForLog("n1 has final entries", of: "n2")
    let twice = try await venue.run("funds withdraw 90 USD --account 7 --id w2 --json", at: "n2")
    #expect(try twice.json()["reason"] as? String == "insufficientFunds", "\(twice)")
    try await venue.retry("funds withdraw 1 USD --account 7 --id refused", at: "n3")
    #expect(try await !venue.run("export transfers", at: "n2").output.contains("reconciled-"))
    #expect(try await venue.run("funds reconcile --json", at: "n2").json()["changed"] as? Bool == false)
  }

  @Test func anExportDoesNotResumeAfterALostRow() async throws {
    let venue = try await Venue()
    func lastCursor() async throws -> String {
      try #require(await venue.run("export transfers", at: "n1").output.jsonLines().last?["cursor"] as? String)
    }
    let kept = try await lastCursor()
    try await venue.copy("n2", "n3")
    try await venue.trade(at: "n1")
    let lost = try await lastCursor()
    try await venue.kill("n1", "n2", "n3")
    try await venue.setBack("n2", "n3")
    try await venue.start("n2", "n3")
    for id in ["new-1", "new-2"] { try await venue.retry("funds deposit 1 EUR --account 9 --id \(id)", at: "n2") }

    func expectRefusal(_ text: String) async throws {
      let resumed = try await venue.run("export transfers --after \(kept)", at: "n2")
      #expect(try resumed.code == 0 && resumed.output.jsonLines().map { $0["id"] as? String } == ["new-1", "new-2"])
      for refused in [
        try await venue.run("export transfers --after \(lost)", at: "n2"),
        try await venue.run("export transfers --follow --after \(lost)", at: "n2"),
        try await rialto("export", "transfers", "--after", lost, "--data", venue.path("n2")),
      ] {
        #expect(refused.code == 2 && refused.output.isEmpty && refused.errors.contains(text), "\(refused)")
      }
    }
    try await expectRefusal("If the cluster was set back")
    try await venue.start("n1")
    try await venue.expectLock(at: "n2")
    try await venue.retry("funds reconcile", at: "n2")
    try await expectRefusal("or set back to 20")
  }

  @Test(arguments: [("deposit", "n1"), ("transfer --to-account 8", "n2")].inDebugOnly(1))
  func aSurvivorRemembersATransferThatItHasJustTold(kind: String, author: String) async throws {
    let venue = try await Venue()
    try await venue.copy("n2", "n3")
    try await venue.retry("funds \(kind) 90 USD --account 7 --id last", at: author)
    try await eventually("n1 tells it") {
      try await venue.run("funds history --account 7", at: "n1").output.contains("last")
    }
    try await venue.kill("n1", "n2", "n3")
    try await venue.setBack("n2", "n3")
    try await venue.start("n2", "n3")
    try await venue.trade(at: "n2")
    try await venue.start("n1")
    try await venue.waitForLog("older cop", of: "n1")
    try await venue.expectLock(at: "n2")
  }

  @Test func neitherCrashesNorAnObserverLockAnything() async throws {
    let venue = try await Venue()
    try await venue.start("eye", with: ["--observe"])
    try await venue.trade(at: "n1")
    try await venue.kill("n1", "n2", "n3")
    try await venue.copy("n1", "n2", "n3")
    try await venue.start("n1", "n2", "n3")
    try await venue.retry("funds withdraw 9 USD --account 7 --id lost", at: "n1")
    try await eventually("the observer has it") {
      try await venue.run("export transfers", at: "eye").output.contains("lost")
    }
    try await venue.kill("n1", "n2", "n3", "eye")
    try await venue.setBack("n1", "n2", "n3")
    try await venue.start("n1", "n2", "n3")
    try await venue.trade(at: "n1")
    try await venue.start("eye", with: ["--observe"])
    try await venue.waitForLog("older cop", of: "eye")
    try await venue.retry("funds withdraw 9 USD --account 7 --id w1", at: "n1")
  }
}
