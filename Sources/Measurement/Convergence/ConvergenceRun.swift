import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Runs one plan: the real gossip of every node over a virtual network, in virtual time.
///
/// The same plan gives the same outcome on every machine.
/// - Complexity: O(nodes · (entries + ticks · members)) steps; memory O(nodes · links + entries · nodes).
public struct ConvergenceRun {
  private let plan: ConvergencePlan
  private var network: VirtualNetwork
  private var nodes: [GossipNode] = []
  private var outcome: ConvergenceOutcome
  private var now: UInt64 = 0
  private var actions: [GossipAction] = []
  /// Which node each member is.
  private var memberNodes: [Int] = []
  /// entryOf[origin][batch of it]: the measured entry; -1 during the warm-up.
  private var entryOf: [[Int]]
  private var batchesOf: [Int]
  private let ordersPerBatch: Int
  private var firstWritten: UInt64 = 0
  /// Node-entry pairs still to come.
  private var outstanding: Int
  private var isMeasuring = false
  private var started = 0
  private var generator: SeededGenerator

  private static let epochMilliseconds: UInt64 = 1_700_000_000_000
  /// The nodes start one after the other within this time.
  private static let startMicroseconds: UInt64 = 2_000_000
  private static let frameHeaderBytes = 5

  public init(plan: ConvergencePlan) {
    precondition(plan.nodes >= 2 && plan.nodes <= ConvergencePlan.nodesMax)
    precondition(plan.members >= 1 && plan.members <= min(plan.nodes, Limits.membersMax))
    self.plan = plan
    generator = SeededGenerator(seed: plan.seed)
    network = VirtualNetwork(plan: plan, &generator)
    outcome = ConvergenceOutcome(plan: plan)
    outcome.neighboursMean = network.neighbours.reduce(0) { $0 + $1.count } / plan.nodes
    outcome.knew = Array(repeating: ConvergenceOutcome.never, count: plan.entries * plan.nodes)
    outstanding = plan.entries * plan.nodes
    outcome.batchesSent = Array(repeating: 0, count: plan.nodes)
    entryOf = Array(repeating: [], count: plan.members)
    batchesOf = Array(repeating: 0, count: plan.members)
    ordersPerBatch = Self.orders(batchBytes: plan.batchBytes)
    let view = View(number: 0, members: (0..<plan.members).map { OriginIndex(UInt32($0)) })
    let sha = SHA256()
    let starts = (0..<plan.members).map { sha.hash(Array("rialto convergence \($0)".utf8)) }
    let reader = BatchReader(remembers: true)
    memberNodes = (0..<plan.members).map { $0 * plan.nodes / plan.members }
    var originOf = [Int](repeating: -1, count: plan.nodes)
    for (origin, node) in memberNodes.enumerated() { originOf[node] = origin }
    for node in 0..<plan.nodes {
      let me = originOf[node] < 0 ? nil : OriginIndex(UInt32(originOf[node]))
      nodes.append(
        GossipNode(
          me: me, view: view, chainStarts: starts, configuration: plan.gossip, seed: generator.next(), reader: reader))
    }
  }

  /// The number of orders that make a batch of about this size.
  public static func orders(batchBytes: Int) -> Int {
    var builder = BatchBuilder(origin: OriginIndex(0), firstSequence: 1)
    var stamp = Stamp(milliseconds: epochMilliseconds)
    while builder.entries.count < Limits.batchEntriesMax {
      builder.append(Entry(stamp: stamp, payload: payload(UInt64(builder.entries.count))))
      stamp = Stamp(stamp.value + 1)
      if builder.canonicalBytes().count + Signature.byteCount + 3 > batchBytes { break }
    }
    return max(1, builder.entries.count - 1)
  }

  static func payload(_ number: UInt64) -> Payload {
    .command(
      .order(
        Order(
          instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(1_000 + number % 8_192),
          side: number % 2 == 0 ? .buy : .sell, priceTicks: 10_000 + Int64(number % 97),
          quantityLots: 1 + Int64(number % 31))))
  }

  // MARK: Running

  /// - Parameter progress: called periodically with the number of node-entry pairs that are done.
  public mutating func run(progress: (Int, Int) -> Void = { _, _ in }) -> ConvergenceOutcome {
    let warmUp = plan.warmUp * plan.members
    let gap = 1_000_000 / UInt64(max(1, plan.rate))
    let begin = Self.startMicroseconds + 1_000_000
    // Measuring starts when the warm-up has spread.
    let settle = plan.gossip.roundMicroseconds * 5 + plan.latencyMicroseconds * 20
    firstWritten = begin + UInt64(warmUp) * gap + (warmUp > 0 ? settle : 0)
    var writes: [UInt64] = (0..<warmUp).map { begin + UInt64($0) * gap }
    writes += (0..<plan.entries).map { firstWritten + UInt64($0) * gap + generator.below(max(1, gap)) }
    outcome.written = writes.suffix(plan.entries).map { $0 - firstWritten }
    var nextWrite = 0
    // Ticks of different nodes fall apart.
    var ticks = (0..<plan.nodes).map { _ in generator.below(plan.tickMicroseconds) }
    let tickOrder = ticks.indices.sorted { (ticks[$0], $0) < (ticks[$1], $1) }
    ticks = tickOrder.map { ticks[$0] }
    var tickIndex = 0
    var tickBase: UInt64 = 0
    let lastWrite = writes.last ?? begin
    let healed = plan.partition.map { firstWritten + $0.startMicroseconds + $0.lengthMicroseconds } ?? 0
    let deadline = max(lastWrite, healed) + ConvergencePlan.drainRounds * plan.gossip.roundMicroseconds
    var steps = 0
    while outstanding > 0 || nextWrite < writes.count {
      let tickTime = tickBase + ticks[tickIndex]
      let writeTime = nextWrite < writes.count ? writes[nextWrite] : .max
      let time = min(tickTime, writeTime, network.nextTime ?? .max)
      guard time <= deadline else { break }
      now = time
      if !isMeasuring, now >= firstWritten { isMeasuring = true }
      startNodes()
      cut()
      if network.nextTime == time {
        if let delivery = network.receive() { deliver(delivery) }
      } else if writeTime == time {
        write(nextWrite, warmUp: warmUp)
        nextWrite += 1
      } else {
        let node = tickOrder[tickIndex]
        nodes[node].tick(nowMicroseconds: now, &actions)
        carryOut(node)
        tickIndex += 1
        if tickIndex == plan.nodes {
          tickIndex = 0
          tickBase += plan.tickMicroseconds
        }
      }
      steps += 1
      if steps % 200_000 == 0 { progress(outcome.knew.count - outstanding, outcome.knew.count) }
    }
    outcome.resultHash = resultHash()
    return outcome
  }

  /// Links each node whose time has come to its neighbours that run already.
  private mutating func startNodes() {
    while started < plan.nodes, now * UInt64(plan.nodes) >= Self.startMicroseconds * UInt64(started) {
      let isMember = relays(started)
      for (peer, other) in network.neighbours[started].enumerated() where other < started {
        let isOtherMember = relays(other)
        nodes[started].linkUp(PeerIndex(UInt32(peer)), isMember: isOtherMember)
        nodes[other].linkUp(network.back[started][peer], isMember: isMember)
      }
      started += 1
    }
  }

  /// Followers stand for the members of a larger cluster. Unlike real observers, they have links to each other.
  private func relays(_ node: Int) -> Bool { nodes[node].me != nil || !nodes[node].gossip.authorReachesAll }

  private mutating func cut() {
    guard let partition = plan.partition, isMeasuring else { return }
    let since = now - firstWritten
    network.isCut =
      since >= partition.startMicroseconds && since < partition.startMicroseconds + partition.lengthMicroseconds
  }

  private mutating func write(_ index: Int, warmUp: Int) {
    let origin = index < warmUp ? index % plan.members : Int(generator.below(UInt64(plan.members)))
    let node = memberNodes[origin]
    entryOf[origin].append(index < warmUp ? -1 : index - warmUp)
    let first = UInt64(batchesOf[origin])
    batchesOf[origin] += 1
    let payloads = (0..<UInt64(ordersPerBatch)).map { Self.payload(first * 31 + $0) }
    let batch = nodes[node].publish(
      payloads, wallMilliseconds: Self.epochMilliseconds + now / 1_000, nowMicroseconds: now, &actions)
    if index >= warmUp {
      let bytes = Self.bytes(of: batch.sealed)
      outcome.payloadBytes += UInt64(bytes)
      outcome.frames.append((node, bytes))
    }
    note(node)
    carryOut(node)
  }

  private mutating func deliver(_ delivery: VirtualNetwork.Delivery) {
    if case .batch(let sealed) = delivery.message {
      if measured(sealed) { outcome.payloadCopies += 1 } else { outcome.warmUpCopies += 1 }
    }
    nodes[delivery.node].receive(delivery.message, from: delivery.from, nowMicroseconds: now, &actions)
    note(delivery.node)
    carryOut(delivery.node)
  }

  private func entry(_ origin: OriginIndex, _ first: UInt64) -> Int {
    entryOf[origin.int][Int(first - 1) / ordersPerBatch]
  }

  private func measured(_ sealed: SealedBatch) -> Bool {
    guard let header = try? BatchHeader(canonicalBytes: sealed.bytes) else { return false }
    return entry(header.origin, header.firstSequence) >= 0
  }

  /// When the node took in what it has taken in.
  private mutating func note(_ node: Int) {
    for batch in nodes[node].takeAccepted() {
      let entry = entry(batch.origin, batch.firstSequence)
      guard entry >= 0 else { continue }
      outcome.knew[entry * plan.nodes + node] = UInt32(clamping: now - firstWritten - outcome.written[entry])
      outstanding -= 1
    }
  }

  private mutating func carryOut(_ node: Int) {
    var last: PeerIndex?
    for action in actions {
      guard case .send(let peer, let message) = action else { continue }
      if isMeasuring, last != peer { outcome.traffic.messages += 1 }
      last = peer
      count(message, from: node)
      network.send(message, from: node, to: peer, at: now)
    }
    actions.removeAll(keepingCapacity: true)
  }

  private static func bytes(of sealed: SealedBatch) -> Int {
    varintBytes(sealed.view) + Signature.byteCount + varintBytes(UInt64(sealed.bytes.count)) + sealed.bytes.count
  }

  private static func varintBytes(_ value: UInt64) -> Int {
    max(1, (UInt64.bitWidth - value.leadingZeroBitCount + 6) / 7)
  }

  private mutating func count(_ message: PeerMessage, from node: Int) {
    guard isMeasuring else { return }
    switch message {
    case .batch(let sealed):
      guard measured(sealed) else { return }
      outcome.traffic.batches += 1
      outcome.batchesSent[node] += 1
      outcome.traffic.batchBytes += UInt64(Self.bytes(of: sealed) + Self.frameHeaderBytes)
    case .digest, .vector:
      outcome.traffic.rounds += 1
      outcome.traffic.roundBytes += UInt64(message.body.count + Self.frameHeaderBytes)
    default:
      switch message {
      case .announce: outcome.traffic.announcements += 1
      case .request: outcome.traffic.requests += 1
      case .prune: outcome.traffic.prunes += 1
      default: break
      }
      outcome.traffic.control += 1
      outcome.traffic.controlBytes += UInt64(message.body.count + Self.frameHeaderBytes)
    }
  }

  private func resultHash() -> Hash256 {
    var writer = ByteWriter(reserving: outcome.knew.count * 4 + 64)
    for time in outcome.knew { writer.writeFixed(time) }
    let traffic = outcome.traffic
    let counts = [
      traffic.batches, traffic.batchBytes, traffic.control, traffic.controlBytes, traffic.rounds, traffic.roundBytes,
      outcome.payloadCopies, outcome.payloadBytes, outcome.warmUpCopies,
    ]
    for value in counts { writer.writeFixed(value) }
    return SHA256().hash(writer.bytes)
  }
}
