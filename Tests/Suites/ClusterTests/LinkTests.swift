import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Runtime
@testable import Server

/// Links between members that stop responding, break or are duplicated.
@Suite(.takesTurns, .endsIfItHangs) struct LinkTests {
  private func isConnected(_ client: RialtoClient, to name: String) async throws -> Bool {
    try await client.peers().first { $0.name == name }?.connected == true
  }

  @Test func stallsRaiseTheTimeoutOnlySoFarAndOnlyForAWhile() {
    var timeout = LinkTimeout()
    let milliseconds: [UInt64] = [0, 1_000, 4_000, 60_000, 61_000, 62_000]
    let timeouts = milliseconds.map { timeout.check(nowMicroseconds: $0 * 1_000) }
    let usual = LinkRules.silenceMicroseconds
    #expect(timeouts == [usual, usual, 8_000_000, 8_000_000, 8_000_000, usual])
  }

  @Test func failedDialsDoNotUseUpTheConnections() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (server, closed) = (try cluster.server("n1"), try ReservedPort())
      try await server.loop.submit { for _ in 0..<10 { server.connector.dial("\(closed.address)") } }.get()
      try await eventually("a dial fails") { cluster.log.contains("cannot reach a peer") }
      try await eventually("none of them counts") {
        try await server.loop.submit { server.connections.all.allSatisfy { $0.dialedAddress == nil } }.get()
      }
    }
  }

  @Test func aMemberThatSaysNothingIsClosedAndMayComeAgain() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      // Again if this looks too late to see the link before it is gone.
      let (wasClosed, waited) = try await eventually("the link counts") { () -> (Bool, Duration)? in
        // The silence begins with the handshake, so not before this.
        let started = ContinuousClock.now
        let silent = try await cluster.rawMember("n2", to: "n1", isSilent: true)
        let counts: Void? = try? await eventually("it counts", seconds: 1) { try await isConnected(client, to: "n2") }
        let end = try await silent.end()
        return counts != nil ? (end == .closed, ContinuousClock.now - started) : nil
      }
      #expect(wasClosed)
      #expect(waited > .microseconds(Int64(LinkRules.silenceMicroseconds)), "closed too soon: \(waited)")
      try await eventually("the link is gone") { try await !isConnected(client, to: "n2") }
      #expect(cluster.log.contains("nothing heard for 2000 ms"))

      try await cluster.start("n2", peers: ["n1"])
      let clients = [client, try await cluster.connect("n2")]
      let instrument = try await cluster.defineInstrument()
      try await clients[1].accepted(.limit(instrument, .buy, 10, 1))
      _ = try await clients.expectAgreement()
      let sent = try await clients[1].status().cluster
      #expect(sent.framesByKind["batch"] ?? 0 > 0 && sent.framesByKind["tally"] == 0)
      #expect(sent.bytesByKind.values.reduce(0, +) == sent.bytesSent)
    }
  }

  /// What a handshake with the key of a member ends with.
  private func refusal(
    _ cluster: TestCluster, of name: String, by target: String, boot: UInt64
  ) async throws -> Refusal? {
    let connection = try RawConnection(to: try cluster.address(target))
    do {
      _ = try await connection.shake(cluster.memberHandshake(name, boot: boot))
      return nil
    } catch let refusal as Refusal {
      return refusal
    }
  }

  /// The members here say all the time that they are there, so their links do not end by silence.
  @Test func whoIsHeardIsNotReplacedAndWhoIsGoneIsAtOnce() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      let (refused, stays) = try await eventually("the older process is heard in time") { () -> (Refusal?, Bool)? in
        try await eventually("no link is left") { try await !isConnected(client, to: "n2") }
        let started = ContinuousClock.now
        let old = try await cluster.rawMember("n2", to: "n1", boot: 1)
        try await eventually("the link counts") { try await isConnected(client, to: "n2") }
        let refused = try await refusal(cluster, of: "n2", by: "n1", boot: 2)
        let stays = try await isConnected(client, to: "n2")
        old.finish()
        // On a busy machine it may have been silent for so long that it is rightly replaced.
        let mayBeSilent = ContinuousClock.now - started >= .milliseconds(PeerLinks.twinMilliseconds)
        if mayBeSilent, refused == nil || !stays { return nil }
        return (refused, stays)
      }
      #expect(refused?.code == .duplicate)
      #expect(refused?.text.contains("another process with this node's key runs") == true)
      #expect(stays)
      try await eventually("the old link is gone") { try await !isConnected(client, to: "n2") }
      let seen = try await cluster.undisturbed("one connection of two stays") { () -> [Bool] in
        let new = try await cluster.rawMember("n2", to: "n1", boot: 2)
        try await eventually("the link counts") { try await isConnected(client, to: "n2") }
        // The same boot number, so a second connection of one process: one of the two goes, the link stays.
        let second = try await cluster.rawMember("n2", to: "n1", boot: 2)
        let extra = cluster.origin("n1") < cluster.origin("n2") ? second : new
        let isExtraClosed = try await extra.end() == .closed
        let countsAfterExtra = try await isConnected(client, to: "n2")
        withExtendedLifetime([new, second]) {}
        return [isExtraClosed, countsAfterExtra]
      }
      #expect(seen == [true, true], "extra closed, link counts")
      try await client.ping()
    }
  }

  /// A host that was lost closes no connection: it only is silent.
  @Test func whoIsSilentIsReplaced() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      let seen = try await cluster.undisturbed("the silent one is replaced") { () -> [Bool] in
        try await eventually("no link is left") { try await !isConnected(client, to: "n2") }
        let old = try await cluster.rawMember("n2", to: "n1", boot: 1, isSilent: true)
        let new = try await eventually("the newer process is let in") { () -> RawConnection? in
          let connection = try RawConnection(to: try cluster.address("n1"))
          return (try? await connection.shake(cluster.memberHandshake("n2", boot: 2))).map { _ in connection }
        }
        let isOldClosed = try await old.end() == .closed
        let counts = try await isConnected(client, to: "n2")
        withExtendedLifetime(new) {}
        return [isOldClosed, counts]
      }
      #expect(seen == [true, true], "old closed, link counts")
    }
  }

  /// With an empty directory the second one would join in the place of the first, and the first in its place again.
  @Test func aSecondProcessWithTheKeyOfAnotherEnds() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let clients = [try await cluster.connect("n1"), try await cluster.connect("n2"), try await cluster.connect("n3")]
      let instrument = try await cluster.defineInstrument()
      // Who has no link to the first one yet lets the second one in.
      try await eventually("n3 has found n2") { try await isConnected(clients[2], to: "n2") }
      let twin = try await cluster.startTwin(of: "n2", peers: ["n1", "n3"])
      let reason = try #require(try await twin.waitUntilStopped())
      #expect(reason.contains("another process with this node's key runs"), "\(reason)")
      try await clients[1].accepted(.limit(instrument, .buy, 10, 1))
      let end = try await clients.expectAgreement()
      #expect(end.view == 1 && end.members.sorted() == cluster.names)
    }
  }

  @Test func aMemberThatReturnsOnAnotherPortIsFoundByThoseWhoWereNotTold() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let old = try cluster.address("n2")
      try await cluster.stop("n2")
      let clients = [try await cluster.connect("n1"), try await cluster.connect("n3")]
      for client in clients { try await eventually("it is gone") { try await !isConnected(client, to: "n2") } }
      // Two of three are a majority, but nothing is final without everybody's promise.
      let order = try await clients[0].accepted(.limit(instrument, .buy, 10, 1))
      try await cluster.start("n2", peers: ["n3"])
      #expect(try cluster.address("n2") != old)
      for client in clients {
        let address = try cluster.address("n2").description
        try await eventually("it is back, and known to be there") {
          try await client.peers().contains { $0.name == "n2" && $0.connected && $0.address == address }
        }
      }
      let all = clients + [try await cluster.connect("n2")]
      _ = try await all.expectAgreement()
      for client in all { #expect(try await client.order(.dot(order.dot)).status == .open) }
    }
  }

  @Test func nodesThatDialEachOtherAtOnceKeepOneLink() async throws {
    try await withCluster(2) { cluster in
      // Each learns of the other by itself, in the same instant, again and again.
      let first = try await cluster.start("n1").address
      var instrument: Dot?
      for _ in 0..<3 {
        try await cluster.start("n2", at: [first])
        if instrument == nil { instrument = try await cluster.defineInstrument() }
        let clients = [try await cluster.connect("n1"), try await cluster.connect("n2")]
        try await eventually("both say so") {
          let one = try await isConnected(clients[0], to: "n2")
          let other = try await isConnected(clients[1], to: "n1")
          return one && other
        }
        try await clients[1].accepted(.limit(try #require(instrument), .buy, 10, 1))
        _ = try await clients.expectAgreement()
        try await cluster.stop("n2")
      }
    }
  }
}
