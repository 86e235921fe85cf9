import RialtoClient

/// Compares the books of a cluster's nodes. `ClusterVerdict` rests on it.
///
/// Nodes are compared at a checkpoint, because a checkpoint does not change while orders arrive. An idle cluster
/// creates no checkpoints, so nodes that have the same entries must also have the same current book.
package struct Agreement: Sendable {
  package enum Verdict: String, Sendable {
    case agrees, differs
    /// Its newest checkpoint is some seconds older than that of another node.
    case behind
    /// It was not compared with another node.
    case unknown
  }

  package struct Node: Sendable {
    package let reading: NodeReading
    package fileprivate(set) var verdict = Verdict.unknown
    /// The checkpoint that decided its verdict; nil if its present book did, or nothing.
    package fileprivate(set) var checkpoint: CheckpointHashes?
    fileprivate var isCompared = false
    /// Whether it differs, and more than half of the nodes that it was compared with agree with each other.
    fileprivate(set) var isOutvoted = false

    /// Whether it differs, or cannot trust its own book.
    package var hasFault: Bool { verdict == .differs || !reading.status.serves }
    package var bookHash: String? {
      reading.status.serves ? checkpoint?.bookHash.description ?? reading.status.bookHash : nil
    }
  }

  /// Nodes close a checkpoint within milliseconds of each other. A node that lacks more seconds than this is behind.
  private static let slackSeconds: UInt64 = 2

  /// In the order of the readings.
  package let nodes: [Node]
  /// The newest checkpoint that all nodes have. Nodes that are behind count only if one node alone is ahead of them.
  package let checkpoint: UInt64?

  package init(_ readings: [NodeReading]) {
    let sound = readings.filter(\.status.serves)
    let ends = sound.compactMap(\.newestCheckpoint).sorted()
    let second = ends.suffix(2).first ?? 0
    let common = sound.filter { !Self.isBehind($0, second) }.compactMap(\.newestCheckpoint).min()
    nodes = readings.map { $0.status.serves ? Self.judge($0, among: sound, at: common, ends) : Node(reading: $0) }
    checkpoint = common
  }

  static func isBehind(_ own: UInt64, _ other: UInt64) -> Bool { own < other && other - own > slackSeconds }

  /// After an idle time, a node that closes a checkpoint a moment later than others has only an old one.
  private static func isBehind(_ reading: NodeReading, _ other: UInt64) -> Bool {
    isBehind(max(reading.newestCheckpoint ?? 0, Stamp(reading.status.finalStamp).second), other)
  }

  private static func hasMajority<Value: Equatable>(_ values: [Value]) -> Bool {
    values.contains { value in 2 * values.count(where: { $0 == value }) > values.count }
  }

  /// - Parameters:
  ///   - all: includes `own`.
  ///   - ends: their newest checkpoints, ascending.
  private static func judge(_ own: NodeReading, among all: [NodeReading], at common: UInt64?, _ ends: [UInt64]) -> Node
  {
    var node = Node(reading: own)
    func decisive(_ reading: NodeReading) -> [CheckpointHashes] {
      [reading[ends.first], reading[common] ?? reading.checkpoints?.last].compactMap(\.self)
    }
    func hashes(at checkpoint: CheckpointHashes) -> [Hash256] { all.compactMap { $0[checkpoint.number]?.hash } }
    // Without a majority for one version nobody knows which is right, and all of them differ.
    func differs(_ checkpoint: CheckpointHashes) -> Bool {
      let hashes = hashes(at: checkpoint)
      return 2 * hashes.count(where: { $0 == checkpoint.hash }) <= hashes.count
    }
    for checkpoint in decisive(own) {
      if differs(checkpoint) {
        let isOutvoted = hasMajority(hashes(at: checkpoint))
        return Node(reading: own, verdict: .differs, checkpoint: checkpoint, isCompared: true, isOutvoted: isOutvoted)
      }
      if hashes(at: checkpoint).count > 1 || all.count == 1 { node.checkpoint = checkpoint }
    }
    // A node that differs at a checkpoint says nothing about another node's book.
    let sources = all.filter { own.status.holdsSameEntries(as: $0.status) }.filter {
      $0.status.bookHash == own.status.bookHash || !decisive($0).contains(where: differs)
    }
    let twins = sources.map(\.status)
    // In another view a log may end elsewhere.
    let books = twins.filter { $0.isAtRest && $0.view == own.status.view }.map(\.bookHash)
    if own.status.isAtRest, 2 * books.count(where: { $0 == own.status.bookHash }) <= books.count {
      return Node(reading: own, verdict: .differs, isCompared: true, isOutvoted: hasMajority(books))
    }
    node.isCompared =
      all.count > 1 && (node.checkpoint != nil || twins.count { $0.bookHash == own.status.bookHash } > 1)
    if own.checkpoints != nil, isBehind(own, ends.last ?? 0) {
      node.verdict = .behind
    } else if node.isCompared || all.count == 1 {
      node.verdict = .agrees
    }
    return node
  }

  package var hasFault: Bool { nodes.contains(where: \.hasFault) }
  /// How many nodes were compared with another one.
  package var compared: Int { nodes.count(where: \.isCompared) }
  /// Whether a comparison has found no fault. A single node needs none.
  package var holds: Bool { !hasFault && (compared > 0 || nodes.count == 1) }
  package var isUnanimous: Bool { holds && nodes.allSatisfy { $0.verdict == .agrees } }
}

extension NodeStatus {
  /// Whether its entries alone decide its book: all are applied and final.
  fileprivate var isAtRest: Bool { self.applied == self.entries && self.tentative == 0 }
}
