import OrderBook
import Primitives
import TestSupport
import Testing

@testable import EventLog

/// Batches that record which admin sent their commands.
@Suite(.takesTurns) struct AuthorTests {
  private let alice = Author(KeyName(label: "al", fingerprint: "0123abcd"), via: KeyName(label: "g"))

  private func builder(_ author: Author?, _ payloads: [Payload]) -> BatchBuilder {
    var builder = BatchBuilder(origin: OriginIndex(0), firstSequence: 1)
    for (index, payload) in payloads.enumerated() where builder.canTake(stamp: Stamp(9)) {
      builder.append(Entry(stamp: Stamp(9 + UInt64(index)), payload: payload, author: author))
    }
    return builder
  }

  private func bytes(_ author: Author?) -> [UInt8] {
    builder(author, [.command(.rememberIDs(atMost: 5))]).canonicalBytes()
  }

  private func read(_ bytes: [UInt8]) throws(CodecError) -> EntryList {
    try bytes.withReader { (reader) throws(CodecError) in try reader.readBatch().1 }
  }

  @Test func thePrefixHasItsDocumentedBytes() {
    #expect(bytes(alice).hex == "f010" + "02616c" + "083031323361626364" + "01" + "0167" + "00" + bytes(nil).hex)
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>) func everyEntryKeepsTheWholeLabel(seed: UInt64) throws {
    var random = RandomPayloads(seed: seed)
    let label = String(repeating: "x", count: 44 + Int(seed))
    let name = KeyName(label: label, fingerprint: "ffffffff")
    let author = Author(name, via: seed % 2 == 0 ? name : nil)
    let built = builder(author, (0..<60).map { _ in random.payload() }.filter(\.takesAuthor))
    let entries = try read(built.canonicalBytes())
    #expect(entries == built.entries && entries.allSatisfy { $0.author == author && $0.author?.key.label == label })
    #expect(try BatchHeader(canonicalBytes: built.canonicalBytes()).count == entries.count)
    #expect(AppliedRun.Item(dot: .none, entry: entries[0], eventsEnd: 0).entry == entries[0])
  }

  @Test func aFlippedBitChangesTheHashAndIsRefusedOrCanonical() {
    let (sound, sha) = (bytes(alice), SHA256())
    for bit in 0..<8 * (sound.count - bytes(nil).count) {
      var flipped = sound
      flipped[bit / 8] ^= 1 << (bit % 8)
      #expect(
        HashChain.link(previous: .zero, bytes: flipped, sha) != HashChain.link(previous: .zero, bytes: sound, sha))
      if let entries = try? read(flipped) { #expect(entries.author != alice && bytes(entries.author) == flipped) }
    }
    for count in sound.indices { #expect(throws: CodecError.self) { try read(Array(sound[..<count])) } }
  }

  @Test func onlyAdminCommandsHaveAnAuthorAndOnlyOne() throws {
    let prefix = AuthorPrefix.bytes(of: alice)
    for command in [EngineCommand.tick, .cancel(Cancel(account: AccountID(1), target: .dot(.none)))] {
      let mixed = builder(nil, [.command(.rememberIDs(atMost: 5)), .command(command)]).canonicalBytes()
      #expect(throws: CodecError.invalid(field: "author")) { try read(prefix + mixed) }
    }
    #expect(throws: CodecError.unknown(field: "batch version", value: 0xF0)) { try read(prefix + bytes(alice)) }
  }

  @Test func aReaderWithoutPrefixesCanCheckTheRest() throws {
    let ((prefix, rest), sha) = (try #require(HashChain.splitPrefix(bytes(alice))), SHA256())
    let before = HashChain.link(previous: .zero, bytes: prefix, sha)
    #expect(rest == bytes(nil))
    #expect(
      HashChain.link(previous: before, bytes: rest, sha) == HashChain.link(previous: .zero, bytes: bytes(alice), sha))
  }

  @Test func aCheckpointCoversTheAuthor() throws {
    let hashed = try [alice, Author(alice.key), nil].map { author in
      var interval = CheckpointInterval()
      interval.addEntry(Dot(origin: OriginIndex(0), sequence: 1), try read(bytes(author))[0])
      return interval.logBytes
    }
    #expect(Set(hashed).count == 3)
  }
}
