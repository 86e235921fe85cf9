import Foundation
import Storage
import TestSupport
import Testing

@testable import CommandSupport

/// `rialto peer` in real processes.
@Suite(.takesTurns, .endsIfItHangs) struct PeerTests {
  /// Each shown line must appear, apart from its numbers, hashes and sides.
  @Test func theReadmesTerminalsShowWhatPeersPrint() async throws {
    func shape(_ line: some StringProtocol) -> String {
      String(line).replacing(/\b[0-9a-f]{8}:/, with: "HASH:").replacing(/\b\d[\d.,:-]*/, with: "0")
        .replacing(/\b(buy|sell|bought|sold|to|from)\b/, with: "SIDE")
    }
    let readme = ManualPage(path: "README.md", text: "\n" + (try Repository.text(of: "README.md")))
    let blocks = readme.blocks(under: "Rialto").filter { $0.first == "$ rialto peer" }
    try #require(blocks.count == 2)
    let terminals = try Terminals()
    var peers: [RialtoProcess] = []
    for block in blocks {
      let typed = block.filter { $0.hasPrefix("> ") }.map { $0.dropFirst(2) }.joined(separator: "\n")
      peers.append(try terminals.start("\(block[0].dropFirst(2)) <<<'\(typed)'"))
      try await peers.last?.trades()
    }
    for (block, peer) in zip(blocks, peers) {
      for line in block.dropFirst() where line != "…" && !line.hasPrefix("> ") {
        try await eventually("'\(line)' is printed") {
          peer.output.split(separator: "\n").map(shape).contains(shape(line))
        }
      }
    }
    #expect(!peers.contains { $0.errors.contains("error: ") }, "\(peers.map(\.errors))")
    func books(_ peer: RialtoProcess) -> Set<Substring> {
      Set(peer.output.matches(of: /book (\w+): 2 of 2 peers agree/).map(\.1))
    }
    try await eventually("both show one hash") { !books(peers[0]).isDisjoint(with: books(peers[1])) }
    #expect(Set(peers.compactMap { $0.output.firstMatch(of: /as account (\d+)/)?.1 }).count == 2)
    #expect(try await peers[0].interrupt().contains("n1 left the cluster\n"))
    try await peers[1].prints("n1 left: 1 member")
    try await peers[1].trades()
    #expect(try await peers[1].interrupt().contains("n2 was the last peer"))
    #expect(!terminals.has("rialto-cluster/n1") && terminals.has("rialto-cluster/n2/node.sqlite"))
  }

  @Test func nineAtOnceFormOneClusterAndLoseNothingWhenAllStop() async throws {
    try await BackgroundCluster.with { cluster in
      let peers = try (0..<9).map { _ in try cluster.peer(every: "1s") }
      for peer in peers { try await peer.trades() }
      try await eventually("all are members") { try await cluster.counts()?.members == 9 }
      let before = try await eventually("a status") { try await cluster.counts() }
      for peer in peers { peer.signal(SIGINT) }
      for peer in peers { #expect(try await peer.exitCode() == 0, "\(peer.printed)") }
      // On a busy machine some may have stayed members.
      let kept = try cluster.directory.settings().names
      #expect(cluster.directory.nodesOnDisk().sorted() == kept.sorted())
      #expect(peers.count { $0.output.hasSuffix("left the cluster\n") } == 9 - kept.count && kept.count < 9)
      let next = try kept.map { _ in try cluster.peer() }
      for peer in next { try await peer.trades() }
      let after = try await eventually("a status") { try await cluster.counts() }
      #expect(after.orders > before.orders && after.members == kept.count)
    }
  }

  @Test func joinsAndLeavesPrintNoWarningAndLeaveNoDirectory() async throws {
    try await BackgroundCluster.with(nodes: 2) { cluster in
      for number in 3...6 {
        let peer = try cluster.peer()
        try await peer.trades()
        let printed = try await peer.interrupt()
        #expect(printed.hasPrefix("n\(number) found n1, n2 in ") && peer.errors.isEmpty, "\(printed)")
        #expect(printed.contains("took the join mutex\njoined n1, n2, and released the join mutex\nfetched "))
      }
      #expect(cluster.directory.nodesOnDisk().sorted() == ["n1", "n2"])
      #expect(try await cluster.counts()?.members == 2)
      for name in ["n1", "n2"] {
        #expect(cluster.directory.node(name).logTail(lines: 1_000).filter { $0.contains(" warning ") } == [])
      }
    }
  }

  @Test func aPeerThatCannotLeaveStaysAMemberAndTheNextOneResumesIt() async throws {
    try await BackgroundCluster.with { cluster in
      let peers = try await cluster.peers(3)
      let account = try #require(peers[1].output.firstMatch(of: /as account \d+/)?.0)
      peers[2].signal(SIGKILL)
      try await peers[1].prints("n3 is unreachable")
      #expect(try await peers[1].interrupt().contains("n2 cannot leave: no quorum would remain with n3 unreachable"))
      try await peers[0].prints("no quorum: start 1 more peer with `rialto peer --dir ")
      try await peers[0].prints(", tentative")

      let second = try cluster.peer()
      try await second.prints("n2 resumes in ")
      try await second.prints(String(account))
      try await peers[0].prints("the quorum is back")
      try await second.prints("2 of 3 peers agree, 1 unreachable")
      #expect(!second.output.contains("3 of 3 peers"), "\(second.output)")
      let third = try cluster.peer()
      try await third.prints("n3 resumes in ")
      for peer in [peers[0], second, third] { try await peer.trades() }
      #expect(try cluster.directory.settings().names == ["n1", "n2", "n3"])
    }
  }

  /// A closing terminal sends SIGHUP twice: the shell passes it on, and the kernel sends another.
  @Test func aPeerLeavesWhenItsTerminalCloses() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let peer = try cluster.peer()
      try await peer.trades()
      let lock = try FileLock.acquire(cluster.directory.lockPath)
      peer.signal(SIGHUP)
      try await peer.prints("waiting for it")
      peer.signal(SIGHUP)
      lock.release()
      #expect(try await peer.exitCode() == 0 && peer.output.hasSuffix("n2 left the cluster\n"), "\(peer.printed)")
    }
  }

  /// A shell that exits sends both signals to a suspended job.
  @Test func aSuspendedPeerLeavesWhenItsTerminalCloses() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let peer = try cluster.peer()
      try await peer.trades()
      for signal in [SIGSTOP, SIGTERM, SIGHUP, SIGCONT] { peer.signal(signal) }
      #expect(try await peer.exitCode() == 0 && peer.output.hasSuffix("n2 left the cluster\n"), "\(peer.printed)")
    }
  }

  @Test func peersTradeOnThroughAPartitionAndARepair() async throws {
    try await BackgroundCluster.with { cluster in
      let peers = try await cluster.peers(3, "--log-level", "debug")
      try await peers[0].prints("debug: gossip to n2: n1's entr")
      try await peers[0].prints("debug: gossip from n3: n3's entr")
      #expect(try await cluster.run("partition", "n1,n2/n3").code == 0)
      try await peers[2].prints("no quorum: enough peers run, but some are partitioned")
      try await peers[0].trades()
      #expect(try await cluster.run("heal").code == 0)
      try await peers[2].trades()
      // A flipped bit in the book could vanish with its order before the node sees it.
      try await eventually("a page is lost") { try await cluster.run("corrupt", "n2", "--kind", "lost-page").code == 0 }
      try await peers[1].prints("trading BTC-USD as account 1000001 again")
      for peer in peers { try await peer.trades() }
    }
  }

  @Test func clusterCommandsEndPeersWithoutDeletingThem() async throws {
    try await BackgroundCluster.with { cluster in
      let peers = try await cluster.peers(3)
      #expect(try await cluster.run("remove", "n3").code == 0)
      #expect(try await peers[2].exitCode() == 0 && peers[2].output.contains("its files stay in"))
      #expect(try await cluster.run("down").output.hasPrefix("2 nodes stopped"))
      #expect(peers[1].output.contains("n2 stopped without leaving"), "\(peers[1].printed)")
      #expect(try cluster.directory.settings().names == ["n1", "n2"])
      #expect(cluster.directory.nodesOnDisk().sorted() == ["n1", "n2", "n3"])
    }
  }

  @Test func aPeerEndsAlthoughItsClustersRecordsAreGone() async throws {
    let terminals = try Terminals()
    let peer = try terminals.start("rialto peer")
    try await peer.trades()
    try await terminals.run("rm rialto-cluster/{settings.json,settings.lock,n1/running.json}")
    #expect(try await peer.interrupt().contains("n1 cannot leave: there is no cluster in rialto-cluster"))
  }

  @Test func theLastPeerStaysBesideANodeThatWasStartedByHand() async throws {
    let terminals = try Terminals()
    let peer = try terminals.start("rialto peer")
    let node = try terminals.start("rialto node --insecure --data other --peer \(try await peer.listening())")
    try await peer.prints("other joined")
    #expect(try await peer.interrupt().contains("n1 cannot leave") && node.isRunning)
  }

  @Test func theBookOutlastsLostSettingsAfterTheFounderHasLeft() async throws {
    try await BackgroundCluster.with { cluster in
      for peer in try await cluster.peers(2) { try await peer.interrupt() }
      try FileManager.default.removeItem(atPath: cluster.directory.settingsPath)
      let refused = try await cluster.peer().outcome()
      #expect(refused.code == 2 && refused.errors.contains("holds the nodes of another cluster"), "\(refused)")
      try Data("{".utf8).write(to: URL(fileURLWithPath: cluster.directory.settingsPath))
      let peer = try cluster.peer()
      try await peer.prints("n2 resumes in ")
      try await peer.trades()
    }
  }
}

extension BackgroundCluster {
  fileprivate func peer(every: String = "100ms", _ more: [String] = []) throws -> RialtoProcess {
    try RialtoProcess(["peer", "--dir", path, "--every", every] + more)
  }

  /// Starts them one after the other, so that they are n1, n2 and so on.
  fileprivate func peers(_ count: Int, _ more: String...) async throws -> [RialtoProcess] {
    var peers: [RialtoProcess] = []
    for _ in 0..<count {
      peers.append(try peer(every: "100ms", more))
      try await peers.last?.trades()
    }
    for peer in peers.dropLast() { try await peer.prints("n\(count) joined") }
    return peers
  }

  /// The members and final orders at the first node that runs.
  fileprivate func counts() async throws -> (members: Int, orders: Int)? {
    let nodes = try await run("status", "--json").output.jsonLines().first?["nodes"] as? [[String: Any]]
    guard let members = nodes?.first?["members"] as? [Any], let orders = nodes?.first?["orders"] as? Int else {
      return nil
    }
    return (members.count, orders)
  }
}
