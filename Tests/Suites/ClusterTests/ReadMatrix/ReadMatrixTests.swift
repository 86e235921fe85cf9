import ArgumentParser
import Commands
import EventLog
import Foundation
import Inspect
import TestSupport
import Testing

@testable import Replica
@testable import RialtoClient
@testable import Server

/// Tests every kind of read under every fault. The answer must equal a healthy node's answer, be refused, or say what
/// it lacks.
///
/// One cluster has a node for each fault. The member n1 gives the reference answers. The nodes from n4 on are
/// observers, so that entries become final while those nodes are stalled.
@Suite(.runsAlone, .endsIfItHangs) struct ReadMatrixTests {
  private static let faults: [(name: String, fault: MatrixNode.Fault?)] = [
    ("n1", nil), ("n2", nil), ("n3", .freshCut), ("n4", .stalled(.journal)), ("n5", .stalled(.file)),
    ("n6", .stalled(.tables)), ("n7", .rebuild), ("n8", .oldCut), ("n9", .joinFromSnapshot),
  ]

  /// - Parameter before: the right answer from before the faults; nil if the read names a later item.
  private static func allows(
    _ reported: Reported, to read: MatrixRead, at fault: MatrixNode.Fault?, right: Reported?, before: Reported?
  ) -> Bool {
    guard let answer = reported.answer else { return fault != nil && !reported.isCrowded }
    guard let fault else { return answer == right?.answer && reported.caveat == nil && !reported.isStale }
    if answer == right?.answer || reported.caveat != nil { return true }
    if reported.isStale, !reported.isDenial || read.denial != .needsMajority { return true }
    // The one allowance: a node answers from its own state for two seconds after a cut.
    return fault == .freshCut && (before.map { answer == $0.answer } ?? (read.denial == .needsNothing))
  }

  @Test(.needsOptimisedCode) func everyAnswerIsRightOrSaysThatItCannotBe() async throws {
    try await withCluster(3) { cluster in
      var items = try await start(cluster)
      let nodes = try await Self.faults.concurrently { try await MatrixNode($0.name, $0.fault, in: cluster) }
        .sorted { $0.name < $1.name }
      try await attempt {
        try await rest(cluster, nodes)
        let before = try await items.reads.ask(nodes[0])
        try await withFaults(cluster) {
          try await items.addRound("during", cluster)
          let changes = try await items.changes(at: cluster.connect("n1"))
          try await rest(cluster, nodes.filter { ![.freshCut, .oldCut, .rebuild].contains($0.fault) })
          try expectEnrolment(items, changes)
          let reads = items.reads
          let right = try await reads.ask(nodes[0])
          for (name, reported) in right {
            #expect(reported.caveat == nil && reported.isDenial == name.contains("absent"), "\(name): \(reported)")
          }
          // An observer takes no command, so its targets stay open.
          async let observed: Void = check(changes + reads, at: Array(nodes[3...]), right: right)
          try await check(reads, at: Array(nodes[1...2]), right: right, before: before)
          try await observed
          try await expectFaultsHaveLasted(cluster, items)
          // The members log changes, which would show in their reads.
          try await check(changes, at: [nodes[2]])
          for (name, reported) in try await changes.ask(nodes[1]) {
            #expect(reported.caveat == nil && !reported.isDenial, "\(name): \(reported)")
          }
        }
      } finally: {
        try await nodes.concurrently { await $0.gateway.stop() }
      }
    }
  }

  private func check(
    _ reads: [MatrixRead], at nodes: [MatrixNode], right: [String: Reported] = [:], before: [String: Reported] = [:]
  ) async throws {
    try await nodes.concurrently { node in
      // At a stale node, queries and market data answer from the old state. Commands must warn of that.
      let reads = reads.filter { node.fault != .oldCut || $0.surface == .command }
      let answers = try await reads.ask(node)
      let column = node.fault.map { "\($0)" } ?? "no fault"
      for read in reads {
        let (reported, expected) = (try #require(answers[read.name]), right[read.name])
        if Self.allows(reported, to: read, at: node.fault, right: expected, before: before[read.name]) { continue }
        Issue.record("\(column): \(read.name): \(reported); a healthy node: \(expected as Any)")
      }
    }
  }

  // MARK: The cluster

  private func start(_ cluster: TestCluster) async throws -> MatrixItems {
    func start(_ name: String, _ fault: MatrixNode.Fault?) async throws {
      let server = try await cluster.start(
        name, peers: name == "n1" ? [] : ["n1"], follows: !cluster.names.contains(name), snapshotSeconds: 1,
        configure: {
          if fault == .joinFromSnapshot { ($0.fetchesHistory, $0.retainedEntries) = (false, 0) }
        })
      if name != "n1" { try await server.shortenMemory() }
    }
    for (name, fault) in Self.faults { try await start(name, fault) }
    let joiner = try cluster.server("n9")
    try await joiner.loop.submit { joiner.history.suspend() }.get()
    try await expectWriters(cluster, cluster.names)
    var items = try await MatrixItems(cluster)
    try await items.addRound("before", cluster)
    let (client, second) = (try await cluster.connect("n1"), Checkpoint.number(closing: items.orders[1].entry.stamp))
    _ = try await [client].rested()
    try await eventually("a snapshot has the items") {
      try await client.briefStatus().snapshotNumber >= second
    }
    // The others keep their whole logs, so n9 must be told to take a snapshot. Its tables are still empty.
    try await joiner.loop.submit { joiner.replica.snapshots.isWanted = true }.get()
    try await eventually("n9 has joined") { cluster.log.contains("open orders from another member") }
    try await joiner.shortenMemory()
    return items
  }

  /// Waits until no more entries come, and all of them are final at these nodes.
  private func rest(_ cluster: TestCluster, _ nodes: [MatrixNode]) async throws {
    let entries = try await [cluster.connect("n1"), cluster.connect("n2")].rested()[0].entries
    for node in nodes {
      let client = try await cluster.connect(node.name)
      try await eventually("all is final at \(node.name)") {
        try await client.progress().finalEntries == entries
      }
    }
  }

  private func withFaults(_ cluster: TestCluster, _ body: () async throws -> Void) async throws {
    try await cluster.server("n3").withBeliefHeld {
      let linked = Self.faults.map(\.name).filter { $0 != "n3" && $0 != "n8" }
      try await cluster.partition([linked, ["n3"], ["n8"]])
      try await expectWriters(cluster, ["n1", "n2"])
      // A stalled node could not store the new view.
      for name in linked {
        let client = try await cluster.connect(name)
        try await eventually("\(name) is in the new view") { try await client.briefStatus().writers.count == 2 }
      }
      try await cluster.server("n7").holdInRebuild()
      try await cluster.server("n4").withStalled(.journal) {
        try await cluster.server("n5").withStalled(.file) { try await cluster.server("n6").withStalled(.tables, body) }
      }
    }
  }

  private func expectFaultsHaveLasted(_ cluster: TestCluster, _ items: MatrixItems) async throws {
    for case (let name, let fault?) in Self.faults {
      let (server, client) = (try cluster.server(name), try await cluster.connect(name))
      switch fault {
      case .stalled:
        #expect(try await server.loop.submit { server.readModel.state.order(items.orders[2].dot) == nil }.get())
        #expect(
          try await server.loop.submit { server.disk.history.historyPosition.stamp }.get() < items.orders[2].entry.stamp
        )
        // Memory has these answers, so a stall is no reason to refuse them.
        try await client.waitUntilFinal(items.orders[2].entry, timeoutMilliseconds: 1_000)
        #expect(try await client.order(.dot(items.orders[3].dot), level: .final).status == .open)
      case .freshCut:
        try await eventually("n3 believes that it is current") { try await client.staleness() == nil }
        #expect(try await client.staleness(askingMajority: true) != nil)
      case .oldCut: #expect(try await client.staleness() != nil)
      case .rebuild: #expect(try await !client.briefStatus().serves)
      case .joinFromSnapshot: #expect(try await client.briefStatus().history.historySinceMilliseconds ?? 0 > 0)
      }
    }
  }

  // MARK: Enrolment

  private func expectEnrolment(_ items: MatrixItems, _ changes: [MatrixRead]) throws {
    let fault = Query.fault(.links([]))
    expectEveryKind(in: items.queries + [.peers, .findings, fault, .flip(StateFlip.allCases[0], seed: 0)])
    expectEveryKind(in: items.historyQueries, after: [HistoryQuery.mark])
    expectEveryKind(in: items.listQueries)
    expectEveryKind(in: items.moneyQueries + [.force(Transfer(.deposit, 1, of: 1, id: "d"))])
    expectEveryKind(in: items.readModelQueries)
    expectEveryKind(in: items.comparisons + [.derivedFills(from: 1, count: 1)])

    let rows = (items.commandReads + changes).map { $0.name + " " }
    func expectRows(below command: any ParsableCommand.Type, _ prefix: String) {
      for child in command.configuration.subcommands {
        let name = prefix + child._commandName
        if MatrixItems.otherCommands.contains(name) { continue }
        #expect(rows.contains { $0.hasPrefix(name + " ") }, "give `\(name)` a row, or add it to `otherCommands`")
        expectRows(below: child, name + " ")
      }
    }
    expectRows(below: Rialto.self, "")

    // A switch over text serves these routes, so only its source lists them.
    let source = try Repository.text(of: "Sources/Gateway/Routes/OwnRoutes.swift")
    let served = source.matches(of: #/case \("(\w+)", \d\)/#).map { String($0.1) }
    #expect(Set(served) == Set(MatrixItems.ownRoutes.read + MatrixItems.ownRoutes.other))
  }

  /// Expects a query of each kind that the decoder knows.
  private func expectEveryKind<Asked: ByteCodable>(in asked: [Asked], after prefix: [UInt8] = []) {
    let asked = asked.map { query in
      var writer = ByteWriter()
      query.write(to: &writer)
      return writer.bytes[prefix.count]
    }
    for kind in UInt8.min ... .max where !asked.contains(kind) {
      let result = Result { try (prefix + [kind]).decode { (reader) throws(CodecError) in try Asked(from: &reader) } }
      if case .failure(CodecError.unknown) = result { continue }
      Issue.record("kind \(kind) of \(Asked.self) has no row")
    }
  }
}
