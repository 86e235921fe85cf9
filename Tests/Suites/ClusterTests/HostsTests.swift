import Foundation
import TestSupport
import Testing

/// Nodes on two hosts, which are simulated with network namespaces. The tests need root, and a kernel that allows them.
@Suite(
  .takesTurns, .endsIfItHangs,
  .enabled("needs the means to make network namespaces") { await TwoHosts.areAllowed.value })
struct HostsTests {
  private struct Report: Decodable {
    struct Node: Decodable {
      var name: String
      var peers: [Peer]
    }
    struct Peer: Decodable {
      var name: String
      var address: String
      var connected: Bool
    }
    var nodes: [Node]
  }

  /// What a node tells a command on some host about its peers, once it is connected to both and has addresses.
  private func peers(of address: String, from host: String) async throws -> [String: String] {
    try await eventually("\(address) is connected to both: \(host)") {
      let status = try await shell(host, ["status", "--json", "--to", address])
      guard let node = try? JSONDecoder().decode(Report.self, from: Data(status.output.utf8)).nodes.first,
        node.peers.count(where: { $0.connected && !$0.address.isEmpty }) == 2
      else { return nil }
      return Dictionary(uniqueKeysWithValues: node.peers.map { ($0.name, $0.address) })
    }
  }

  @Test(arguments: ["--http", "--fix"])
  func aPortIsJudgedByItsAddressAndNotByItsName(option: String) async throws {
    let folder = try TemporaryDirectory()
    let script = """
      cd "$1" && umask 77 && printf %064d 0 >secret && echo 10.9.9.9 localhost.example.test >hosts &&
      exec unshare -mn sh -c 'mount --bind hosts /etc/hosts && exec "$@"' sh \\
        "$0" gateway --to 127.0.0.1:1 --cluster-secret secret \(option) localhost.example.test:0
      """
    let refused = try await shell(script, [folder.path])
    #expect(refused.code == 2 && refused.errors.contains("would serve other hosts without TLS"), "\(refused)")
    withExtendedLifetime(folder) {}
  }

  @Test func aNodeThatOthersCannotDialDoesNotJoin() async throws {
    try await TwoHosts.with { hosts in
      try await withCluster(1) { cluster in
        let (here, there) = (hosts.entering(hosts.names[0]), hosts.entering(hosts.names[1]))
        let first = try cluster.launch("n1", more: ["--listen", "0.0.0.0:7001"], after: here)
        _ = try await first.address()
        let words = ["--data", cluster.path + "/joiner", "--peer", hosts.addresses[0]]
        for (more, advice) in [
          ([], "--listen"), (["--listen", "0.0.0.0:0", "--advertise", "127.0.0.1:0"], "--advertise"),
          (["--listen", "0.0.0.0:7001", "--advertise", "\(hosts.addresses[1]):7999"], "a member cannot dial"),
        ] {
          let refused = try await RialtoProcess(node: words + more, after: there).outcome()
          #expect(refused.code == 2 && refused.errors.contains(advice), "\(refused)")
        }
        func members() async throws -> String {
          try await shell(here, ["status", "--cluster", "--to", "127.0.0.1"]).output
        }
        #expect(!(try await members().contains("joiner")))
        let joiner = try RialtoProcess(node: words + ["--listen", "0.0.0.0:0"], after: there)
        try await eventually("it joins") { try await members().contains("joiner") }
        #expect(first.isRunning && joiner.isRunning)
      }
    }
  }

  @Test func aSecureFounderListensWhereItsPeersCanDialIt() async throws {
    try await TwoHosts.with { hosts in
      try await withCluster(2) { cluster in
        let (here, there) = (hosts.entering(hosts.names[0]), hosts.entering(hosts.names[1]))
        let first = try cluster.launch("n1", more: ["--secure", "--listen", "0.0.0.0:7001"], after: here)
        let second = try cluster.launch("n2", more: ["--secure", "--peer", hosts.addresses[0]], after: there)
        let owner = "export RIALTO_DATA='\(cluster.directory("n1"))'; " + here
        try await eventually("n1's host reaches both") {
          try await shell(owner, ["status", "--cluster"]).output.contains("\(hosts.addresses[1]):")
        }
        #expect(first.isRunning && second.isRunning && !second.errors.contains("cannot dial"))
      }
    }
  }

  /// n1 and n2 share a host and know each other by loopback, which would lead n3 to itself.
  @Test func everybodyIsToldWhatLeadsThere() async throws {
    try await TwoHosts.with { hosts in
      try await withCluster(3) { cluster in
        let (here, there) = (hosts.entering(hosts.names[0]), hosts.entering(hosts.names[1]))
        let first = try cluster.launch("n1", more: ["--listen", "0.0.0.0:7001"], after: here)
        _ = try await first.address()
        let second = try cluster.launch(
          "n2", more: ["--listen", "0.0.0.0:7002", "--peer", "127.0.0.1:7001"], after: here)
        let third = try cluster.launch(
          "n3", more: ["--listen", "0.0.0.0:7001", "--peer", "\(hosts.addresses[0]):7001"], after: there)
        #expect(
          try await peers(of: "127.0.0.1:7001", from: there)
            == ["n1": "\(hosts.addresses[0]):7001", "n2": "\(hosts.addresses[0]):7002"])
        #expect(
          try await peers(of: "127.0.0.1:7001", from: here)
            == ["n2": "127.0.0.1:7002", "n3": "\(hosts.addresses[1]):7001"])
        // The answer fits the host that asks.
        #expect(
          try await peers(of: "\(hosts.addresses[0]):7001", from: there)
            == ["n2": "\(hosts.addresses[0]):7002", "n3": "\(hosts.addresses[1]):7001"])
        for process in [first, second, third] {
          process.signal(SIGTERM)
          #expect(try await process.exitCode() == 0)
        }
      }
    }
  }
}

/// Two simulated hosts with a direct network link between them.
private struct TwoHosts {
  /// Other runs of these tests use other names.
  let names = ["a", "b"].map { "rialto-\($0)-\(getpid())" }
  let addresses = ["10.77.0.1", "10.77.0.2"]

  static let areAllowed = Task {
    let name = "rialto-try-\(getpid())"
    let tried = try? await shell(
      "ip netns add \(name) && { nsenter --net=/run/netns/\(name) ip link set lo up; ip netns del \(name); }")
    return tried?.code == 0
  }

  /// Runs `body` while they are there.
  static func with(_ body: (TwoHosts) async throws -> Void) async throws {
    let hosts = TwoHosts()
    let (names, addresses) = (hosts.names, hosts.addresses)
    try await attempt {
      let made = try await shell(
        """
        set -e
        for name in \(names[0]) \(names[1]); do ip netns add $name; ip -n $name link set lo up; done
        ip -n \(names[0]) link add cable type veth peer name cable netns \(names[1])
        ip -n \(names[0]) addr add \(addresses[0])/24 dev cable
        ip -n \(names[1]) addr add \(addresses[1])/24 dev cable
        for name in \(names[0]) \(names[1]); do ip -n $name link set cable up; done
        """)
      try #require(made.code == 0, "\(made)")
      try await body(hosts)
    } finally: {
      _ = try await shell("ip netns del \(names[0]); ip netns del \(names[1])")
    }
  }

  /// A script that runs `rialto` there.
  func entering(_ name: String) -> String { "exec nsenter --net=/run/netns/\(name) \"$0\" \"$@\"" }
}
