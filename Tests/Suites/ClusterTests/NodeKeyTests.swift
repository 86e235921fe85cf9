import Foundation
import RialtoClient
import Testing

@testable import Provisioning
@testable import Server

/// A client that logs in with a node's key accepts only the nodes of that node's cluster.
@Suite(.takesTurns, .endsIfItHangs) struct NodeKeyTests {
  @Test func anOpenNodeOfAnotherClusterIsRefused() async throws {
    try await withSecureCluster(1) { own in
      try await withCluster(1, salt: 2) { other in
        try await other.startAll()
        for credential in [try own.server("n1").credential, Credential(node: own.key("n1"))] {
          #expect(try await own.connect("n1", with: credential).status().isSecure)
          await #expect(throws: ClientError.self) { try await other.connect("n1", with: credential) }
        }

        func list(at cluster: TestCluster) async throws -> CommandOutcome {
          let arguments = [own.directory("n1") + "/key", "\(try cluster.address("n1"))"]
          return try await shell(#"RIALTO_KEY_FILE=$1 "$0" instrument list --to "$2""#, arguments)
        }
        #expect(try await list(at: other).errors.contains("does not list this node"))
        try FileManager.default.copyItem(atPath: own.path + "/genesis.json", toPath: own.path + "/n1/genesis.json")
        let refused = try await list(at: other)
        #expect(refused.code == 2 && refused.errors.contains("another cluster than the node whose key"), "\(refused)")
        #expect(try await list(at: own).code == 0)
      }
    }
  }

  @Test func onlyNodesThatTheKeysDirectoryListsAreBelieved() async throws {
    try await withCluster(1) { cluster in
      func list(at name: String) async throws -> CommandOutcome {
        let arguments = [cluster.directory("n1") + "/key", "\(try cluster.address(name))"]
        return try await shell(#"RIALTO_KEY_FILE=$1 "$0" instrument list --to "$2""#, arguments)
      }
      try await cluster.start("n1", configure: { ($0.isSecure, $0.remembersAddresses) = (true, true) })
      try await cluster.waitForMembers(["n1"])
      for name in ["observer", "joiner", "stranger"] {
        try FileManager.default.createDirectory(atPath: cluster.directory(name), withIntermediateDirectories: true)
      }
      for name in ["observer", "joiner"] {
        let invitation = try await cluster.invite(name)
        try await cluster.start(
          name, peers: ["n1"], follows: name == "observer",
          configure: { ($0.isSecure, $0.invitation) = (true, invitation.accepted(by: $0.key.publicKey)) })
        try await eventually("\(name) is believed") { try await list(at: name).code == 0 }
      }
      // It has the member list, and so the cluster's id, but nobody has admitted it.
      try await cluster.start("stranger")
      let refused = try await list(at: "stranger")
      #expect(refused.code == 2 && refused.errors.contains("does not list this node"), "\(refused)")
    }
  }

  @Test func anObserversKeyWorksInItsOpenCluster() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let credential = Credential(node: cluster.key("observer"), cluster: cluster.genesis.clusterID)
      #expect(try await cluster.connect("n1", with: credential).status().name == "n1")
    }
  }
}
