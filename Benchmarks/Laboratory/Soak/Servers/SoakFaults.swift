import ClusterCommands
import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient
import Server
import Synchronization

/// Injects faults into the nodes of a soak, ends the faults, and upgrades the nodes.
struct SoakFaults: Sendable {
  /// The kinds of `cluster corrupt` from which a flip is drawn. If the book has no such item, a balance is hit.
  private static let flips: [CorruptionKind] =
    [.one(.bitflipBook), .one(.bitflipBalance)] + StateFlip.allCases.map { .state($0) }
  /// A node checks its whole book in ten seconds.
  private static let selfCheckSeconds = 15

  private let venue: SoakVenue
  private let seconds: Int
  private let rate: Int
  private let start = ContinuousClock.now
  private var random: SeededGenerator
  private var servers: SoakServers { venue.servers }

  init(_ venue: SoakVenue, seconds: Int, rate: Int, random: SeededGenerator) {
    (self.venue, self.seconds, self.rate, self.random) = (venue, seconds, rate, random)
  }

  /// The first node and the gateway keep their processes for now, so that a leak has time to show.
  private var isMeasuring: Bool { .now < start + .seconds(SoakReport.measuredSeconds(of: seconds)) }

  /// Returns when the time is over, and all servers are healthy and upgraded.
  mutating func run() async throws {
    var due = SoakFault.basic.shuffled(using: &random)
    due += SoakFault.allCases.filter { !due.contains($0) }.shuffled(using: &random)
    while .now < start + .seconds(seconds) || !servers.isUpgraded {
      try await Task.sleep(for: .milliseconds(random.pick(500...2_500)))
      if .now > start + .seconds(seconds) / 4, let old = servers.all.first(where: \.isOld) { try await upgrade(old) }
      // A fault that cannot happen yet keeps its place.
      if !due.contains(where: isPossible) {
        due += SoakFault.allCases.filter { !due.contains($0) }.shuffled(using: &random)
      }
      if let index = due.firstIndex(where: isPossible) { try await strike(due.remove(at: index)) }
    }
  }

  private func isPossible(_ kind: SoakFault) -> Bool {
    // The previous release gives false answers after a flip.
    .now + kind.leastTime < start + .seconds(seconds) && (servers.isUpgraded || kind != .flip)
      && (servers.nodes[0].machine != nil || !kind.needsMachine) && !(isMeasuring && kind.endsMeasuredProcess)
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

  private mutating func victims(of first: SoakFault) -> [(server: SoakServer, kind: SoakFault)] {
    var kinds = [first]
    switch first {
    case .gatewayKill: return [(servers.gateway, first)]
    case .rollingRestart: return servers.all.map { ($0, first) }
    case .blackout: return servers.nodes.map { ($0, first) }
    case .outage, .majorityPowerCut: kinds = servers.nodes.dropFirst().map { _ in first }
    default:
      // Further nodes get other faults at the same time, as long as a majority stays healthy.
      let others = random.pick(0...(servers.nodes.count - 3) / 2)
      kinds += SoakFault.companions.filter(isPossible).shuffled(using: &random).prefix(others)
    }
    var healthy = servers.nodes
    let spared = isMeasuring ? servers.nodes[0] : nil
    return kinds.map { kind in
      let node = random.one(of: healthy.filter { kind.keepsProcess || $0 !== spared })
      healthy.removeAll { $0 === node }
      return (node, kind)
    }
  }

  private mutating func strike(_ first: SoakFault) async throws {
    let victims = victims(of: first)
    let asked = victims.filter { $0.kind != .flip && servers.isUpgraded }.map(\.server)
    try await SoakAsker.ask(asked, of: venue, rate: rate, random: random.split()) {
      venue.recorder.begin(fault: first.rawValue)
      for together in first == .rollingRestart ? victims.map({ [$0] }) : [victims] { try await inflict(together) }
    }
    for kind in Set(victims.map(\.kind)) { venue.recorder.count(kind.rawValue) }
  }

  private mutating func inflict(_ victims: [(server: SoakServer, kind: SoakFault)]) async throws {
    try await withThrowingDiscardingTaskGroup { group in
      for (server, kind) in victims {
        let isShort = kind == .rollingRestart || random.chance(1, of: 4)
        let time = kind.leastTime + .milliseconds(isShort ? random.pick(50...500) : random.pick(1_000...7_000))
        venue.recorder.announce(
          "\(server.name): \(kind.rawValue), \(DisplayUnit.usAsMs.format(time / .milliseconds(1))) s")
        let seed = random.next()
        group.addTask { [self] in try await inflict(kind, on: server, for: time, seed: seed) }
      }
    }
    try await servers.waitUntilHealthy()
    if victims.contains(where: { !$0.server.isNode }) { try await waitForGateway() }
    venue.recorder.log("all nodes are healthy")
  }

  /// Returns a second after the gateway serves again, so that its first answers are judged.
  private func waitForGateway() async throws {
    try await servers.insist(on: "a request after the restart", at: [servers.gateway]) { [venue] gateway in
      try await onThread {
        _ = try SignedHTTP(gateway, key: venue.key(of: SoakVenue.maker)).value(of: "GET /api/v3/account")
      }
    }
    try await Task.sleep(for: .seconds(1))
  }

  private func inflict(_ kind: SoakFault, on node: SoakServer, for time: Duration, seed: UInt64) async throws {
    var random = SeededGenerator(seed: seed)
    let (own, others) = ([node].compactMap(\.machine), servers.nodes.filter { $0 !== node }.compactMap(\.machine))
    switch kind {
    case .kill, .outage, .absence, .replace, .restart, .gatewayKill, .rollingRestart:
      try await node.stop([.restart, .rollingRestart].contains(kind) ? SIGTERM : SIGKILL)
      try await Task.sleep(for: time)
      if kind == .replace {
        try FileManager.default.removeItem(atPath: node.dataPath)
        // Once their last old member is replaced, the others adopt a protocol version that its program lacks.
        node.upgrade()
        node.expectedFindings.store(1, ordering: .relaxed)
      }
      try servers.start(node)
    case .pause:
      node.signal(SIGSTOP)
      try await Task.sleep(for: time)
      node.signal(SIGCONT)
    case .deaf: try await cut(from: others, towards: own, for: time)
    case .mute: try await cut(from: own, towards: others, for: time)
    case .oneWayLink: try await cut(from: own, towards: [random.one(of: others)], for: time)
    case .slowDisk:
      try node.machine?.delaySyncs(milliseconds: random.one(of: [10, 50, 200, 800]))
      try await Task.sleep(for: time)
      try node.machine?.delaySyncs(milliseconds: 0)
    case .stalledDisk: try await stall([.journal, .database, .syncs], of: node, for: time)
    case .stalledJournal: try await stall(.journal, of: node, for: time)
    case .stalledDatabase: try await stall(.database, of: node, for: time)
    case .powerCut, .majorityPowerCut, .blackout:
      try await cutPower(of: node, &random)
      try await Task.sleep(for: time)
      try servers.start(node)
    case .cut:
      try await cut(node, links(of: node))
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

  private func cut(from senders: [SoakMachine], towards receivers: [SoakMachine], for time: Duration) async throws {
    for sender in senders { try sender.cut(towards: receivers) }
    try await Task.sleep(for: time)
    for sender in senders { try sender.cut(towards: []) }
  }

  private func stall(_ parts: SoakMachine.Stall, of node: SoakServer, for time: Duration) async throws {
    try node.machine?.stall(parts)
    try await Task.sleep(for: time)
    try node.machine?.stall([])
  }

  /// A sync takes a millisecond, so a cut at a random moment would seldom find one. The disk therefore fails first.
  private func cutPower(of node: SoakServer, _ random: inout SeededGenerator) async throws {
    try node.machine?.stall(.syncs)
    try await Task.sleep(for: .milliseconds(250))
    try await node.stop(SIGKILL)
    for (file, loss) in try node.machine?.loseUnsyncedWrites(&random) ?? [] where loss.bytes > 0 {
      venue.recorder.log("\(node.name): \(file) has lost \(loss.bytes) bytes; torn writes: \(loss.tornWrites)")
      venue.recorder.count("lost_bytes", loss.bytes)
      venue.recorder.count("torn_writes", loss.tornWrites)
    }
  }

  /// A damaged book may give false answers until the node notices. So the node is cut off from finality for that long,
  /// and the checker has no answer to excuse.
  private func flipBit(of node: SoakServer, after time: Duration, seed: UInt64) async throws {
    try await cut(node, links(of: node))
    try await Task.sleep(for: max(time, .seconds(1)))
    let kind = Self.flips[Int(seed % UInt64(Self.flips.count))]
    let known = node.expectedFindings.add(1, ordering: .relaxed).oldValue
    let done = try await ask(node, "flipping a bit") { client -> String in
      do {
        return try await kind.inject(into: client, run: nil, seed: seed)
      } catch ClientError.requestRefused(let refusal) where refusal.cause == .notFound {
        return try await client.inject(.corrupt(.bitflipBalance, seed: seed))
      }
    }
    venue.recorder.log("\(node.name): \(done ?? kind.name)")
    func hasFound() async throws -> Bool {
      try await ask(node, "counting findings") { try await $0.briefStatus().findingsTotal } ?? .max > known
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

  private func links(of node: SoakServer) -> [CutLink] {
    let others = servers.nodes.filter { $0 !== node }.compactMap { try? KeyFile.load($0.dataPath + "/key").publicKey }
    return others.map { CutLink(node: $0.nodeID, direction: .both) }
  }

  private func cut(_ node: SoakServer, _ links: [CutLink]) async throws {
    try await servers.insist(on: "cutting links", at: [node]) { node in
      try await servers.askAsAdmin(node) { try await $0.inject(.links(links)) }
    }
  }
}
