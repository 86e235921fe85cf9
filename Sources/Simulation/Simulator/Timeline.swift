import Primitives
import Replica

/// The most recent frames and events of one node, for debugging.
package struct Timeline {
  static let momentsMax = 64
  static let eventsMax = 256

  package struct Moment {
    package var at: UInt64
    package var what: What
  }

  package enum What {
    case received(from: Int, type: UInt8, bytes: Int)
    case sent(to: Int, type: UInt8, bytes: Int)
    case submitted(submission: Int, commands: Int)
    case accepted(first: Dot, count: Int)
    case refused(String)
    case sync(microseconds: UInt64)
    case synced
    case finalised(through: Stamp, count: Int)
    case linkUp(Int)
    case linkDown(Int, String)
    case noticed(Notice)
    case said(String)
  }

  /// Frames and syncs by themselves: what happened before a cluster stood still would be lost among heartbeats.
  private var traffic = Ring(placesMax: Self.momentsMax)
  private var other = Ring(placesMax: Self.eventsMax)
  private var count = 0
  /// Called for each moment.
  package var listener: ((What) -> Void)?

  mutating func note(_ what: What, at: UInt64) {
    listener?(what)
    let moment = Moment(at: at, what: what)
    if what.isTraffic { traffic.append(moment, count) } else { other.append(moment, count) }
    count += 1
  }

  /// Oldest first.
  package var ordered: [Moment] {
    (traffic.places + other.places).sorted { $0.count < $1.count }.map(\.moment)
  }

  /// Without frames, syncs and orders, oldest first.
  package var events: [Moment] { other.places.sorted { $0.count < $1.count }.map(\.moment) }

  private struct Ring {
    let placesMax: Int
    private(set) var places: [(count: Int, moment: Moment)] = []
    private(set) var next = 0

    mutating func append(_ moment: Moment, _ count: Int) {
      if places.count < placesMax { places.append((count, moment)) } else { places[next] = (count, moment) }
      next = (next + 1) % placesMax
    }
  }
}

extension Timeline.What {
  private static let frameNames: [UInt8: String] = [
    0x10: "batch", 0x11: "heartbeat", 0x12: "announce", 0x13: "request", 0x14: "digest", 0x15: "vector",
    0x16: "addresses", 0x17: "served", 0x1c: "word", 0x1d: "prune", 0x37: "tally",
  ]

  fileprivate var isTraffic: Bool {
    switch self {
    case .received, .sent, .submitted, .accepted, .refused, .sync, .synced, .finalised: true
    case .linkUp, .linkDown, .noticed, .said: false
    }
  }

  private static func name(_ type: UInt8) -> String { frameNames[type] ?? "frame \(type)" }

  package var text: String {
    switch self {
    case .received(let from, let type, let bytes): "← n\(from + 1) \(Self.name(type)) (\(bytes.byteText))"
    case .sent(let to, let type, let bytes): "→ n\(to + 1) \(Self.name(type)) (\(bytes.byteText))"
    case .submitted(let submission, let commands): "client: submission \(submission), \(commands.counted("command"))"
    case .accepted(let first, let count): "accepted \(count) from \(first) on"
    case .refused(let reason): "refused: \(reason)"
    case .sync(let microseconds): "sync begins, \(microseconds) µs"
    case .synced: "synced"
    case .finalised(let through, let count): "final through \(through): \(count) more"
    case .linkUp(let peer): "link to n\(peer + 1) is up"
    case .linkDown(let peer, let reason): "link to n\(peer + 1) is down: \(reason)"
    case .noticed(let notice): notice.description
    case .said(let text): text
    }
  }
}
