import EventLog
import Gossip
import Primitives
import TestSupport
import Testing

@testable import Membership
@testable import Replica

/// The addresses that members advertise to each other, and the addresses that they dial.
@Suite(.takesTurns) struct AddressTests {
  private func record(_ cluster: VirtualCluster, _ address: String, boot: UInt64 = 9_000) -> AddressRecord {
    AddressRecord(
      origin: OriginIndex(0), bootMilliseconds: boot, address: address, cluster: cluster.genesis.clusterID,
      signatures: cluster.keys[0])
  }

  /// The addresses that a node sends when this happens, by receiver.
  private func reported(_ cluster: VirtualCluster, by index: Int, _ input: Input) -> [Int: [String]] {
    var effects: [Effect] = []
    let node = cluster.nodes[index]
    node.replica.step(input, now: cluster.now(node), &effects)
    var reported: [Int: [String]] = [:]
    for case .send(let peer, .addresses(let records), _) in effects {
      reported[peer.int, default: []] += records.map(\.address)
    }
    return reported
  }

  private func relink(_ cluster: VirtualCluster, _ index: Int, _ to: Int, _ ends: LinkEnds) {
    cluster.give(.linkDown(cluster.peer(to)), to: index)
    cluster.give(.linkUp(cluster.peer(to), key: cluster.keys[to].publicKey, address: "", ends), to: index)
  }

  @Test(arguments: ["0.0.0.0:7001", "[::]:7001", "0:7001", "[fe80::1]:7001"])
  func whatLeadsNowhereIsNeitherTakenNorPassedOn(_ address: String) throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    let reported = reported(cluster, by: 1, .message(from: cluster.peer(0), .addresses([record(cluster, address)])))
    #expect(reported.isEmpty)
    #expect(cluster.nodes[1].replica.address(of: OriginIndex(0)) == "node0:1")
  }

  /// Nodes 0 and 1 share a host, node 2 has another one.
  @Test func loopbackStaysOnItsHost() throws {
    let cluster = try VirtualCluster(nodes: 4, seed: 1)
    relink(cluster, 1, 2, LinkEnds(isSameHost: false))
    let loopback = record(cluster, "127.0.0.1:7001")
    let reported = reported(cluster, by: 1, .message(from: cluster.peer(0), .addresses([loopback])))
    #expect(reported == [3: ["127.0.0.1:7001"]])
    let asked = cluster.nodes[1].replica.address(of: OriginIndex(0))
    let askedFromElsewhere = cluster.nodes[1].replica.address(of: OriginIndex(0), onSameHost: false)
    #expect(asked == "127.0.0.1:7001" && askedFromElsewhere == nil)
    // Nor is it taken from an earlier version that tells it all the same.
    let wrong = record(cluster, "127.0.0.1:7002", boot: 9_001)
    cluster.give(.message(from: cluster.peer(2), .addresses([wrong])), to: 1)
    #expect(cluster.nodes[1].replica.addresses.book[OriginIndex(0)] == loopback)
  }

  @Test func aMemberIsKnownByAllAddressesThatItsLinksShow() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    func known(by index: Int) -> Set<String> {
      Set(cluster.nodes[index].replica.addresses.book.records(of: OriginIndex(0)).map(\.address))
    }
    relink(cluster, 0, 1, LinkEnds(here: "127.0.0.1:7"))
    relink(cluster, 0, 2, LinkEnds(here: "10.0.0.1:7"))
    cluster.run(milliseconds: 100)
    for index in 0..<3 { #expect(known(by: index) == ["node0:1", "127.0.0.1:7", "10.0.0.1:7"]) }
    // The host gets new ones again and again: the oldest are withdrawn.
    for number in 2...6 { relink(cluster, 0, 2, LinkEnds(here: "10.0.0.\(number):7")) }
    cluster.run(milliseconds: 100)
    for index in 0..<3 { #expect(known(by: index) == ["10.0.0.3:7", "10.0.0.4:7", "10.0.0.5:7", "10.0.0.6:7"]) }
    #expect(cluster.nodes[0].replica.addresses.corrections == 0)
  }

  /// It says "any address", as earlier versions do: what its connection shows is shown here, and told to nobody.
  @Test func anAddressMayBeKnownByTheLinkAlone() throws {
    let cluster = try VirtualCluster(nodes: 3, observers: 1, seed: 1)
    cluster.nodes[1].replica.addresses.book.remove(OriginIndex(0))
    relink(cluster, 1, 0, LinkEnds(there: "10.0.0.1:7", isSameHost: false))
    let reported = reported(cluster, by: 1, .linkUp(cluster.peer(3), key: cluster.keys[3].publicKey, address: ""))
    let shown = cluster.nodes[1].replica.address(of: OriginIndex(0))
    #expect(shown == "10.0.0.1:7" && Set(reported[3] ?? []) == ["node1:1", "node2:1"])
  }

  @Test func aSoleMemberLooksForOthers() throws {
    let cluster = try VirtualCluster(nodes: 1, observers: 1, seed: 1)
    cluster.nodes[0].replica.addresses.dialer.add("seed:1", notBeforeMicroseconds: 0, isSeed: true)
    #expect(cluster.nodes[0].replica.dueAddresses(cluster.nowMicroseconds) == ["seed:1"])
    cluster.give(.linkUp(cluster.peer(1), key: cluster.keys[1].publicKey, address: ""), to: 0)
    #expect(cluster.nodes[0].replica.dueAddresses(cluster.nowMicroseconds + 10_000_000).isEmpty)
  }

  /// Its last address is known and leads nowhere; a seed may be a name that leads to the new one.
  @Test func seedsAreTriedWhileAMemberIsMissing() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    func due() -> [String] { cluster.nodes[1].replica.dueAddresses(cluster.nowMicroseconds + 10_000_000) }
    cluster.nodes[1].replica.addresses.dialer.add("seed:1", notBeforeMicroseconds: 0, isSeed: true)
    #expect(due().isEmpty)
    cluster.give(.linkDown(cluster.peer(0)), to: 1)
    #expect(Set(due()) == ["seed:1", "node0:1"])
  }

  /// One address that refuses says nothing while others may answer.
  @Test func aMemberRefusesIfAllOfItsAddressesDo() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    relink(cluster, 0, 1, LinkEnds(here: "10.0.0.1:7"))
    cluster.run(milliseconds: 100)
    cluster.cut = [1, 2, 1_000, 2_000]
    cluster.give(.linkDown(cluster.peer(0)), to: 1)
    func isRefused() -> Bool {
      cluster.nodes[1].replica.gossip.watch.members[0].refusal != nil
    }
    cluster.give(.dialFailed("node0:1", isRefused: true), to: 1)
    #expect(isRefused() == false)
    cluster.give(.dialFailed("10.0.0.1:7", isRefused: true), to: 1)
    #expect(isRefused() == true)
  }
}
