import Gossip
import HeapModule
import Measuring
import Primitives

/// A simulated network with latency, loss and partitions, in virtual time. A link delivers its frames in order.
struct VirtualNetwork {
  struct Delivery {
    var node: Int
    /// As what the receiver knows the sender.
    var from: PeerIndex
    var message: PeerMessage
  }

  private struct Arrival: Comparable {
    var time: UInt64
    var number: UInt64
    var slot: Int
    static func < (left: Arrival, right: Arrival) -> Bool {
      left.time == right.time ? left.number < right.number : left.time < right.time
    }
  }

  let neighbours: [[Int]]
  /// back[node][peer]: as what that neighbour knows the node.
  let back: [[PeerIndex]]
  private var lastArrival: [[UInt64]]
  private var queue = Heap<Arrival>()
  private var slots: [Delivery?] = []
  private var freeSlots: [Int] = []
  private var number: UInt64 = 0
  private var generator: SeededGenerator
  private let plan: ConvergencePlan
  /// The half that each node is in while the network is cut.
  private let half: [Bool]
  var isCut = false

  init(plan: ConvergencePlan, _ generator: inout SeededGenerator) {
    self.plan = plan
    let neighbours = plan.topology.neighbours(count: plan.nodes, &generator)
    self.neighbours = neighbours
    self.generator = generator.split()
    back = neighbours.indices.map { node in
      neighbours[node].map { other in PeerIndex(UInt32(neighbours[other].partitionPoint { $0 >= node })) }
    }
    lastArrival = neighbours.map { Array(repeating: 0, count: $0.count) }
    var half = [Bool](repeating: false, count: plan.nodes)
    for node in ConvergencePlan.Partition.halves(of: plan.nodes, &self.generator)[0] { half[node] = true }
    self.half = half
  }

  var nextTime: UInt64? { queue.min?.time }

  mutating func send(_ message: PeerMessage, from node: Int, to peer: PeerIndex, at now: UInt64) {
    let other = neighbours[node][peer.int]
    // Drawn for every frame, so that a cut does not change the fate of others.
    let isLost = plan.lossPerMillion > 0 && generator.chance(plan.lossPerMillion, of: 1_000_000)
    var trip = plan.latencyMicroseconds
    let spread = trip * plan.jitterPercent / 100
    if spread > 0 { trip = trip - spread + generator.below(2 * spread + 1) }
    guard !isLost, !(isCut && half[node] != half[other]) else { return }
    let time = max(now + trip, lastArrival[node][peer.int])
    lastArrival[node][peer.int] = time
    let delivery = Delivery(node: other, from: back[node][peer.int], message: message)
    let slot: Int
    if let free = freeSlots.popLast() {
      slot = free
      slots[slot] = delivery
    } else {
      slot = slots.count
      slots.append(delivery)
    }
    queue.insert(Arrival(time: time, number: number, slot: slot))
    number += 1
  }

  /// The next frame that arrives; nil if none is in flight, or if a partition has dropped it.
  mutating func receive() -> Delivery? {
    guard let arrival = queue.popMin() else { return nil }
    let delivery = slots[arrival.slot]
    slots[arrival.slot] = nil
    freeSlots.append(arrival.slot)
    if let delivery, isCut, half[delivery.node] != half[neighbours[delivery.node][delivery.from.int]] { return nil }
    return delivery
  }
}
