import Foundation
import FoundationNetworking
import TestSupport
import Testing

@testable import CommandSupport
@testable import Directories

/// A node that serves HTTP from its own process.
@Suite(.takesTurns, .endsIfItHangs) struct NodeGatewayTests {
  /// Where a node says that it answers.
  private func place(_ node: RialtoProcess) async throws -> String? {
    struct Said: Decodable { var http: String? }
    _ = try await node.address()
    return try JSONDecoder().decode(Said.self, from: Data(node.output.utf8)).http
  }

  @Test func aNodeSaysWhereItAnswersAndStopsWithItsClients() async throws {
    try await withCluster(1) { cluster in
      let node = try cluster.launch("n1", more: ["--http", "127.0.0.1:0"])
      let place = try #require(try await place(node))
      #expect(NodeDirectory(path: cluster.directory("n1")).running?.http == place)
      let url = try #require(URL(string: "http://\(place)/api/v3/time"))
      let (data, _) = try await URLSession.shared.data(from: url)
      #expect(String(decoding: data, as: UTF8.self).hasPrefix("{\"serverTime\":"))
      try await eventually("it says whom it trusts") { node.errors.contains("demo keys are accepted") }
      // The session keeps its connection.
      node.signal(SIGTERM)
      #expect(try await node.exitCode() == 0)
      #expect(NodeDirectory(path: cluster.directory("n1")).running == nil)
    }
  }

  @Test func aNodeWithoutItSaysNothingOfIt() async throws {
    try await withCluster(1) { cluster in
      let node = try cluster.launch("n1")
      #expect(try await place(node) == nil && !node.errors.contains("HTTP"))
      #expect(NodeDirectory(path: cluster.directory("n1")).running?.http == nil)
    }
  }

  @Test func aNodeWhosePortIsTakenEnds() async throws {
    try await withCluster(2) { cluster in
      let first = try cluster.launch("n1", more: ["--http", "127.0.0.1:0"])
      let taken = try #require(try await place(first))
      let second = try cluster.launch("n2", more: ["--http", taken])
      #expect(try await second.exitCode() == 2)
      #expect(second.errors.contains("cannot listen on \(taken)"), "\(second.errors)")
      #expect(!FileManager.default.fileExists(atPath: NodeDirectory(path: cluster.directory("n2")).runningPath))
    }
  }
}
