import Foundation
import TestSupport
import Testing

@testable import RialtoPeer
@testable import Server
@testable import Storage

/// Peers in this process. `.ci/dependent` also runs them from another package, and on a disk that is really full.
@Suite(.takesTurns, .endsIfItHangs) struct PeerLibraryTests {
  /// Runs the body with a function that starts a peer, and stops all those peers afterwards.
  private func withPeers(
    in path: String, _ body: (_ start: () async throws -> Peer) async throws -> Void
  ) async throws {
    var peers: [Peer] = []
    try await attempt {
      try await body {
        let peer = try await Peer.start(in: path)
        peers.append(peer)
        return peer
      }
    } finally: {
      for peer in peers { try? await peer.stop() }
    }
  }

  @Test func twoPeersTradeAndAgreeAndTheLastOneKeepsTheBook() async throws {
    let terminals = try Terminals()
    try await withPeers(in: terminals.path + "/rialto-cluster") { start in
      let (alice, bob) = (try await start(), try await start())
      #expect([alice.name, bob.name] == ["n1", "n2"] && alice.client.account != bob.client.account)
      let tea = try await alice.define("TEA-USD")
      let ask = try await alice.place(.sell, in: tea)
      let before = try await bob.bookHash(after: ask)
      let bid = try await bob.place(.buy, in: tea)
      let after = try await bob.bookHash(after: bid)
      #expect(try await alice.bookHash(after: bid) == after && after != before)
      #expect(try await alice.bookHash(after: ask) == before)
      #expect(try await alice.client.trades().map { [$0.maker, $0.taker] } == [[ask.dot, bid.dot]])
      try await terminals.run("rialto hash")

      try await alice.leave()
      try await bob.leave()
      #expect(!terminals.has("rialto-cluster/n1") && alice.client.isClosed && bob.client.isClosed)
      await #expect(throws: (any Error).self) { try await alice.leave() }
      let next = try await start()
      #expect(next.name == "n2" && next.client.account == bob.client.account)
      try await eventually("the trade is back") { try await next.client.trades().count == 1 }
    }
  }

  @Test func peersThatStartAtOnceGetSeatsOfTheirOwn() async throws {
    let folder = try TemporaryDirectory()
    let paths = [folder.path + "/c", folder.path + "/c", folder.path + "/./c/"]
    let starts = paths.map { path in Task { try await Peer.start(in: path) } }
    var peers: [Peer] = []
    for start in starts { peers.append(try await start.value) }
    #expect(peers.map(\.name).sorted() == ["n1", "n2", "n3"] && Set(peers.map(\.client.clusterID)).count == 1)
    for peer in peers { try await peer.stop() }
    withExtendedLifetime(folder) {}
  }

  @Test func stoppedPeersResumeOneAfterTheOther() async throws {
    let folder = try TemporaryDirectory()
    try await withPeers(in: folder.path + "/c") { start in
      let (alice, bob) = (try await start(), try await start())
      let tea = try await alice.define("TEA-USD")
      try await bob.stop()
      let refusal = await #expect(throws: (any Error).self) { try await alice.leave() }
      #expect(refusal.map { "\($0)" }?.contains("n1 cannot leave: no quorum would remain") == true)
      try await alice.waitUntilStopped()

      let (first, second) = (try await start(), try await start())
      #expect([first.client.account, second.client.account] == [alice.client.account, bob.client.account])
      let entry = try await first.place(.sell, in: tea)
      #expect(try await first.bookHash(after: entry) == second.bookHash(after: entry))
    }
    withExtendedLifetime(folder) {}
  }

  @Test func aPeerJoinsThoseInTerminals() async throws {
    let terminals = try Terminals()
    let process = try terminals.start("rialto peer --every 100ms")
    try await process.trades()
    try await withPeers(in: terminals.path + "/rialto-cluster") { start in
      let peer = try await start()
      try await process.prints("n2 joined: 2 members")
      #expect(try await peer.client.instruments().map(\.instrument.symbol) == [Symbol("BTC-USD")])
      try await process.prints("2 of 2 peers agree")
      try await peer.leave()
      try await process.prints("n2 left: 1 member")
    }
    #expect(try await process.interrupt().contains("n1 was the last peer") && !terminals.has("rialto-cluster/n2"))
  }

  @Test func aFullDiskStopsThePeerAndItsCallsThrow() async throws {
    let folder = try TemporaryDirectory()
    try await withPeers(in: folder.path + "/c") { start in
      let peer = try await start()
      let tea = try await peer.define("TEA-USD")
      let server = peer.node.server
      try await server.loop.submit {
        try server.disk.inject { try $0.file.database.execute("PRAGMA max_page_count = 1") }
      }.get()
      let order = Order(instrument: tea, account: peer.client.account, side: .sell, priceTicks: 250, quantityLots: 5)
      let orders = Array(repeating: Command.order(order), count: 50)
      try await eventually("orders fail") { (try? await peer.client.submit(orders)) == nil }
      let errors = [
        await #expect(throws: (any Error).self) { try await peer.waitUntilStopped() },
        await #expect(throws: (any Error).self) { try await peer.place(.sell, in: tea) },
        await #expect(throws: (any Error).self) { try await peer.leave() },
      ]
      for case let error? in errors { #expect("\(error)".contains("full"), "\(error)") }
      let next = try await start()
      #expect(next.name == peer.name)
      _ = try await next.place(.buy, in: tea)
    }
    withExtendedLifetime(folder) {}
  }

  @Test func aBadDirectoryOrJoinLineThrows() async throws {
    let terminals = try Terminals()
    await #expect(throws: (any Error).self) { try await Peer.start(in: terminals.path + "/c", joining: "no line") }
    #expect(!terminals.has("c"))
    for path in ["", "/dev/null/cluster"] {
      await #expect(throws: (any Error).self) { try await Peer.start(in: path) }
    }
  }
}

extension Peer {
  fileprivate func define(_ name: String) async throws -> Dot {
    let instrument = Instrument(symbol: try #require(Symbol(name)))
    return try await client.execute(Command.instrument(instrument)).acceptance.dot
  }

  fileprivate func place(_ side: Side, in instrument: Dot) async throws -> Acceptance {
    let order = Order(instrument: instrument, account: client.account, side: side, priceTicks: 250, quantityLots: 5)
    switch try await client.submit([Command.order(order)])[0] {
    case .accepted(let entry): return entry
    case .refused(let refusal): throw refusal
    case .unknown(let error): throw error
    }
  }
}
