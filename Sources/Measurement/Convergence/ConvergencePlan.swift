import Gossip
import Primitives

/// The parameters of one gossip measurement (a point): the network, the gossip settings and the write load.
public struct ConvergencePlan: Hashable, Sendable {
  public var seed: UInt64 = 1
  public var nodes = 25
  /// How many of them are members, who write; the others follow. Spread evenly.
  public var members = 25
  public var topology = Topology.full
  /// One way, mean.
  public var latencyMicroseconds: UInt64 = 33_000
  /// A frame's delay deviates from the latency by up to this percentage, uniformly distributed.
  public var jitterPercent: UInt64 = 0
  /// Lost frames per million.
  public var lossPerMillion: UInt64 = 0
  /// Batches a second, of all members together.
  public var rate = 100
  /// Batches to measure.
  public var entries = 500
  /// Batches of each member before these, from which the trees grow; they are not measured.
  public var warmUp = 8
  /// The size of one batch on the wire, signature included; as near as whole orders come to it.
  public var batchBytes = 256
  /// Timers are looked at so often.
  public var tickMicroseconds: UInt64 = 10_000
  public var gossip = GossipConfiguration()
  /// Halves of the nodes that do not hear each other for a while; nil for none.
  public var partition: Partition?
  /// Nodes are processes, linked over loopback: topology, latency, jitter and loss are what they are there.
  public var isReal = false

  public struct Partition: Hashable, Sendable {
    /// After the first measured batch.
    public var startMicroseconds: UInt64
    public var lengthMicroseconds: UInt64
    public init(startMicroseconds: UInt64, lengthMicroseconds: UInt64) {
      self.startMicroseconds = startMicroseconds
      self.lengthMicroseconds = lengthMicroseconds
    }

    /// Splits the nodes at random.
    public static func halves(of nodes: Int, _ generator: inout SeededGenerator) -> [ArraySlice<Int>] {
      var order = Array(0..<nodes)
      for index in order.indices.dropFirst().reversed() { order.swapAt(index, Int(generator.below(UInt64(index + 1)))) }
      return [order.prefix(nodes / 2), order.dropFirst(nodes / 2)]
    }
  }

  public init() {}

  /// From the first measured batch to when the last one is written, about.
  public var lastsMicroseconds: UInt64 { UInt64(entries) * 1_000_000 / UInt64(max(1, rate)) }

  /// When a process receives the batch with this index: at a random moment within the batch's time slot.
  public func dueMicroseconds(ofBatch index: Int, _ generator: inout SeededGenerator) -> UInt64 {
    let gap = 1_000_000 / UInt64(max(1, rate))
    return UInt64(index) * gap + generator.below(max(1, gap))
  }

  public static let nodesMax = 2_000
  /// Rounds after the last batch in which what is missing may still come.
  static let drainRounds: UInt64 = 200
}

/// The result of one `ConvergencePlan`. Times are simulated, unless the plan runs real processes.
public struct ConvergenceOutcome: Sendable {
  public var plan: ConvergencePlan
  public var neighboursMean = 0
  /// knew[entry * nodes + node]: microseconds from writing until the node had it; `never` if it did not get it.
  public var knew: [UInt32] = []
  /// When each entry was written, microseconds after the first.
  public var written: [UInt64] = []
  /// The node that wrote each entry, and the size of its frame; empty if the nodes are processes.
  package var frames: [(author: Int, bodyBytes: Int)] = []
  /// Batch frames that arrived of measured entries, and payload bytes of one copy of each, summed.
  public var payloadCopies: UInt64 = 0
  public var payloadBytes: UInt64 = 0
  public var warmUpCopies: UInt64 = 0
  public var traffic = Traffic()
  /// The batch frames that each node sent; empty if the nodes do not count them.
  public var batchesSent: [UInt64] = []
  /// Nil if the nodes are simulated.
  public var real: Real?
  public var resultHash = Hash256.zero

  public static let never = UInt32.max

  public init(plan: ConvergencePlan) { self.plan = plan }

  /// The frames and bytes that were sent from the first measured batch until the last batch had propagated.
  public struct Traffic: Hashable, Sendable {
    public var batches: UInt64 = 0
    public var batchBytes: UInt64 = 0
    /// Announcements, requests, ends of answers, and what keeps the trees.
    public var control: UInt64 = 0
    public var controlBytes: UInt64 = 0
    /// All frames to one peer in one turn count once, digests and vectors included.
    public var messages: UInt64 = 0
    /// Parts of `control`.
    public var announcements: UInt64 = 0
    public var requests: UInt64 = 0
    public var prunes: UInt64 = 0
    /// Digests and vectors: what a round costs whether anything is written or not.
    public var rounds: UInt64 = 0
    public var roundBytes: UInt64 = 0
  }

  /// The counters of all processes together, from the first measured batch until everything was final everywhere.
  public struct Real: Hashable, Sendable {
    /// Microseconds until an entry was final at every node, of each that was, ascending.
    public var finalEverywhere: [UInt32] = []
    /// Sent between nodes: batches, acks and promises, announcements, digests, failure detection.
    public var bytes: UInt64 = 0
    public var messages: UInt64 = 0
    /// Empty if the nodes do not count kinds.
    public var framesByKind: [String: UInt64] = [:]
    /// Batches that were received more than once, including those of checkpoints.
    public var duplicates: UInt64 = 0
    public var cpuMilliseconds: UInt64 = 0
    /// The part of it that was spent in the kernel.
    public var systemMilliseconds: UInt64 = 0
    public var measuredMilliseconds: UInt64 = 0
    /// The machine's load before the measuring (of one minute, in hundredths).
    public var loadHundredths: UInt64 = 0
    /// From the start of the warm-up on.
    public var writersDropped: UInt64 = 0

    public init() {}

    /// Thousandths of a core.
    public var cpuPermille: UInt64 { cpuMilliseconds * 1_000 / max(1, measuredMilliseconds) }

    /// The growth of the counters since an earlier reading, with the load of that reading.
    public func since(_ earlier: Real) -> Real {
      var spent = self
      for counter in [
        \Real.bytes, \.messages, \.duplicates, \.cpuMilliseconds, \.systemMilliseconds, \.measuredMilliseconds,
      ] {
        spent[keyPath: counter] -= earlier[keyPath: counter]
      }
      spent.framesByKind.merge(earlier.framesByKind, uniquingKeysWith: -)
      spent.loadHundredths = earlier.loadHundredths
      return spent
    }
  }

  /// The entries that were written during a partition, and the time from its healing until all nodes had them.
  public struct Healing: Hashable, Sendable {
    public var entries: Int
    /// Those that were everywhere before the end.
    public var early: Int
    /// Microseconds after the end, ascending.
    public var after: [UInt32]
  }

  /// Nil without a partition.
  public var healing: Healing? {
    guard let partition = plan.partition else { return nil }
    let end = partition.startMicroseconds + partition.lengthMicroseconds
    var healing = Healing(entries: 0, early: 0, after: [])
    for entry in 0..<entries where written[entry] >= partition.startMicroseconds && written[entry] < end {
      healing.entries += 1
      let time = knew[entry * plan.nodes..<(entry + 1) * plan.nodes].max() ?? 0
      guard time != Self.never else { continue }
      let there = written[entry] + UInt64(time)
      if there < end { healing.early += 1 } else { healing.after.append(UInt32(clamping: there - end)) }
    }
    healing.after.sort()
    return healing
  }

  public var entries: Int { written.count }

  /// The batches that have no times, because a writer was dropped: they were refused, or void and resubmitted.
  public var untimed: Int { plan.entries - entries }

  /// Until everybody had it, of each entry that got everywhere, ascending.
  public var everywhere: [UInt32] {
    (0..<entries).map { knew[$0 * plan.nodes..<($0 + 1) * plan.nodes].max() ?? 0 }.filter { $0 != Self.never }.sorted()
  }

  public var missing: Int { knew.count { $0 == Self.never } }

  /// Rounds that have begun when this much time has passed.
  public func rounds(_ microseconds: UInt32) -> UInt64 {
    (UInt64(microseconds) + plan.gossip.roundMicroseconds - 1) / plan.gossip.roundMicroseconds
  }

  /// Hundredths of a copy that a node other than the author got of an entry, on average.
  public var copiesPercent: UInt64 {
    payloadCopies * 100 / UInt64(max(1, entries * (plan.nodes - 1)))
  }

  /// The busiest node's share of all batch frames, in millionths; nil if none was counted.
  public var busiestPerMillion: UInt64? {
    batchesSent.max().flatMap { $0 > 0 ? $0 * 1_000_000 / batchesSent.reduce(0, +) : nil }
  }

  /// The same in percent of an even share.
  public var busiestPercentOfMean: UInt64? { busiestPerMillion.map { $0 * UInt64(plan.nodes) / 10_000 } }

  /// Bytes for spreading (batches, announcements, requests, trees) in percent of one payload for each other node.
  public var bytesPercent: UInt64 {
    (traffic.batchBytes + traffic.controlBytes) * 100 / max(1, payloadBytes * UInt64(plan.nodes - 1))
  }

  /// The same with the digests and vectors of that time.
  public var allBytesPercent: UInt64 {
    (traffic.batchBytes + traffic.controlBytes + traffic.roundBytes) * 100
      / max(1, payloadBytes * UInt64(plan.nodes - 1))
  }

  /// Tenths of a message for each entry. A simulation leaves out digests and vectors; processes count everything.
  public var messagesPerEntryTenths: UInt64 {
    if let real { return real.messages * 10 / UInt64(max(1, plan.entries)) }
    return (traffic.batches + traffic.control) * 10 / UInt64(max(1, entries))
  }
}
