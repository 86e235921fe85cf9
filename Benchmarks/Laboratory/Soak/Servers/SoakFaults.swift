import Commands
import Foundation
import Measuring
import RialtoClient
import Server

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

    /// The first round has only these, so that a minute covers them.
    static let basic = Array(allCases.prefix(5))
    var keepsProcess: Bool { [.pause, .cut, .deaf].contains(self) }
  }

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
        group.addTask { [self] in try await inflict(kind, on: node, for: time) }
      }
    }
    try await servers.waitUntilHealthy()
    venue.recorder.log("all nodes are healthy")
    for kind in first == .outage ? [first] : kinds { venue.recorder.count(kind.rawValue) }
  }

  private func inflict(_ kind: Kind, on node: SoakServer, for time: Duration) async throws {
    switch kind {
    case .kill, .outage, .absence, .replace, .restart:
      try await node.stop(kind == .restart ? SIGTERM : SIGKILL)
      try await Task.sleep(for: time)
      if kind == .replace { try FileManager.default.removeItem(atPath: node.dataPath) }
      try servers.start(node)
    case .pause:
      node.signal(SIGSTOP)
      try await Task.sleep(for: time)
      node.signal(SIGCONT)
    case .cut, .deaf:
      let others = servers.nodes.filter { $0 !== node }.compactMap { try? KeyFile.load($0.dataPath + "/key").publicKey }
      try await cut(node, others.map { CutLink(node: $0.nodeID, direction: kind == .cut ? .both : .inbound) })
      try await Task.sleep(for: time)
      try await cut(node, [])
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

  private func cut(_ node: SoakServer, _ links: [CutLink]) async throws {
    try await servers.insist(on: "cutting links", at: [node]) { node in
      try await servers.askAsAdmin(node) { try await $0.inject(.links(links)) }
    }
  }
}
