import EventLog
import Gossip
import Primitives
import TestSupport
import Testing

@testable import Membership

/// The encoding and the limits of every message between members, and of every stored view record, never change.
///
/// No two fields of a sample are equal, so a digest also changes if two fields are swapped.
@Suite(.takesTurns) struct PinnedPeerFormatTests {
  private static func hash(_ word: UInt64) -> Hash256 { Hash256(word0: word, word1: 2, word2: 3, word3: 4) }
  private static func key(_ byte: UInt8) -> PublicKey { PublicKey(bytes: Array(repeating: byte, count: 32))! }

  private let one = OriginIndex(1)
  private let two = OriginIndex(2)
  private let signature = Signature(bytes: Array(0..<64))!
  private let head = Head(sequence: 300, hash: hash(1))
  private let ballot = Ballot(round: 21, rank: 3)
  private let lease = LeaseBallot(round: 22, node: NodeID(hash(2)))

  private var value: ViewValue {
    let origins = [0, 4].map { (view: UInt8) in
      RegisteredOrigin(
        origin: Origin(node: Self.key(view).nodeID, incarnation: UInt32(view)), publicKey: Self.key(view),
        name: "n\(view)", leaseRound: UInt64(view) * 3)
    }
    return ViewValue(
      number: 8,
      members: [
        ViewMember(origin: OriginIndex(0), token: StoreToken(5)), ViewMember(origin: one, token: StoreToken(6)),
      ],
      origins: origins, base: [head, Head(sequence: 0, hash: .zero)], floor: Stamp(9),
      checkpoint: CheckpointReport(number: 10, hash: Self.hash(3)))
  }

  private var certificate: Certificate {
    Certificate(votes: [one, two].map { Certificate.Vote(member: $0, signature: signature) })
  }

  private var decision: Decision {
    Decision(value: value, electors: [one, two], ballot: ballot, certificate: certificate)
  }

  private func check(_ messages: [PeerMessage], _ expected: String) throws {
    var digest = FormatDigest()
    for message in messages {
      func decode(_ body: [UInt8]) throws -> PeerMessage {
        try body.withUnsafeBytes { try PeerMessage(frameType: message.frameType, body: $0) }
      }
      #expect(try decode(message.body) == message)
      digest.add([message.frameType] + message.body, alteredBytesMax: 600) { try decode(Array($0.dropFirst())) }
    }
    #expect(digest.text == expected)
  }

  @Test func gossip() throws {
    let range = LogRange(origin: two, from: 3, through: 200)
    let beat = Heartbeat(
      view: 7, speaker: one, beat: Beat(promise: Stamp(8), head: head), acks: [Ack(origin: two, head: head)],
      clock: ClockReading(wallMilliseconds: 900))
    let asking = Heartbeat(
      view: 7, speaker: nil, beat: nil, acks: [], clock: ClockReading(wallMilliseconds: 900, leadMilliseconds: -3),
      unheard: [two], wantsSignature: true, awaited: Stamp(5))
    let digests = [nil, Self.hash(7)].map {
      Digest(
        view: 1, finalStamp: Stamp(99), checkpointNumber: 2, checkpointHash: Self.hash(5), appliedHash: Self.hash(6),
        bookHash: $0, isAnswer: $0 == nil)
    }
    let messages: [PeerMessage] = [
      .heartbeat(beat), .heartbeat(asking), .heartbeat(Heartbeat(view: 0, speaker: nil, beat: nil, acks: [])),
      .word(SignedHeartbeat(heartbeat: beat, signature: signature)),
      .announce(Announcement([range], number: 9, losesFrames: true)), .request(range), .digest(digests[0]),
      .digest(digests[1]), .vector(VersionVector([1, 0, 300])), .served(origin: two, through: 5), .prune([one, two]),
      .addresses([AddressRecord(origin: one, bootMilliseconds: 5, address: "h:80", signature: signature)]),
    ]
    try check(messages, "bytes 9fadaf808d7b, verdicts 8943fa2c2edf")
  }

  @Test func snapshotsAndFailureDetection() throws {
    let infos = [9, 10].map {
      SnapshotInfo(number: $0, checkpointHash: Self.hash(5), entries: 5, byteCount: 7, hash: Self.hash(6))
    }
    let snapshots: [SnapshotMessage] = [
      .query, .offer(infos), .request(hash: Self.hash(5), offset: UInt64(Limits.snapshotPieceBytes)),
      .piece(hash: Self.hash(5), offset: 0, bytes: [1, 2, 3]), .compacted(origin: two, through: 300),
    ]
    try check(snapshots.map { .snapshot($0) }, "bytes a82329bac2af, verdicts f56f3602d49c")
    let kinds: [DetectorMessage.Kind] = [
      .pingRequest(sequence: 5, subject: one),
      .ack(sequence: 5, subject: one, ageMilliseconds: 6), .ack(sequence: 5, subject: one, ageMilliseconds: nil),
    ]
    try check(
      kinds.map { .detector(DetectorMessage(view: 7, kind: $0)) },
      "bytes ed5281625e48, verdicts d598621bfc2f")
  }

  @Test func viewChange() throws {
    let facts = ViewFacts(
      acks: [head, Head(sequence: 0, hash: .zero)], ceiling: Stamp(900),
      checkpoints: [CheckpointReport(number: 4, hash: Self.hash(5))],
      forks: [
        ForkReport(origin: one, before: head, branch: Self.hash(6), isFinal: false),
        ForkReport(origin: two, before: Head(sequence: 0, hash: .zero), branch: nil, isFinal: true),
      ])
    let messages: [ViewMessage] = [
      .prepare(view: 7, ballot, fence: nil), .prepare(view: 7, ballot, fence: lease),
      .promise(view: 7, ballot, facts, accepted: nil),
      .promise(view: 7, ballot, facts, accepted: ViewMessage.Accepted(ballot: ballot, value: value)),
      .nack(view: 7, ballot, promised: Ballot(round: 30, rank: 1), fence: lease), .accept(view: 7, ballot, value),
      .accepted(view: 7, ballot, valueHash: Self.hash(5), vote: signature), .decided(decision), .ask(view: 7),
      .lease(view: 7, lease), .grant(view: 7, lease, vote: signature), .release(view: 7, lease),
      .denied(view: 7, lease, highest: LeaseBallot(round: 31, node: NodeID(Self.hash(6))), leftMicroseconds: 40),
      .join(view: 7, lease, name: "new", token: StoreToken(6), certificate),
    ]
    let key = try #require(Ed25519(seed: Array(repeating: 1, count: 32)))
    let signed = messages.enumerated().map { index, message in
      let sender: ViewPeer = index % 2 == 0 ? .origin(one) : .node(key.publicKey)
      return PeerMessage.view(SignedViewMessage(sender: sender, message, cluster: Self.hash(9), signatures: key))
    }
    try check(signed, "bytes de480264cab3, verdicts 89cdd2ec2342")
  }

  @Test func storedRecords() throws {
    let member = ViewMember(origin: two, token: StoreToken(5))
    let records: [ViewRecord] = [
      .store(StoreToken(5)), .identity(member), .successor(member), .view(decision), .ceiling(Stamp(6)), .leaseRound(7),
      .promise(PromiseRecord(view: 7, ballot: ballot)),
      .accepted(AcceptedRecord(view: 7, ballot: ballot, value: value)),
      .resubmission(ResubmissionRecord(tails: [.init(origin: one, first: 3, last: 9, next: 5)])),
    ]
    var digest = FormatDigest()
    for record in records {
      #expect(try ViewRecord(key: record.key, stored: record.bytes) == record)
      digest.add(record.bytes, alteredBytesMax: 600) { try ViewRecord(key: record.key, stored: $0) }
    }
    #expect(digest.text == "bytes 495eb56302f2, verdicts f9309b2c6c8e")
  }
}
