import CommandSupport
import Foundation
import TestSupport
import Testing
import Wire

/// `--to` takes the names of nodes.
@Suite(.takesTurns, .endsIfItHangs) struct NodeNamesTests {
  @Test func aNameSelectsANodeOfTheLocalCluster() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      try await cluster.command("instrument define BTC-USD --to n3")
      try await cluster.command("order place buy 1 --price 5 --client-id bid --to n2 --wait-final 60s")
      let story = try await cluster.command("explain bid --account 1 --json --to n2").json()
      #expect(story["entered_at"] as? String == "n2", "\(story)")
      try await cluster.command("flow random --count 3 --wait-final 60s --to n1,\(try cluster.address("n3"))")
      try await cluster.command("export orders --to n2")

      for command in ["book", "status", "top --once", "export orders", "flow random", "leave", "account list"] {
        let errors = try await cluster.command(command + " --to n7", code: 2).errors
        #expect(errors.contains("'n7' is neither a node") && errors.contains("n1, n2, n3"), "\(command): \(errors)")
      }
      #expect(try await cluster.command("book --to n1,n7", code: 2).errors.contains("'n7' is neither"))

      #expect(try await cluster.run("kill", "n3").code == 0)
      #expect(try await cluster.command("book --to n3", code: 2).errors.contains("n3 is not running"))
      let places = try await NodeNames.resolve(["n3", "n1", "localhost"], in: ClusterDirectory(path: cluster.path))
      let expected: [NodePlace] = [
        .stopped(name: "n3", directory: cluster.path + "/n3"), .address(try cluster.address("n1")),
        .address(Address(host: "localhost", port: 7001)),
      ]
      #expect(places == expected)
    }
  }

  @Test func aWordThatIsANodeAndAHostIsRefused() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      #expect(try await cluster.run("add", "localhost").code == 0)
      let address = try cluster.address("localhost")
      let errors = try await cluster.command("instrument list --to localhost", code: 2).errors
      #expect(errors.contains("Write localhost:7001 for the host, or \(address) for the node."), "\(errors)")
      try await cluster.command("instrument list --to localhost:\(address.port)")
    }
  }

  @Test func aListOfHostsOutlastsANameThatDoesNotResolve() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("instrument list --to \(try cluster.address("n1")),gone.invalid")
    }
  }

  @Test func thisHostsNodeKnowsTheNamesOfItsMembers() async throws {
    try await BackgroundCluster.with(nodes: 2) { cluster in
      let status = #"RIALTO_DATA="$1/n1" "$0" status --json --to "#
      let asked = try await shell(status + "n2", [cluster.path])
      let names = (try asked.json()["nodes"] as? [[String: Any]])?.map { $0["name"] as? String }
      #expect(names == ["n2"], "\(asked)")
      let unknown = try await shell(status + "n7", [cluster.path])
      #expect(unknown.code == 2 && unknown.errors.contains("Name one of n1, n2"), "\(unknown)")
    }
  }
}
