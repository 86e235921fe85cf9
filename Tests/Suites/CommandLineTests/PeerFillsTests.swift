import Foundation
import TestSupport
import Testing

/// The fills that a real peer prints. Commands place the orders of its account, so that the prices are known.
@Suite(.takesTurns, .endsIfItHangs) struct PeerFillsTests {
  @Test func eachFillIsShownOnceThroughAPauseAndRestarts() async throws {
    try await BackgroundCluster.with { cluster in
      let first = try await cluster.sellingPeer(beside: 2)
      try await cluster.buy("1")
      try await first.sells("1")
      first.signal(SIGSTOP)
      try await cluster.buy("2")
      first.signal(SIGCONT)
      try await first.sells("2")
      first.signal(SIGKILL)
      _ = try await first.outcome()
      try await cluster.buy("3")
      let second = try cluster.quietPeer()
      try await second.sells("3")
      second.signal(SIGTERM)
      _ = try await second.outcome()

      // The node sees this fill without its trader.
      #expect(try await cluster.run("restart", "n3").code == 0)
      try await cluster.buy("4", "--to n3 --wait-final 60s")
      #expect(try await cluster.run("kill", "n3").code == 0)
      let third = try cluster.quietPeer()
      try await third.prints("missed fill, sold 4 at 100.00 to account 7\n")
      try await cluster.buy("5")
      try await third.sells("5")
      let peers = [first, second, third]
      #expect(peers.flatMap(\.finalSales) == ["1", "2", "3", "4", "5"], "\(peers.map(\.output).joined())")
    }
  }

  @Test func aFillWithoutAQuorumIsTentativeAndThenFinal() async throws {
    try await BackgroundCluster.with { cluster in
      let peer = try await cluster.sellingPeer(beside: 1)
      #expect(try await cluster.run("kill", "n1").code == 0)
      try await cluster.buy("1", "--to n2 --tentative")
      try await peer.prints("sold 1 at 100.00 to account 7, 99 left, tentative\n")
      #expect(try await cluster.run("restart", "n1").code == 0)
      try await peer.prints("sold 1 at 100.00 to account 7, 99 left, now final\n")
      #expect(peer.count(of: "sold") == 2 && peer.count(of: "gone") == 0, "\(peer.output)")
    }
  }

  @Test func aFillOnTheSmallSideOfAPartitionIsGone() async throws {
    try await BackgroundCluster.with { cluster in
      let peer = try await cluster.sellingPeer(beside: 2)
      #expect(try await cluster.run("partition", "n1,n2/n3").code == 0)
      try await cluster.buy("100")
      try await cluster.buy("1", "--to n3 --tentative")
      try await peer.prints("sold 1 at 100.00 to account 7, 99 left, tentative\n")
      #expect(try await cluster.run("heal").code == 0)
      try await peer.prints("the tentative fill of 1 at 100.00 is gone\n")
      try await peer.sells("100")
    }
  }
}

extension RialtoProcess {
  /// The quantities of its final sales to account 7. A peer that wakes up may show a fill as tentative first.
  fileprivate var finalSales: [String] {
    output.split(separator: "\n").filter { !$0.hasSuffix("tentative") }.compactMap { line in
      line.firstMatch(of: /sold (\d+) at 100.00 to account 7/).map { String($0.1) }
    }
  }

  fileprivate func sells(_ quantity: String) async throws {
    try await eventually("a final sale of \(quantity)") { finalSales.contains(quantity) }
  }
}

extension BackgroundCluster {
  fileprivate func quietPeer() throws -> RialtoProcess { try RialtoProcess(["peer", "--dir", path, "--every", "off"]) }

  /// Starts nodes, and a peer whose account offers 100 at 100.
  fileprivate func sellingPeer(beside nodes: Int) async throws -> RialtoProcess {
    try #require(try await run("up", "--nodes", "\(nodes)").code == 0)
    let peer = try quietPeer()
    try await peer.prints("as account")
    let account = try #require(peer.output.firstMatch(of: /as account (\d+)/)?.1)
    try await command("order place sell 100 --price 100 --account \(account) --to n1 --wait-final 60s")
    try await peer.prints("sell 100 at 100.00\n")
    return peer
  }

  fileprivate func buy(_ quantity: String, _ options: String = "--to n1 --wait-final 60s") async throws {
    try await command("order place buy \(quantity) --price 100 --account 7 \(options)")
  }
}
