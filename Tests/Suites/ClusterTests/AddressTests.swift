import Foundation
import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing
import Wire

/// The addresses that nodes advertise to peers and clients, and how nodes interpret the addresses that they are given.
@Suite(.takesTurns, .endsIfItHangs) struct AddressTests {
  private struct Running: Decodable {
    var address: String
  }

  /// The addresses that a node names for the others, once it is connected to all of them.
  private func peers(of process: RialtoProcess, count: Int) async throws -> [String: Address] {
    let client = try await process.connect()
    let peers = try await eventually("it is connected to \(count), and knows where they are") { () -> [PeerStatus]? in
      let peers = try await client.peers()
      return peers.count { $0.connected && !$0.address.isEmpty } == count ? peers : nil
    }
    return Dictionary(uniqueKeysWithValues: peers.compactMap { peer in Address(peer.address).map { (peer.name, $0) } })
  }

  /// What this host makes of a name.
  private static func addresses(of name: String) throws -> Set<String> {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var list: UnsafeMutablePointer<addrinfo>?
    try #require(getaddrinfo(name, nil, &hints, &list) == 0, "\(name) has no address")
    defer { freeaddrinfo(list) }
    var found: Set<String> = []
    var next = list
    while let entry = next {
      var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
      getnameinfo(
        entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
      found.insert(String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
      next = entry.pointee.ai_next
    }
    return found
  }

  private func isReached(_ address: Address, _ name: String) async throws -> Bool {
    let client = try await RialtoClient.connect(
      to: address, account: AccountID(1), timeoutMilliseconds: Patience.milliseconds)
    defer { Task { await client.close() } }
    return client.welcome.nodeName == name
  }

  @Test(arguments: ["0.0.0.0:0", "[::]:0", "0:0"])
  func whoListensEverywhereIsDialledWhereItIsSeen(_ listen: String) async throws {
    try await withCluster(3) { cluster in
      let first = try cluster.launch("n1", more: ["--listen", listen])
      let seed = try await first.address()
      let second = try cluster.launch("n2", peers: [seed], more: ["--listen", listen])
      // It is told of the first one by the second.
      let third = try cluster.launch("n3", peers: [try await second.address()], more: ["--listen", listen])
      for process in [first, second, third] {
        let peers = try await peers(of: process, count: 2)
        for (name, address) in peers {
          #expect(HostReach(host: address.host) == .sameHost, "\(address)")
          #expect(try await isReached(address, name))
        }
      }
      let file = try Data(contentsOf: URL(fileURLWithPath: cluster.directory("n1") + "/running.json"))
      let local = try #require(Address(try JSONDecoder().decode(Running.self, from: file).address))
      #expect(local == seed)
      #expect(try await isReached(local, "n1"))
    }
  }

  /// On most hosts the name has an address of each kind.
  @Test func aNameIsListenedOnAndDialledAtAllOfItsAddresses() async throws {
    try await withCluster(2) { cluster in
      let first = try cluster.launch("n1", more: ["--listen", "localhost:0"])
      let named = try await first.address()
      #expect(named.host == "localhost")
      for host in try Self.addresses(of: "localhost") {
        #expect(try await isReached(Address(host: host, port: named.port), "n1"))
      }
      // Only one of the addresses leads to somebody.
      let second = try cluster.launch("n2", more: ["--listen", "127.0.0.1:0"])
      let port = try await second.address().port
      try await cluster.start("n1-observer", at: [Address(host: "localhost", port: port)], follows: true)
      let client = try await cluster.connect("n1-observer")
      try await eventually("it has found n2") { try await client.peers().contains { $0.name == "n2" && $0.connected } }
    }
  }

  @Test func aNodeThatIsAloneDialsItsPeers() async throws {
    try await withCluster(1) { cluster in
      // It has no peers itself, and only waits.
      let joiner = try await cluster.start("joiner")
      try await cluster.start("n1", peers: ["joiner"])
      let client = try await cluster.connect("n1")
      try await eventually("both are members") { try await client.status().members.sorted() == ["joiner", "n1"] }
      #expect(joiner.name == "joiner")
    }
  }

  /// As when each node is given the same list.
  @Test func aNodeMayBeAmongItsOwnPeers() async throws {
    try await withCluster(2) { cluster in
      let all = try ReservedPort.forServers(2)
      let first = try cluster.launch("n1", peers: all, more: ["--listen", all[0].description])
      _ = try await first.address()
      let second = try cluster.launch("n2", peers: all, more: ["--listen", all[1].description])
      #expect(try await peers(of: second, count: 1)["n1"] == all[0])
      #expect(!first.errors.contains("connected to itself"), "\(first.errors)")
    }
  }

  @Test(arguments: [
    (["--advertise", "0.0.0.0:7001"], "is a wildcard address"),
    (["--advertise", "[::]:7001"], "is a wildcard address"),
    (["--listen", "::1:7001"], "in brackets"), (["--peer", "127.0.0.1:0"], "has no port"),
    (["--peer", "n1:x"], "not of the form host:port"), (["--advertise", "n1.example:7001"], "Give --listen too"),
  ])
  func addressesThatCannotBeMeantAreRefused(_ arguments: [String], _ reason: String) async throws {
    try await withCluster(1) { cluster in
      let process = try cluster.launch("n1", more: arguments)
      #expect(try await process.exitCode() == 2)
      #expect(process.errors.contains(reason), "\(process.errors)")
    }
  }
}
