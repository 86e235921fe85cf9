import Foundation
import TestSupport
import Testing

/// `rialto node` in terminals: joining by address, and starting without warnings.
@Suite(.takesTurns, .endsIfItHangs) struct NodesByHandTests {
  private let terminals: Terminals

  init() throws { terminals = try Terminals() }

  /// A busy machine must not drop a writer.
  private func node(_ options: String) throws -> RialtoProcess {
    try terminals.start("env RIALTO_DROP_AFTER=1m rialto node " + options)
  }

  private func found(
    _ name: String, _ options: String = "--insecure"
  ) async throws -> (node: RialtoProcess, address: String) {
    try await terminals.run("rialto genesis --member \(name)=$(rialto key \(name)) --out \(name)/genesis.json")
    let node = try node("--data \(name) \(options)")
    return (node, try await node.listening())
  }

  /// Only the guide's ports are replaced, by ones that the system picks.
  @Test func theGuidesLinesStartAClusterThatTrades() async throws {
    let guide = ManualPage(path: "docs/guide.md", text: try Repository.text(of: "docs/guide.md"))
    let lines = try #require(guide.blocks(under: "Start nodes by hand").first)
    let addresses = try ReservedPort.forServers(3)
    var nodes: [RialtoProcess] = []
    for line in lines.joined(separator: "\n").replacing("\\\n", with: "").split(separator: "\n") {
      guard line.hasPrefix("rialto node ") else {
        try await terminals.run("sh -c '\(line)'")
        continue
      }
      let words = line.split(separator: " ").dropFirst(2).map { word in
        word.hasPrefix("127.0.0.1:2700") ? "\(addresses[(word.last?.wholeNumberValue ?? 1) - 1])" : String(word)
      }
      nodes.append(try node(words.joined(separator: " ")))
    }
    try #require(nodes.count == 3)
    try await nodes[2].trades()
    try await eventually("all three write") {
      try await terminals.start("env RIALTO_DATA=n1 rialto status --cluster").outcome().printed
        .contains("members: n1, n2, n3; all write")
    }
    try await terminals.run("env RIALTO_DATA=n3 rialto leave")
    #expect(try await nodes[2].exitCode() == 0)
    for node in nodes {
      #expect(!node.printed.contains("warning") && !node.printed.contains("error"), "\(node.printed)")
    }
  }

  @Test func foundersThatStartOneAfterTheOtherPrintNoWarning() async throws {
    let members = ["n1", "n2", "n3"].map { "--member \($0)=$(rialto key \($0))" }.joined(separator: " ")
    try await terminals.run("rialto genesis \(members) --out genesis.json")
    let first = try node("--data n1 --genesis genesis.json --flow random --every 100ms")
    try await first.prints("no quorum yet: waiting for one of n")
    let rest = "--genesis genesis.json --peer \(try await first.listening())"
    let second = try node("--data n2 \(rest)")
    // Nothing becomes final before the two have dropped n3.
    try await first.trades()
    let third = try node("--data n3 \(rest) --flow random --every 100ms")
    try await third.prints("fill")
    for node in [first, second, third] { #expect(!node.printed.contains("warning"), "\(node.printed)") }

    // A member that has run is missed.
    third.signal(SIGKILL)
    try await first.prints("warning")
  }

  @Test func anObserversAddressIsEnoughAndTheListIsKept() async throws {
    let (first, address) = try await found("n1")
    let observer = try node("--insecure --data watcher --observe --peer \(address)")
    let joiner = try node("--insecure --data n2 --flow random --every 100ms --peer \(try await observer.listening())")
    try await joiner.trades()
    try await terminals.run("cmp n1/genesis.json n2/genesis.json")
    #expect(first.isRunning && observer.isRunning)
  }

  @Test func anEmptyNodeWaitsForItsPeerAndNeverFounds() async throws {
    let (first, address) = try await found("n1")
    try await first.interrupt()
    let waiting = try node("--insecure --data n2 --peer \(address)")
    try await waiting.prints("waiting for a cluster: cannot connect to \(address)")
    #expect(!(try await waiting.interrupt().contains("warning")))
    #expect(!terminals.has("n2/genesis.json") && !terminals.has("n2/node.sqlite"))
  }

  @Test func aSecureClusterAdmitsNobodyByAddress() async throws {
    let (secure, address) = try await found("n1", "")
    // Not even with a member's key in the environment.
    let refused = try await terminals.run(
      "env RIALTO_KEY_FILE=n1/key rialto node --insecure --data n2 --peer \(address)", code: 2)
    #expect(refused.errors.contains("its address is not enough to join") && !terminals.has("n2/genesis.json"))
    #expect(secure.isRunning)
  }

  @Test func noListIsFetchedForASecureNodeAUsedDirectoryOrTwoClusters() async throws {
    let (one, other) = (try await found("a"), try await found("b"))
    try await terminals.run("rialto node --data n --peer \(one.address)", code: 2)
    let both = try await terminals.run(
      "rialto node --insecure --data m --peer \(one.address) --peer \(other.address)", code: 2)
    #expect(both.errors.contains("belong to different clusters"), "\(both)")
    try await other.node.interrupt()
    try await terminals.run("rm b/genesis.json")
    let used = try await terminals.run("rialto node --insecure --data b --peer \(one.address)", code: 2)
    #expect(used.errors.contains("belongs to a cluster already"), "\(used)")
    #expect(!["n", "m", "b"].contains { terminals.has($0 + "/genesis.json") } && one.node.isRunning)
  }
}

extension CommandOutcome {
  fileprivate var printed: String { output + errors }
}
