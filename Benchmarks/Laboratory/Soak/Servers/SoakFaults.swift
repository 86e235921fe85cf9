import Commands
import Foundation
import Measuring
import RialtoClient
import Server
import Synchronization

/// Harms the nodes of a soak, heals them, and upgrades them.
///
/// The first node and the gateway are never restarted for a fault, so that a leak has the whole run to show.
struct SoakFaults: Sendable {
  enum Kind: String, CaseIterable {
    case kill = "killed"
    case pause = "paused"
    case cut = "cut off"
    case fullDisk = "disk full"
    case replace = "replaced"
    case restart = "restarted"
    case deaf = "hears nothing"
    case outage = "majority killed"
    case absence = "down for longer than --keep"
    case flip = "bit flipped"

    /// The first round has only these, so that a minute covers them.
    static let basic = Array(allCases.prefix(5))
    var keepsProcess: Bool { [.pause, .cut, .deaf].contains(self) }
  }

  /// The kinds of `cluster corrupt` from which a flip is drawn. If the book has no such item, a balance is hit.
  private static let flips: [CorruptionKind] =
    [.one(.bitflipBook), .one(.bitflipBalance)] + StateFlip.allCases.map { .state($0) }
  /// A node checks its whole book in ten seconds.
  private static let selfCheckSeconds = 15

  let venue: SoakVenue
  let seconds: Int
  var random: SeededGenerator
  private var servers: SoakServers { venue.servers }

  /// Returns when the time is over, and all servers are healthy and upgraded.
  mutating func run() async throws {
    let start = ContinuousClock.now
    var due = Kind.basic.shuffled(using: &random)
    while .now < start + .seconds(seconds) || !servers.isUpgraded {
      try await Task.sleep(for: .milliseconds(random.pick(1_000...5_000)))
      if .now > start + .seconds(seconds) / 4, let old = servers.all.first(where: \.isOld) { try await upgrade(old) }
      if due.isEmpty { due = Kind.allCases.shuffled(using: &random) }
      let kind = due.removeLast()
      if kind == .flip, !servers.isUpgraded { continue }
      if .now + Self.leastTime(of: kind) < start + .seconds(seconds) { try await strike(kind) }
    }
  }

  private static func leastTime(of kind: Kind) -> Duration {
    .seconds(kind == .absence ? SoakServers.keepSeconds + 15 : 0)
  }

  private func upgrade(_ server: SoakServer) async throws {
    venue.recorder.announce("\(server.name): upgraded")
    venue.recorder.begin(fault: "upgraded")
    try await server.stop(SIGTERM)
    server.upgrade()
    try servers.start(server)
    try await servers.waitUntilHealthy()
    venue.recorder.count("upgraded")
  }

  /// Further nodes get other faults at the same time, as long as a majority stays healthy.
  private mutating func strike(_ first: Kind) async throws {
    let others = random.pick(0...(servers.nodes.count - 3) / 2)
    var kinds = [first] + (0..<others).map { _ in random.one(of: Kind.basic) }
    if first == .outage { kinds = servers.nodes.dropFirst().map { _ in .outage } }
    venue.recorder.begin(fault: first.rawValue)
    var healthy = servers.nodes
    try await withThrowingDiscardingTaskGroup { group in
      for kind in kinds {
        let node = random.one(of: healthy.filter { kind.keepsProcess || $0 !== servers.nodes[0] })
        healthy.removeAll { $0 === node }
        let milliseconds = random.chance(1, of: 4) ? random.pick(50...500) : random.pick(1_000...7_000)
        let time = Self.leastTime(of: kind) + .milliseconds(milliseconds)
        venue.recorder.announce(
          "\(node.name): \(kind.rawValue), \(DisplayUnit.usAsMs.format(time / .milliseconds(1))) s")
        let seed = kind == .flip ? random.next() : 0
        group.addTask { [self] in try await inflict(kind, on: node, for: time, seed: seed) }
      }
    }
    try await servers.waitUntilHealthy()
    venue.recorder.log("all nodes are healthy")
    for kind in first == .outage ? [first] : kinds { venue.recorder.count(kind.rawValue) }
  }

  private func inflict(_ kind: Kind, on node: SoakServer, for time: Duration, seed: UInt64) async throws {
    switch kind {
    case .kill, .outage, .absence, .replace, .restart:
      try await node.stop(kind == .restart ? SIGTERM : SIGKILL)
      try await Task.sleep(for: time)
      if kind == .replace {
        try FileManager.default.removeItem(atPath: node.dataPath)
        node.expectedFindings.store(0, ordering: .relaxed)
      }
      try servers.start(node)
    case .pause:
      node.signal(SIGSTOP)
      try await Task.sleep(for: time)
      node.signal(SIGCONT)
    case .cut, .deaf:
      try await cut(node, links(of: node, isBothWays: kind == .cut))
      try await Task.sleep(for: time)
      try await cut(node, [])
    case .flip: try await flipBit(of: node, after: time, seed: seed)
    case .fullDisk:
      // The kernel then refuses every write beyond that place in a file. The node's messages still fit.
      let logged = try FileManager.default.attributesOfItem(atPath: node.logPath)[.size] as? Int ?? 0
      try await servers.run(
        program: "/usr/bin/env", ["prlimit", "--pid=\(node.pid ?? 0)", "--fsize=\(logged + 16_384)"])
      try await Task.sleep(for: time)
      try servers.checkProcesses()
      try await node.stop(SIGTERM)
      try servers.start(node)
    }
  }

  /// A damaged book may give false answers until the node notices. So the node is cut off from finality for that long,
  /// and the checker has no answer to excuse.
  private func flipBit(of node: SoakServer, after time: Duration, seed: UInt64) async throws {
    try await cut(node, links(of: node, isBothWays: true))
    try await Task.sleep(for: max(time, .seconds(1)))
    let kind = Self.flips[Int(seed % UInt64(Self.flips.count))]
    let known = node.expectedFindings.add(1, ordering: .relaxed).oldValue
    let done = try await ask(node, "flipping a bit") { client -> String in
      do {
        return try await kind.inject(into: client, run: nil, seed: seed)
      } catch ClientError.requestRefused(let refusal) where refusal.code == .notFound {
        return try await client.inject(.corrupt(.bitflipBalance, seed: seed))
      }
    }
    venue.recorder.log("\(node.name): \(done ?? kind.name)")
    func hasFound() async throws -> Bool {
      try await ask(node, "counting findings") { try await $0.briefStatus().findingsTotal } != known
    }
    let isFound = try await poll(seconds: Self.selfCheckSeconds, everyMilliseconds: 250) {
      try await hasFound() ? true : nil
    }
    guard isFound == nil else { return try await cut(node, []) }
    // A tentative order may have carried the bit into the hash. Then only a false checkpoint would show it.
    venue.recorder.announce("\(node.name): its self-check has found nothing; restarting it")
    try await node.stop(SIGKILL)
    try servers.start(node)
    if try await !hasFound() { node.expectedFindings.store(known, ordering: .relaxed) }
  }

  private func ask<Value>(
    _ node: SoakServer, _ what: String, _ work: (RialtoClient) async throws -> Value
  ) async throws -> Value? {
    try await servers.insist(on: what, at: [node]) { try await servers.askAsAdmin($0, work) }
  }

  private func links(of node: SoakServer, isBothWays: Bool) -> [CutLink] {
    let others = servers.nodes.filter { $0 !== node }.compactMap { try? KeyFile.load($0.dataPath + "/key").publicKey }
    return others.map { CutLink(node: $0.nodeID, direction: isBothWays ? .both : .inbound) }
  }

  private func cut(_ node: SoakServer, _ links: [CutLink]) async throws {
    try await servers.insist(on: "cutting links", at: [node]) { node in
      try await servers.askAsAdmin(node) { try await $0.inject(.links(links)) }
    }
  }
}
