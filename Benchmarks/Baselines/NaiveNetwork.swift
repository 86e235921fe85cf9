import HeapModule
import Primitives
import Simulator

/// The clock, links and disks of a naive design, which behave as the simulator's do under the same profile.
///
/// A link delivers its frames in order and loses none. Computation takes no time.
final class NaiveNetwork {
  private struct Event: Comparable {
    let at: UInt64
    let number: Int
    let body: () -> Void

    static func < (left: Event, right: Event) -> Bool { (left.at, left.number) < (right.at, right.number) }
    static func == (left: Event, right: Event) -> Bool { left.number == right.number }
  }

  let nodes: Int
  private(set) var now: UInt64 = 0
  /// Frame headers included.
  private(set) var sentBytes = 0
  private let delay: ClosedRange<Int>
  private let sync: ClosedRange<Int>
  private let bytesPerMicrosecond: Int?
  private var generator: SeededGenerator
  private var events = Heap<Event>()
  private var scheduled = 0
  /// By sender and receiver.
  private var lastArrival: [UInt64]

  init(_ profile: SimulationProfile, seed: UInt64) {
    (nodes, bytesPerMicrosecond) = (profile.nodes, profile.bytesPerMicrosecond)
    delay = Int(profile.latencyMin)...Int(profile.latencyMax)
    sync = Int(profile.syncMin)...Int(profile.syncMax)
    generator = SeededGenerator(seed: seed)
    lastArrival = Array(repeating: 0, count: profile.nodes * profile.nodes)
  }

  func after(_ microseconds: UInt64, _ body: @escaping () -> Void) {
    scheduled += 1
    events.insert(Event(at: now + microseconds, number: scheduled, body: body))
  }

  func afterSync(_ body: @escaping () -> Void) { after(UInt64(generator.pick(sync)), body) }

  /// A node's message to itself costs nothing.
  func send(bodyBytes: Int = 0, from: Int, to: Int, arrive: @escaping () -> Void) {
    guard from != to else { return after(0, arrive) }
    sentBytes += SentFrames.headerBytes + bodyBytes
    let (link, trip) = (from * nodes + to, UInt64(generator.pick(delay)))
    let transmission = bytesPerMicrosecond.map { UInt64(bodyBytes / $0) } ?? 0
    let arrival = max(now + trip, lastArrival[link]) + transmission
    lastArrival[link] = arrival
    after(arrival - now, arrive)
  }

  /// Handles events until the condition holds or none is left, and discards the rest.
  func run(until isDone: () -> Bool = { false }) {
    while !isDone(), let event = events.popMin() {
      now = event.at
      event.body()
    }
    events = Heap()
  }
}
