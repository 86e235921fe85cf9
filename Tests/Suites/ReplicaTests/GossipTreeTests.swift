import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Gossip

/// Which peers get a payload, an announcement or nothing.
@Suite(.takesTurns) struct GossipTreeTests {
  /// A node with links to so many others, of which it has drawn and greeted three.
  private static func gossip(peers: UInt32, _ set: (inout GossipConfiguration) -> Void = { _ in }) -> Gossip {
    var configuration = GossipConfiguration()
    set(&configuration)
    let view = View(number: 0, members: (0...peers).map { OriginIndex($0) })
    var gossip = Gossip(
      me: OriginIndex(peers), view: view, origins: Int(peers) + 1, configuration: configuration, seed: 3)
    for peer in 0..<peers { gossip.linkUp(PeerIndex(peer), isMember: true) }
    // No test reaches this time, so there is no second draw.
    var greetings: [GossipAction] = []
    gossip.flush(nowMicroseconds: 1 << 40, &greetings)
    return gossip
  }

  private static func batch(_ origin: UInt32, _ sequence: UInt64) throws -> Batch {
    var builder = BatchBuilder(origin: OriginIndex(origin), firstSequence: sequence)
    builder.append(
      Entry(
        stamp: Stamp(milliseconds: 1_000 + sequence),
        payload: .fill(FillAttestation(maker: .none, taker: .none, priceTicks: 1, quantityLots: 1))))
    let signature = try #require(Signature(bytes: Array(repeating: 0, count: Signature.byteCount)))
    let sealed = SealedBatch(bytes: builder.canonicalBytes(), view: 0, signature: signature)
    return try Batch.decode(sealed, previous: .zero, SHA256())
  }

  private static func pushed(_ actions: [GossipAction]) -> [PeerIndex] {
    actions.compactMap { if case .send(let peer, .batch) = $0 { peer } else { nil } }.sorted()
  }

  private static func reported(_ actions: [GossipAction]) -> [(peer: PeerIndex, announcement: Announcement)] {
    actions.compactMap {
      if case .send(let peer, .announce(let announcement)) = $0 { (peer, announcement) } else { nil }
    }
  }

  private static func announced(_ actions: [GossipAction]) -> [PeerIndex] {
    reported(actions).filter { !$0.announcement.heads.isEmpty }.map(\.peer)
  }

  private func offer(
    _ gossip: inout Gossip, _ origin: UInt32, _ sequence: UInt64, from peer: UInt32? = nil
  ) throws
    -> [PeerIndex]
  {
    var actions: [GossipAction] = []
    gossip.offer(try Self.batch(origin, sequence), from: peer.map(PeerIndex.init), &actions)
    return Self.pushed(actions)
  }

  private func flush(_ gossip: inout Gossip, at now: UInt64) -> [GossipAction] {
    var actions: [GossipAction] = []
    gossip.flush(nowMicroseconds: now, &actions)
    return actions
  }

  @Test func aBatchGoesOverTheChosenLinksAndThoseThatOthersUse() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    #expect(chosen.count == 3, "the fanout")
    let other = try #require((0..<20).map { PeerIndex($0) }.first { !chosen.contains($0) })
    gossip.receive(Announcement([]), from: other)
    #expect(try offer(&gossip, 20, 2) == (chosen + [other]).sorted())
    // Who gave it does not get it back.
    #expect(try offer(&gossip, 5, 1, from: other.value) == chosen.sorted())
  }

  @Test(arguments: [false, true]) func aTreeMovesOffALinkThatGoes(isReleased: Bool) throws {
    var gossip = Self.gossip(peers: 20)
    let (chosen, five) = (try offer(&gossip, 20, 1), OriginIndex(5))
    _ = try offer(&gossip, 5, 1, from: chosen[0].value)
    for peer in chosen[1...] { gossip.receiveDuplicate(five, through: 1, from: peer) }
    if isReleased { gossip.receiveRelease(from: chosen[0]) } else { gossip.linkDown(chosen[0]) }
    let actions = flush(&gossip, at: 0) + flush(&gossip, at: 50_000)
    #expect(actions.count == 2 && chosen[1...].allSatisfy { actions.contains(.send(to: $0, .graft([five]))) })
    #expect(try offer(&gossip, 20, 2).contains(chosen[0]) == isReleased, "until the peer has moved its trees")
    // The old link may be the fastest once more. Then the second fastest stays.
    _ = try offer(&gossip, 5, 2, from: chosen[0].value)
    for peer in chosen[1...] { gossip.receiveDuplicate(five, through: 2, from: peer) }
    #expect(flush(&gossip, at: 60_000) + flush(&gossip, at: 110_000) == [.send(to: chosen[2], .prune([five]))])
    gossip.receivePrune([five], from: chosen[2])
    gossip.receiveGraft([five], from: chosen[2])
    #expect(try offer(&gossip, 5, 3, from: chosen[1].value).contains(chosen[2]))
  }

  @Test func duplicatesPruneAndRequestsGraft() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    _ = try offer(&gossip, 5, 1, from: chosen[0].value)
    gossip.receiveDuplicate(OriginIndex(5), through: 1, from: chosen[1])
    let actions = flush(&gossip, at: 0) + flush(&gossip, at: 50_000)
    #expect(actions.contains(.send(to: chosen[1], .prune([OriginIndex(5)]))))
    #expect(!actions.contains { if case .send(chosen[0], .prune) = $0 { true } else { false } })
    // The other side does as it was told: announce, and push again once asked.
    gossip.receivePrune([OriginIndex(20)], from: chosen[2])
    #expect(try offer(&gossip, 20, 2) == chosen[..<2].sorted())
    _ = flush(&gossip, at: 60_000)
    #expect(Self.announced(flush(&gossip, at: 110_000)).contains(chosen[2]))
    var served: [GossipAction] = []
    gossip.receiveRequest(LogRange(origin: OriginIndex(20), from: 2, through: 2), from: chosen[2], held: 2, &served)
    #expect(served == [.serve(to: chosen[2], LogRange(origin: OriginIndex(20), from: 2, through: 2))])
    #expect(try offer(&gossip, 20, 3).contains(chosen[2]))
  }

  @Test func theLastWayIsNeverPruned() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    _ = try offer(&gossip, 5, 1, from: chosen[0].value)
    gossip.receiveDuplicate(OriginIndex(5), through: 1, from: chosen[1])
    // Sent before the prune arrived: what was the first way is now the slower one.
    _ = try offer(&gossip, 5, 2, from: chosen[1].value)
    gossip.receiveDuplicate(OriginIndex(5), through: 2, from: chosen[0])
    let actions = flush(&gossip, at: 0) + flush(&gossip, at: 50_000)
    #expect(!actions.contains { if case .send(chosen[0], .prune) = $0 { true } else { false } })
  }

  @Test func aLinkThatComesBackIsUsedOnce() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    gossip.linkDown(chosen[0])
    gossip.receive(Announcement([]), from: chosen[0])
    #expect(try !offer(&gossip, 20, 2).contains(chosen[0]), "it is down")
    gossip.linkUp(chosen[0], isMember: true)
    gossip.receive(Announcement([]), from: chosen[0])
    gossip.receive(Announcement([]), from: chosen[0])
    let pushed = try offer(&gossip, 20, 3)
    #expect(pushed.filter { $0 == chosen[0] }.count <= 1 && Set(pushed).count == pushed.count && pushed.count >= 3)
  }

  @Test func payloadsWaitForEachOtherOnlyIfToldToAndNotWithoutLimit() throws {
    var gossip = Self.gossip(peers: 20) { $0.pushMicroseconds = 30_000 }
    #expect(try offer(&gossip, 20, 1).isEmpty && offer(&gossip, 20, 2).isEmpty)
    #expect(Self.pushed(flush(&gossip, at: 1_000)).isEmpty && Self.pushed(flush(&gossip, at: 30_999)).isEmpty)
    #expect(Self.pushed(flush(&gossip, at: 31_000)).count == 6)
    for sequence in 3..<UInt64(3 + Limits.pushesTogetherMax) { _ = try offer(&gossip, 20, sequence) }
    #expect(Self.pushed(flush(&gossip, at: 32_000)).count == 3 * Limits.pushesTogetherMax, "full")
  }

  @Test func announcementsAreGatheredAndDroppedWhenTheyAreNoNews() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    _ = flush(&gossip, at: 0)
    for peer in chosen { gossip.receivePrune([OriginIndex(5), OriginIndex(6)], from: peer) }
    for sequence in 1...4 { _ = try offer(&gossip, 5, UInt64(sequence), from: 19) }
    _ = try offer(&gossip, 6, 1, from: 19)
    gossip.receive(Announcement([LogRange(origin: OriginIndex(6), from: 1, through: 1)]), from: chosen[0])
    _ = flush(&gossip, at: 0)
    let reported = flush(&gossip, at: 50_000)
    let five = LogRange(origin: OriginIndex(5), from: 1, through: 4)
    let six = LogRange(origin: OriginIndex(6), from: 1, through: 1)
    #expect(reported.contains(.send(to: chosen[0], .announce(Announcement([five], number: 2)))))
    #expect(reported.contains(.send(to: chosen[1], .announce(Announcement([five, six], number: 2)))))
    #expect(Self.announced(flush(&gossip, at: 200_000)).isEmpty)
  }

  /// Whom it asks at each of these times for what origin 0 is said to have.
  private static func requests(_ gossip: inout Gossip, at times: [UInt64]) -> [Int] {
    times.map { now in
      var actions: [GossipAction] = []
      gossip.repair(nowMicroseconds: now, held: { _ in 0 }, &actions)
      return actions.count { if case .send(_, .request) = $0 { true } else { false } }
    }
  }

  /// A node that every peer has told of an entry, and that has timed an answer of 30 ms.
  private static func lacking(peers: UInt32) -> Gossip {
    var gossip = Self.gossip(peers: peers)
    // The round goes to somebody; only the answer of that one counts.
    if let asked = gossip.roundPeer(nowMicroseconds: 0) { gossip.receiveVector(VersionVector(), from: asked) }
    _ = requests(&gossip, at: [30_000])
    for peer in 0..<peers { gossip.receiveVector(VersionVector([1]), from: PeerIndex(peer)) }
    return gossip
  }

  @Test func whereAuthorsReachEverybodyARequestHasThreeTenthsOfASecondAndOnlyOneIsInFlight() {
    var gossip = Self.lacking(peers: 3)
    #expect(gossip.authorReachesAll)
    #expect(
      Self.requests(&gossip, at: [40_000, 59_999, 60_000, 200_000, 359_999, 360_000, 500_000])
        == [0, 0, 1, 0, 0, 1, 0])
  }

  @Test func amongManyARequestHasOneAndAHalfAnswersTime() {
    var gossip = Self.lacking(peers: 20)
    #expect(gossip.repairs.responseMicroseconds == 30_000)
    // Six trips of 15 ms, and then 45 ms and a half of the least grace.
    #expect(
      Self.requests(&gossip, at: [40_000, 129_999, 130_000, 184_999, 185_000, 239_999, 240_000])
        == [0, 0, 1, 0, 1, 0, 1])
  }

  @Test func whereFramesGetLostTwoAreAskedSoon() {
    var gossip = Self.lacking(peers: 20)
    for number in [UInt64(1), 5, 6, 7] { gossip.receive(Announcement([], number: number), from: PeerIndex(7)) }
    // The grace of a gap that nobody has offered is the least one.
    #expect(Self.requests(&gossip, at: [40_000, 59_999, 60_000, 114_999]) == [0, 0, 2, 0])
  }

  /// Who misses announcements says so, wants every payload over every busy link, and prunes nothing.
  @Test func whoMissesFramesGetsEachPayloadOverAllBusyLinks() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    _ = flush(&gossip, at: 0)
    // That the third comes before the second is no loss, and what may still come is none yet.
    for number in [UInt64(1), 3, 2, 4, 8] { gossip.receive(Announcement([], number: number), from: chosen[0]) }
    #expect(!gossip.loss.isHeavy)
    gossip.receive(Announcement([], number: 9), from: chosen[0])
    #expect(gossip.loss.isHeavy && gossip.repairs.isLossy)
    #expect(Self.reported(flush(&gossip, at: 1_000)).map(\.announcement.losesFrames) == [true, true, true])
    _ = try offer(&gossip, 5, 1, from: chosen[0].value)
    gossip.receiveDuplicate(OriginIndex(5), through: 1, from: chosen[1])
    let actions = flush(&gossip, at: 2_000) + flush(&gossip, at: 60_000)
    #expect(!actions.contains { if case .send(_, .prune) = $0 { true } else { false } })
    // Once enough have come it is as before.
    for number in UInt64(10)...200 { gossip.receive(Announcement([], number: number), from: chosen[0]) }
    #expect(!gossip.loss.isHeavy && !gossip.repairs.isLossy)
    #expect(Self.reported(flush(&gossip, at: 61_000)).map(\.announcement.losesFrames) == [false, false, false])
    _ = try offer(&gossip, 5, 2, from: chosen[0].value)
    gossip.receiveDuplicate(OriginIndex(5), through: 2, from: chosen[1])
    #expect(
      (flush(&gossip, at: 62_000) + flush(&gossip, at: 120_000)).contains(
        .send(to: chosen[1], .prune([OriginIndex(5)]))))
  }

  @Test func aCutLinkIsNoLossAndWhatWasLostIsForgotten() {
    var gossip = Self.gossip(peers: 20)
    for number in [UInt64(1), 100, 101, .max >> 1, .max, 3, 0] {
      gossip.receive(Announcement([], number: number), from: PeerIndex(7))
    }
    #expect(!gossip.loss.isLossy)
    for number in [UInt64(1), 5, 9, 13, 17] { gossip.receive(Announcement([], number: number), from: PeerIndex(8)) }
    #expect(gossip.loss.isHeavy)
    _ = gossip.roundPeer(nowMicroseconds: 1_000_000)
    _ = gossip.roundPeer(nowMicroseconds: 3_999_999)
    #expect(gossip.loss.isHeavy)
    _ = gossip.roundPeer(nowMicroseconds: 4_000_000)
    #expect(!gossip.loss.isLossy && !gossip.repairs.isLossy)
  }

  @Test func aPeerThatMissesFramesIsGivenPayloadsThatItHasPrunedAndToldOfThem() throws {
    var gossip = Self.gossip(peers: 20)
    let chosen = try offer(&gossip, 20, 1)
    _ = flush(&gossip, at: 0)
    gossip.receivePrune([OriginIndex(20)], from: chosen[0])
    gossip.receive(Announcement([], losesFrames: true), from: chosen[0])
    #expect(try offer(&gossip, 20, 2) == chosen.sorted())
    _ = flush(&gossip, at: 1_000)
    let two = LogRange(origin: OriginIndex(20), from: 2, through: 2)
    #expect(flush(&gossip, at: 51_000) == [.send(to: chosen[0], .announce(Announcement([two], number: 2)))])
    gossip.receive(Announcement([], number: 2), from: chosen[0])
    #expect(try offer(&gossip, 20, 3) == chosen[1...].sorted())
    // So does a prune, which it does not send while it misses any.
    gossip.receive(Announcement([], number: 3, losesFrames: true), from: chosen[0])
    gossip.receivePrune([OriginIndex(20)], from: chosen[0])
    #expect(try offer(&gossip, 20, 4) == chosen[1...].sorted())
  }

  @Test func anAnswerThatComesLateIsWaitedForFromThenOn() {
    var gossip = Self.lacking(peers: 20)
    var asked: [PeerIndex] = []
    for now in [UInt64(40_000), 130_000, 185_000] {
      var actions: [GossipAction] = []
      gossip.repair(nowMicroseconds: now, held: { _ in 0 }, &actions)
      asked += actions.compactMap { if case .send(let peer, .request) = $0 { peer } else { nil } }
    }
    #expect(asked.count == 2)
    gossip.receiveServed(OriginIndex(0), through: 0, from: asked[0])
    _ = Self.requests(&gossip, at: [330_000])
    #expect(gossip.repairs.responseMicroseconds == 200_000)
  }

  @Test func anAnswerThatMayBeToEitherOfTwoDigestsIsNotTimed() {
    var repairs = Repairs()
    var generator = SeededGenerator(seed: 1)
    func look(_ now: UInt64) {
      _ = repairs.dueRequests(
        nowMicroseconds: now, isDirect: false, held: { _ in 0 }, holders: { _, _, _ in [] }, &generator)
    }
    repairs.recordDigestSent(to: PeerIndex(1), nowMicroseconds: 0)
    repairs.recordDigestSent(to: PeerIndex(1), nowMicroseconds: 400_000)
    repairs.vectorReceived(from: PeerIndex(1))
    look(410_000)
    #expect(repairs.responseMicroseconds == 0)
    repairs.recordDigestSent(to: PeerIndex(1), nowMicroseconds: 500_000)
    repairs.vectorReceived(from: PeerIndex(1))
    look(512_000)
    #expect(repairs.responseMicroseconds == 12_000)
    // Nor is one over a link that was down meanwhile.
    repairs.recordDigestSent(to: PeerIndex(2), nowMicroseconds: 600_000)
    repairs.disconnected(PeerIndex(2))
    repairs.vectorReceived(from: PeerIndex(2))
    look(900_000)
    #expect(repairs.responseMicroseconds == 12_000)
  }

  @Test func anAnnouncementSurvivesTheWire() throws {
    let heads = [LogRange(origin: OriginIndex(300), from: 2, through: 300)]
    for sent in [Announcement(heads, number: 300, losesFrames: true), Announcement([])] {
      let message = PeerMessage.announce(sent)
      #expect(try message.body.withUnsafeBytes { try PeerMessage(frameType: message.frameType, body: $0) } == message)
    }
    #expect(throws: CodecError.invalid(field: "announcement flags")) {
      try [UInt8]([1, 2, 0]).withUnsafeBytes { try PeerMessage(frameType: PeerMessage.FrameType.announce, body: $0) }
    }
  }

  @Test(arguments: [PeerMessage.prune([OriginIndex(0), OriginIndex(300)]), .graft([OriginIndex(300)]), .release])
  func aChangeOfLinksSurvivesTheWire(message: PeerMessage) throws {
    let read = try message.body.withUnsafeBytes { try PeerMessage(frameType: message.frameType, body: $0) }
    #expect(read == message)
    #expect(throws: CodecError.self) {
      try [UInt8]([0xff, 0xff, 3]).withUnsafeBytes { try PeerMessage(frameType: message.frameType, body: $0) }
    }
  }
}
