import Foundation
import Inspect
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import OperatorCommands

/// The results of `diff` for running nodes.
@Suite(.takesTurns) struct ComparisonTests {
  private static func source(_ cluster: TestCluster, _ name: String) async throws -> NodeSource {
    NodeSource(client: try await cluster.connect(name), address: try cluster.address(name))
  }

  private static func compare(_ cluster: TestCluster, _ one: String, _ other: String) async throws -> DiffReport {
    try await Comparison(try await source(cluster, one), try await source(cluster, other)).report()
  }

  private static func order(_ instrument: Dot, _ price: Int64, _ side: Side = .buy) -> EngineCommand {
    .order(
      Order(
        instrument: instrument, account: AccountID(1), side: side, priceTicks: price, quantityLots: 5))
  }

  private static func finding(
    _ cluster: TestCluster, _ name: String, _ cause: String, _ state: String
  ) async throws -> NodeFinding {
    var client = try await cluster.connect(name)
    return try await eventually("\(name) says \(cause), \(state)") {
      do {
        return try await client.findings().last { $0.cause == cause && $0.state == state }
      } catch ClientError.goodbye {
        // It reloads.
        client = try await cluster.connect(name)
        return nil
      }
    }
  }

  /// Who was asked before an origin came, and who is asked for the first time, have the same log of it.
  @Test func aNewOriginIsNoDifference() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      #expect(try await Self.compare(cluster, "n1", "n2").divergence.verdict == .equal)
      try await cluster.start("n4", peers: cluster.names)
      let joiner = try await cluster.connect("n4")
      _ = try await eventually("n4 is a member") {
        let status = try await joiner.status()
        return status.origin != nil && status.ready ? status : nil
      }
      for price in 1...20 { _ = try await joiner.accepted(Self.order(instrument, Int64(price))) }
      var clients = [joiner]
      for name in cluster.names { clients.append(try await cluster.connect(name)) }
      _ = try await clients.quiet()
      let report = try await Self.compare(cluster, "n1", "n3")
      #expect(report.divergence.verdict == .equal, "\(report.lines)")
    }
  }

  /// Found, told with both versions and the member's name, and in the files afterwards.
  @Test func aLogThatWasSignedTwiceIsShown() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let liar = try await cluster.connect("n1")
      var last: [String] = []
      #expect(try await Self.compare(cluster, "n2", "n3").divergence.forks.isEmpty)
      _ = try await liar.inject(.corrupt(.equivocate, seed: 1))
      _ = try await liar.accepted(Self.order(instrument, 100))
      let finding = try await Self.finding(cluster, "n2", "equivocation", "accused")
      _ = try await Self.finding(cluster, "n3", "equivocation", "accused")
      #expect(finding.member == "n1" && finding.text.contains("n1 (member \(cluster.origin("n1")))"))
      let report: DiffReport
      do {
        report = try await eventually("both hold one version") {
          let report = try await Self.compare(cluster, "n2", "n3")
          last = report.lines
          // One node may have dropped its version, and not yet have the other on its disk. That is lag.
          guard let fork = report.divergence.forks.first, (fork.left == .neither) == (fork.right == .neither) else {
            return nil
          }
          return report.divergence.verdict == .equal && fork.log.end != nil ? report : nil
        }
      } catch let error as TimedOut {
        throw TimedOut(description: ([error.description] + last).joined(separator: "\n"))
      }
      let fork = try #require(report.divergence.forks.first)
      #expect(fork.isProven && fork.left == fork.right, "\(last)")
      #expect(Dot(origin: fork.log.origin, sequence: fork.log.sequence).description == finding.entry)
      #expect(fork.entries.left != fork.entries.right && fork.entries.left != nil && fork.entries.right != nil)
      let text = report.lines.joined(separator: "\n")
      for part in ["equivocation", "n1 has signed two versions of", "a view", "in the log of"] {
        #expect(text.contains(part))
      }
      #expect(report.json.text.contains("\"forks\":[{\"author\":\"n1\""))
      _ = try await cluster.stop("n2")
      let file = try DirectorySource(
        try NodeFile(cluster.directory("n2"), genesis: cluster.genesis), label: "file")
      let other = try await Comparison(file, try await Self.source(cluster, "n3")).report()
      #expect(other.divergence.forks.first?.log.first == fork.log.first)
    }
  }

  /// A node that reloads ends its connections: that is no verdict, and says what to do.
  @Test func whoIsInterruptedIsToldToTryAgain() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let (one, other) = (try await Self.source(cluster, "n1"), try await Self.source(cluster, "n2"))
      await one.client.close()
      let error = await #expect(throws: CommandError.self) { try await Comparison(one, other).report() }
      #expect(error?.message == "n1 closed the connection during the comparison")
      #expect(error?.advice?.contains("try again") == true)
    }
  }

  /// Of what a node has fetched again it is shown what it was.
  @Test func whatWasDamagedIsShown() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n2")
      for price in 1...20 { _ = try await client.accepted(Self.order(instrument, Int64(price))) }
      let done = try await client.inject(.corrupt(.alterEntry, seed: 3))
      let place = try #require(done.firstMatch(of: #/entry (\d+-\d+) in/#)?.1)
      _ = try await Self.finding(cluster, "n2", "log_damage", "repaired")
      let report = try await Self.compare(cluster, "n2", "n3")
      let lines = report.repairLines(of: ["n2"])
      #expect(lines.contains { $0.contains("entry \(place) was") && $0.contains("not what was signed by") }, "\(lines)")
      #expect(lines.contains { $0.contains("entry \(place) is") && $0.contains(": signed by") }, "\(lines)")
    }
  }

  /// A fill that was left out is named, regardless of which node published it.
  @Test(arguments: ["n1", "n2"]) func aFillThatWasLeftOutIsNamed(_ home: String) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let victim = try await cluster.connect("n2")
      let client = try await cluster.connect(home)
      let maker = try await client.accepted(Self.order(instrument, 100, .sell)).dot
      _ = try await [client, victim].quiet()
      _ = try await victim.inject(.corrupt(.skipFill, seed: 1))
      let taker = try await client.accepted(Self.order(instrument, 100)).dot
      let finding = try await Self.finding(cluster, "n2", "contradicted", "repaired")
      #expect(
        finding.fill
          == NodeFinding.Fill(
            maker: maker.description, taker: taker.description, priceTicks: 100, quantityLots: 5))
      #expect(finding.text.contains("maker \(maker), taker \(taker)"))
    }
  }
}
