import EventLog
import Gossip
import Membership
import Primitives

/// Measures the cost of anti-entropy: one of two nodes lacks entries that the other holds, and a digest is sent.
public enum RepairMeasurement {
  public static let sizes: [UInt64] = [1, 1_000, 1_000_000]
  public static let latencyMicroseconds: UInt64 = 1_000
  private static let entriesPerBatch = 1_000
  /// By then it counts as never.
  private static let microsecondsMax: UInt64 = 120_000_000

  public struct Outcome: Hashable, Sendable {
    public var missing: UInt64
    /// From the sending of the digest that finds it until the last entry is there; nil if it never was.
    public var repairedMicroseconds: UInt64?
    /// Bytes of all frames that both sides sent during the repair.
    public var bytes: UInt64 = 0
    public var frames: UInt64 = 0
    /// Bytes of the batches alone.
    public var payloadBytes: UInt64 = 0
    /// Bytes of a round in which both nodes hold the same entries.
    public var equalBytes: UInt64 = 0
    public var equalFrames: UInt64 = 0
  }

  private struct Pair {
    var nodes: [GossipNode]
    var queue: [(time: UInt64, to: Int, message: PeerMessage)] = []
    var next = 0
    var bytes: UInt64 = 0
    var frames: UInt64 = 0
    var now: UInt64 = 0

    mutating func carryOut(_ actions: [GossipAction], of node: Int) {
      for action in actions {
        guard case .send(_, let message) = action else { continue }
        bytes += UInt64(message.body.count + 5)
        frames += 1
        queue.append((now + latencyMicroseconds, 1 - node, message))
      }
    }

    /// Runs the timers of the node that lacks entries, and lets this much time pass.
    mutating func tick(for microseconds: UInt64) {
      var actions: [GossipAction] = []
      nodes[1].tick(nowMicroseconds: now, &actions)
      carryOut(actions, of: 1)
      deliver(before: now + microseconds)
    }

    /// Everything that arrives before `end`.
    mutating func deliver(before end: UInt64) {
      while next < queue.count, queue[next].time < end {
        let item = queue[next]
        next += 1
        now = item.time
        var actions: [GossipAction] = []
        nodes[item.to].receive(item.message, from: PeerIndex(0), nowMicroseconds: now, &actions)
        carryOut(actions, of: item.to)
      }
      now = end
    }
  }

  /// - Parameter missing: entries of one origin that the other node lacks.
  /// - Complexity: O(entries).
  public static func run(missing: UInt64, seed: UInt64) -> Outcome {
    let reader = BatchReader(remembers: false)
    let start = SHA256().hash(Array("rialto repair".utf8))
    let view = View(number: 0, members: [OriginIndex(0)])
    let configuration = GossipConfiguration()
    var pair = Pair(
      nodes: [0, 1].map { index in
        GossipNode(
          me: index == 0 ? OriginIndex(0) : nil, view: view, chainStarts: [start], configuration: configuration,
          seed: seed &+ UInt64(index), reader: reader)
      })
    // Written while there is no link: nothing is pushed.
    var written: UInt64 = 0
    var payloadBytes: UInt64 = 0
    var milliseconds: UInt64 = 1_700_000_000_000
    while written < missing {
      let count = min(missing - written, UInt64(entriesPerBatch))
      let payloads = (0..<count).map { ConvergenceRun.payload(written + $0) }
      var unsent: [GossipAction] = []
      let batch = pair.nodes[0].publish(payloads, wallMilliseconds: milliseconds, nowMicroseconds: 0, &unsent)
      payloadBytes += UInt64(PeerMessage.batch(batch.sealed).body.count)
      written += count
      // No batch spans two seconds.
      milliseconds += 1_000
    }
    for index in 0..<2 { pair.nodes[index].linkUp(PeerIndex(0), isMember: index == 1) }
    var outcome = Outcome(missing: missing, payloadBytes: payloadBytes)
    // Only the node that lacks it starts rounds: the time is from its first digest.
    let origin = OriginIndex(0)
    while pair.nodes[1].held(origin) < missing, pair.now < microsecondsMax { pair.tick(for: 1_000) }
    if pair.nodes[1].held(origin) == missing { outcome.repairedMicroseconds = pair.now }
    pair.deliver(before: pair.now + 50_000)
    outcome.bytes = pair.bytes
    outcome.frames = pair.frames
    // Late enough for the next round, and nothing else is due.
    pair.deliver(before: pair.now + configuration.roundMicroseconds)
    pair.bytes = 0
    pair.frames = 0
    pair.tick(for: 50_000)
    outcome.equalBytes = pair.bytes
    outcome.equalFrames = pair.frames
    return outcome
  }
}
