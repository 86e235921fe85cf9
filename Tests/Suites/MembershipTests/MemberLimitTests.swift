import Primitives
import TestSupport
import Testing

@testable import Membership

@Suite(.takesTurns) struct MemberLimitTests {
  /// A joiner of an older version asks although there is no room. A ballot for it would only pause finality.
  @Test(arguments: [Limits.membersMax - 1, Limits.membersMax]) func aFullViewAdmitsNobody(members: Int) {
    let world = ViewWorld(WorldSettings(members: members, spares: 1))
    let hasRoom = members < Limits.membersMax
    var (sponsor, joiner) = (world.nodes[0].machine, world.nodes[members].machine)
    var effects: [ViewEffect] = []
    joiner.step(.join(name: "new", token: StoreToken(5)), nowMicroseconds: 10, &effects)
    #expect(effects.contains { if case .send = $0 { true } else { false } } == hasRoom)

    let key = joiner.signatures.publicKey
    let lease = LeaseBallot(round: 1, node: key.nodeID)
    let grant = lease.voteBytes(cluster: world.cluster, view: 0)
    let votes = sponsor.view.members.map {
      Certificate.Vote(member: $0, signature: world.node(of: $0).signatures.sign(grant))
    }
    let request = SignedViewMessage(
      sender: .node(key), .join(view: 0, lease, name: "new", token: StoreToken(5), Certificate(votes: votes)),
      cluster: world.cluster, signatures: joiner.signatures)
    sponsor.step(.message(request), nowMicroseconds: 10, &effects)
    #expect(sponsor.isWedged == hasRoom)
    // A member that has lost its disk can always replace itself.
    #expect(sponsor.value.hasRoom(for: world.nodes[1].signatures.publicKey))
  }

  @Test func whoHasAnsweredIsForgottenWithTheAddress() throws {
    var dialer = Dialer()
    let key = try #require(Ed25519(seed: Array(repeating: 1, count: 32))).publicKey
    for address in ["seed:1", "pod:1"] {
      dialer.add(address, notBeforeMicroseconds: 0, isSeed: address == "seed:1")
      dialer.answered(address, by: key)
      #expect(dialer.key(at: address) == key)
      dialer.remove(address)
    }
    #expect(dialer.key(at: "seed:1") == key && dialer.key(at: "pod:1") == nil)
  }

  @Test func everyAddressOfEveryMemberIsDialled() {
    var dialer = Dialer()
    let count = Limits.membersMax * (AddressBook.addressesMax + 1)
    for port in 0..<count { dialer.add("host:\(port)", notBeforeMicroseconds: 0, isSeed: port < Limits.membersMax) }
    let due = dialer.due(nowMicroseconds: 0) { _ in true }
    #expect(due.count == count)
  }
}
