import Foundation
import RialtoClient
import Storage
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// Secure mode is a property of the cluster, so losing a file on one disk does not turn it off.
@Suite(.takesTurns, .endsIfItHangs) struct StayingSecureTests {
  /// As a node that is not secure and dials over TLS, as it does between hosts.
  private func knockOpen(_ cluster: TestCluster, as name: String, at target: String) async throws -> Refusal? {
    try await cluster.knock(cluster.memberHandshake(name), at: target, gate: ShownEvidence(bytes: [0]))
  }

  @Test func aNodeThatLostItsDiskDoesNotComeBackOpen() async throws {
    try await withSecureCluster(3) { cluster in
      let address = try cluster.address("n3")
      try await cluster.stop("n3")
      try FileManager.default.removeItem(atPath: cluster.directory("n3"))
      #expect(try await knockOpen(cluster, as: "n3", at: "n1") == Denial.plainNode.refusal)
      try await cluster.waitForWriters(["n1", "n2"])
      // At its old address, where the others dial it.
      try await cluster.start("n3", peers: ["n1"], configure: { $0.listen = address })
      #expect(try await cluster.waitUntilStopped("n3")?.contains("--secure") == true)
      #expect(try Store.openReadOnly(directory: cluster.directory("n3")).heads.isEmpty)
      try await cluster.startSecure("n3")
      try await cluster.waitForMembers(cluster.names)
    }
  }

  @Test func aClusterBecomesSecureNodeByNodeAndStaysSo() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1")
      try await cluster.stop("n1")
      try await cluster.start("n2")
      // The second start is in the midst of the transition.
      for _ in 0..<2 {
        try await cluster.stop("n1")
        try await cluster.startSecure("n1", peers: ["n2"])
        try await cluster.waitForMembers(cluster.names)
      }
      await #expect(throws: ClientError.self) { _ = try await cluster.invite("n3") }
      try await cluster.stop("n2")
      try await cluster.startSecure("n2")
      try await cluster.waitForMembers(cluster.names)
      for name in cluster.names { try await cluster.stop(name) }
      try await cluster.startSecure("n1")
      #expect(try await knockOpen(cluster, as: "n2", at: "n1") == Denial.plainNode.refusal)
    }
  }

  @Test func aBackupRemembersThatItsNodeWasSecure() async throws {
    try await withSecureCluster(1) { cluster in
      try await cluster.stop("n1")
      let (directory, file) = (cluster.directory("n1"), SecureFile(in: cluster.directory("n1")))
      try FileManager.default.removeItem(atPath: directory + "/secure")
      #expect(!file.isRemembered, "the operator has undone it")
      try FileManager.default.removeItem(atPath: directory + "/journal")
      #expect(file.isRemembered)
      try file.create()
      #expect(!file.isInTransition)
    }
  }
}
