import Gossip
import NIOCore
import Primitives
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct PartedPeersTests {
  @Test func fewPeersAreComparedAgainUntilOneHasParted() throws {
    let (start, parted) = (NIODeadline.now(), PartedPeers())
    let (linked, later) = ((0..<24).map { PeerIndex($0) }, start + .hours(1))
    #expect(Set(parted.dueRepeats(among: linked, at: start)).count == 5)
    #expect(parted.dueRepeats(among: linked, at: later).isEmpty)
    let key = try #require(Ed25519(seed: [UInt8](repeating: 1, count: 32))).publicKey
    #expect(parted.add(key, boot: 1, wasSetBack: true, at: later))
    #expect(parted.dueRepeats(among: linked, at: later) == linked)
  }
}
