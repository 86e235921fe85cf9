import EventLog
import Gossip
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Wire

/// Invalid input from members and clients after the handshake.
@Suite(.takesTurns, .endsIfItHangs) struct HostilePeerTests {
  // MARK: Clients

  @Test func aClientThatBreaksTheProtocolIsToldWhatWasWrong() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let source = try await cluster.connect("n1")
      var submit = ByteWriter()
      Request.submit(SubmitRequest(firstRequest: 1, commands: [.limit(.none, .buy, 1, 1)])).write(to: &submit)
      let hello = Hello(clusterID: .zero, nonce: Hello.newNonce(), sender: .client(account: 1, name: "x"))
      let cases: [(what: String, bytes: [UInt8], text: String)] = [
        ("unknown type", .frame(type: 0xee, body: [1]), "request type 238"),
        ("a node's frame", .frame(type: 0x40, body: [0]), "request type 64"),
        ("a member's frame", .frame(type: PeerMessage.FrameType.batch, body: [0]), "request type 16"),
        ("second hello", .frame(type: 1, body: hello.body), "request type 1"),
        ("trailing", .frame(type: Request.Kind.ping.rawValue, body: Array(repeating: 7, count: 9)), "1 byte too many"),
        ("cut off", .frame(type: Request.Kind.ping.rawValue, body: [7]), "ends inside"),
        ("no command", .frame(type: Request.Kind.submit.rawValue, body: [1, 0, 0]), "command count"),
        ("no request number", .frame(type: 0x3f, body: []), "request type 63"),
        ("features twice", .frame(type: 5, body: Features.client.bytes), "only the first frame"),
        (
          "command cut off", .frame(type: Request.Kind.submit.rawValue, body: Array(submit.bytes[5...].dropLast())),
          "ends inside"
        ),
        ("oversized", [1, 0, 4, 0], "frame of 262145 bytes"),
        ("empty", [0, 0, 0, 0], "frame without a type"),
      ]
      for (what, bytes, text) in cases {
        let raw = try await cluster.rawClient(to: "n1")
        raw.send(bytes)
        guard case .goodbye(let reason) = try await raw.end() else {
          Issue.record("\(what): no goodbye")
          continue
        }
        #expect(reason.contains("protocol error") && reason.contains(text), "\(what): \(reason)")
        try await source.ping()
      }
      #expect(try await source.status().orders == 0)
    }
  }

  @Test func aRequestOfALaterProgramIsRefusedAndTheConnectionStays() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let raw = try await cluster.rawClient(to: "n1", features: Features(rawValue: .max))
      let cases: [(type: UInt8, body: [UInt8], count: Int, text: String)] = [
        (0x3f, [1, 9, 9], 1, "request type 63"), (0x21, [2, 99], 1, "query kind 99"),
        (0x21, [3, 12, 2, 255, 99], 1, "history query 99"), (0x21, [4, 12, 1, 200], 1, "query 200"),
        (0x22, [5, 0, 128], 1, "subscription bits"), (0x22, [6, 0, 0], 1, "subscription bits"),
        (0x20, [7, 0, 2, 0x60, 0x60], 2, "command kind"),
      ]
      for (type, body, count, text) in cases {
        raw.send(type: type, body)
        guard case .frame(let frame) = try await raw.next(), case .refused(let run) = try Response.decode(frame) else {
          Issue.record("\(text): no refusal")
          return
        }
        #expect(run.firstRequest == UInt64(body[0]) && run.count == count)
        #expect(run.refusal.cause == .unsupported && run.refusal.text.contains(text))
      }
    }
  }

  @Test func requestNumbersThatDoNotAscendAreRefused() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let raw = try await cluster.rawClient(to: "n1")
      let commands = [EngineCommand.limit(.none, .buy, 1, 1, account: 9), .limit(.none, .buy, 1, 1, account: 9)]
      raw.send(.ownUpdates(false))
      raw.send(.submit(SubmitRequest(firstRequest: 10, commands: commands)))
      raw.send(.submit(SubmitRequest(firstRequest: 11, commands: commands)))
      raw.send(.submit(SubmitRequest(firstRequest: 12, commands: commands)))
      var answers: [String] = []
      while answers.count < 3 {
        guard case .frame(let frame) = try await raw.next() else { break }
        switch try Response.decode(frame) {
        case .accepted(let runs): answers += runs.map { "accepted \($0.firstRequest) \($0.stamps.count)" }
        case .refused(let run): answers.append("refused \(run.firstRequest) \(run.count) \(run.refusal.cause)")
        default: break
        }
      }
      #expect(answers.sorted() == ["accepted 10 2", "accepted 12 2", "refused 11 2 malformed"])
      #expect(try await [cluster.connect("n1")].quiet()[0].orders == 4)
    }
  }

  // MARK: Members

  /// One running node of three, and everything a batch of the third one takes. Nobody writes during `body`.
  private func withHostileThird(
    _ body: (TestCluster, RialtoClient, SealedBatch) async throws -> Void,
    afterwards: (TestCluster, RialtoClient) async throws -> Void = { _, _ in }
  ) async throws {
    try await withCluster(3) { cluster in
      try await cluster.start("n1")
      let source = try await cluster.connect("n1")
      try await body(cluster, source, batch(cluster, of: "n3", signedBy: "n3"))
      try await afterwards(cluster, source)
    }
  }

  private func batch(
    _ cluster: TestCluster, of author: String, signedBy signer: String, first: UInt64 = 1, origin: OriginIndex? = nil
  ) -> SealedBatch {
    let position = cluster.origin(author)
    let registered = cluster.genesis.register[position]!
    var builder = BatchBuilder(origin: origin ?? position, firstSequence: first)
    // Read once: a batch lies within one second.
    let milliseconds = nowMilliseconds()
    for index in 0..<10 {
      let stamp = Stamp(milliseconds: milliseconds, counter: UInt16(index + 1))
      builder.append(Entry(stamp: stamp, payload: .command(.limit(.none, .buy, Int64(index), 1))))
    }
    let bytes = builder.canonicalBytes()
    let sha = SHA256()
    let start = HashChain.start(cluster: cluster.genesis.clusterID, origin: registered.origin, sha)
    let head = Head(sequence: first + 9, hash: HashChain.link(previous: start, bytes: bytes, sha))
    let message = HashChain.signedHead(
      cluster: cluster.genesis.clusterID, origin: registered.origin, view: 0, head: head)
    return SealedBatch(bytes: bytes, view: 0, signature: cluster.key(signer).sign(message))
  }

  /// Says this to the first node as the third one, and has no more to say: then the node has taken all of it.
  private func say(_ frames: [[UInt8]], _ cluster: TestCluster) async throws {
    let end = try await cluster.undisturbed("the node has taken it") {
      let raw = try await cluster.rawMember("n3", to: "n1")
      for frame in frames { raw.send(frame) }
      // What comes after an unreadable frame is not read.
      raw.send(type: 0xee, [1])
      return try await raw.end()
    }
    #expect(end == .closed)
  }

  /// A batch of the second member's log that it has not signed; the node closes the link for it.
  private func forge(_ cluster: TestCluster) async throws {
    let end = try await cluster.undisturbed("the forger is closed") {
      let forger = try await cluster.rawMember("n3", to: "n1")
      forger.send(frame(.batch(batch(cluster, of: "n2", signedBy: "n3"))))
      return try await forger.end()
    }
    #expect(end == .closed)
    #expect(cluster.log.contains("has a bad signature"))
  }

  private func frame(_ message: PeerMessage) -> [UInt8] { .frame(type: message.frameType, body: message.body) }

  @Test func aMemberThatBreaksTheProtocolIsClosed() async throws {
    try await withHostileThird { cluster, source, good in
      let heartbeat = PeerMessage.heartbeat(Heartbeat(view: 0, speaker: nil, beat: nil, acks: []))
      let hello = Hello(clusterID: .zero, nonce: Hello.newNonce(), sender: .client(account: 1, name: "x"))
      let cases: [(what: String, bytes: [UInt8])] = [
        ("unknown type", .frame(type: 0xee, body: [1])),
        ("second hello", .frame(type: 1, body: hello.body)),
        ("a client's frame", .frame(type: Request.Kind.ping.rawValue, body: [1, 2, 3, 4, 5, 6, 7, 8])),
        ("trailing", .frame(type: heartbeat.frameType, body: heartbeat.body + [0])),
        ("cut off", .frame(type: PeerMessage.FrameType.batch, body: PeerMessage.batch(good).body.dropLast())),
        ("count without elements", .frame(type: PeerMessage.FrameType.announce, body: [1, 0, 0xff, 0xff, 3])),
        ("range that is none", .frame(type: PeerMessage.FrameType.request, body: [0, 9, 3])),
        ("no batch", frame(.batch(SealedBatch(bytes: [1, 2, 3], view: 0, signature: good.signature)))),
        ("oversized", [1, 0, 16, 0]),
        ("empty", [0, 0, 0, 0]),
      ]
      for (what, bytes) in cases {
        // Nothing else ends the link: it says all the time that it is there.
        let end = try await cluster.undisturbed(what) {
          let raw = try await cluster.rawMember("n3", to: "n1")
          raw.send(bytes)
          return try await raw.end()
        }
        #expect(end == .closed, "\(what)")
        try await source.ping()
      }
    }
  }

  @Test func aForgedBatchOfAnotherIsNotTakenFromAMember() async throws {
    try await withHostileThird { cluster, source, _ in
      let entries = try await source.status().entries
      // The second has written nothing yet: this would be the first of its log.
      try await forge(cluster)
      // Of this node itself, and of an origin that nobody has: neither concerns it.
      let messages: [PeerMessage] = [
        .batch(batch(cluster, of: "n1", signedBy: "n3")),
        .batch(batch(cluster, of: "n3", signedBy: "n3", origin: OriginIndex(777))),
        .request(LogRange(origin: OriginIndex(777), from: 1, through: 5)),
        .announce(Announcement([LogRange(origin: OriginIndex(778), from: 1, through: 5)])),
      ]
      try await say(messages.map(frame), cluster)
      #expect(try await source.status().entries == entries)
    } afterwards: { cluster, _ in
      try await othersJoin(cluster)
    }
  }

  @Test
  func aForgedBatchLeavesNothingToBeAskedForForEver() async throws {
    try await withHostileThird { cluster, _, _ in
      try await forge(cluster)
    } afterwards: { cluster, source in
      try await othersJoin(cluster)
      try await eventually("nothing is missing") { try await source.status().missing == 0 }
    }
  }

  @Test
  func boundlessClaimsDoNoHarm() async throws {
    try await withHostileThird { cluster, source, _ in
      let beyond = LogRange(origin: cluster.origin("n2"), from: 1, through: .max)
      let end = try await cluster.undisturbed("a range that is none") {
        let raw = try await cluster.rawMember("n3", to: "n1")
        raw.send(frame(.announce(Announcement([beyond]))))
        return try await raw.end()
      }
      #expect(end == .closed)
      // The longest that can be said.
      let claims = ["n2", "n3"].map { LogRange(origin: cluster.origin($0), from: 1, through: .max >> 1) }
      let asked = try await cluster.undisturbed("it asks for what was claimed") {
        let raw = try await cluster.rawMember("n3", to: "n1")
        raw.send(frame(.announce(Announcement(claims))))
        var asked = Set<OriginIndex>()
        _ = try await raw.find("a request for each") { frame -> Bool? in
          guard frame.type == PeerMessage.FrameType.request,
            case .request(let range) = try frame.body.withUnsafeReadableBytes({
              try PeerMessage(frameType: frame.type, body: $0)
            })
          else { return nil }
          asked.insert(range.origin)
          return asked.count == claims.count ? true : nil
        }
        // What was asked for and never comes is asked for again, or given up.
        _ = try await source.status()
        try await source.ping()
        return asked
      }
      #expect(asked == Set(claims.map(\.origin)))
    }
  }

  @Test func aRelayedBatchWithAFlippedBitIsNotTaken() async throws {
    try await withHostileThird { cluster, _, _ in
      try await sendFlipped(batch(cluster, of: "n2", signedBy: "n2"), cluster)
    } afterwards: { cluster, _ in
      try await othersJoin(cluster)
    }
  }

  @Test
  func aBatchOfTheSenderWithAFlippedBitIsNotTaken() async throws {
    try await withHostileThird { cluster, _, good in
      try await sendFlipped(good, cluster)
    } afterwards: { cluster, _ in
      try await othersJoin(cluster)
    }
  }

  /// Sends a batch to the first node again and again, each time with another bit flipped.
  private func sendFlipped(_ good: SealedBatch, _ cluster: TestCluster) async throws {
    let source = try await cluster.connect("n1")
    let entries = try await source.status().entries
    let body = PeerMessage.batch(good).body
    var generator = SeededGenerator(seed: 3)
    for round in 0..<12 {
      var flipped = body
      // View, signature, length, header, entries.
      let index = round < 6 ? round * 13 : generator.pick(0...body.count - 1)
      flipped[index] ^= 1 << UInt8(generator.below(8))
      // Closed for the batch, or for the end of what comes after one that does not concern this node.
      try await cluster.undisturbed("the end") {
        let raw = try await cluster.rawMember("n3", to: "n1")
        raw.send(type: PeerMessage.FrameType.batch, flipped)
        raw.finish()
        _ = try await raw.end()
      }
      #expect(try await source.status().entries == entries, "round \(round), byte \(index)")
    }
  }

  /// The real second and third nodes come, the third trades, and all agree.
  private func othersJoin(_ cluster: TestCluster) async throws {
    for name in ["n2", "n3"] { try await cluster.start(name, peers: ["n1"]) }
    var clients: [RialtoClient] = []
    for name in cluster.names { clients.append(try await cluster.connect(name)) }
    let instrument = try await cluster.defineInstrument()
    try await clients[2].accepted(.limit(instrument, .buy, 10, 1))
    _ = try await clients.expectAgreement()
  }

  @Test func aFalseClaimOfLostEntriesDoesNotStopANode() async throws {
    try await withCluster(3) { cluster in
      let instrument = try await cluster.startMarket()
      let source = try await cluster.connect("n1")
      try await cluster.stop("n3")
      var claimed = [UInt64](repeating: 0, count: 3)
      claimed[cluster.origin("n1").int] = 1_000
      try await say([frame(.vector(VersionVector(claimed)))], cluster)
      try await eventually("it was noticed") { cluster.log.contains("claims 1,000 entries of this node's log") }
      try await source.accepted(.limit(instrument, .buy, 10, 1))
      try await cluster.start("n3", peers: ["n1"])
      _ = try await [source, cluster.connect("n2"), cluster.connect("n3")].expectAgreement()
    }
  }

  @Test(arguments: ([1, 2] as [UInt64]).inDebugOnly(1))
  func randomFramesFromAMemberDoNoHarm(seed: UInt64) async throws {
    try await withHostileThird { cluster, source, good in
      var generator = SeededGenerator(seed: seed)
      for _ in 0..<60 {
        let body = (0..<generator.pick(0...200)).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
        // Not heartbeats, vectors and promises that read well: a member's word is believed.
        let types = [
          PeerMessage.FrameType.batch, PeerMessage.FrameType.request, PeerMessage.FrameType.digest,
          PeerMessage.FrameType.addresses, PeerMessage.FrameType.announce, 0x19, 0x00,
        ]
        let type = types[generator.pick(0...types.count - 1)]
        try await cluster.undisturbed("the end") {
          let raw = try await cluster.rawMember("n3", to: "n1")
          raw.send(type: type, body)
          raw.finish()
          _ = try await raw.end()
        }
      }
      try await source.ping()
    } afterwards: { cluster, _ in
      try await othersJoin(cluster)
    }
  }
}
