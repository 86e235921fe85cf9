import RialtoClient

/// The entries that a node has accepted over one connection, and whose rejection it may not have reported yet.
///
/// If the connection is lost, the flow looks their outcomes up at its end.
struct UnconfirmedEntries: Sendable {
  /// From this many on, the flow asks the node which of them are final.
  static let countUsual = 100
  static let countMax = 10_000

  /// In the order of their timestamps.
  private(set) var entries: [Acceptance] = []
  /// The newest entry that found no room; zero once it is confirmed.
  private var omitted = Stamp.zero

  var isComplete: Bool { omitted == .zero }
  var isEmpty: Bool { entries.isEmpty && isComplete }
  var needsConfirmation: Bool { entries.count >= Self.countUsual || !isComplete }

  mutating func add(_ entry: Acceptance) {
    if entries.count < Self.countMax { entries.append(entry) } else { omitted = entry.stamp }
  }

  /// The node has reported all rejections up to this timestamp.
  mutating func confirm(through final: Stamp) {
    entries.removeFirst(entries.firstIndex { $0.stamp > final } ?? entries.count)
    if omitted <= final { omitted = .zero }
  }

  /// The node has reported the rejection of this entry, and so all earlier ones.
  mutating func confirm(through rejected: Dot) {
    entries.removeAll { $0.dot.origin == rejected.origin && $0.dot.sequence <= rejected.sequence }
  }
}

extension Acceptance {
  /// The entries of an operation with this many rows, of which this is the last.
  func rows(_ count: Int) -> LazyMapSequence<Range<Int>, Acceptance> {
    (0..<count).lazy.map { row in
      Acceptance(dot: Dot(origin: dot.origin, sequence: dot.sequence - UInt64(count - 1 - row)), stamp: stamp)
    }
  }
}
