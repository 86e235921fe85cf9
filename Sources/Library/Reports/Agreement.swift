import RialtoClient

/// Decides whether the nodes of a cluster agree. All commands and the web page use this verdict.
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
  private let unreached: Int

  /// - Parameter unreached: how many more nodes should have answered.
  package init(_ readings: [NodeReading], unreached: Int = 0) {
    let sound = readings.filter(\.status.serves)
    let ends = sound.compactMap(\.newestCheckpoint).sorted()
    let common = ends.suffix(2).first.flatMap { second in ends.first { !Self.isBehind($0, second) } }
    nodes = readings.map { $0.status.serves ? Self.judge($0, among: sound, at: common, ends) : Node(reading: $0) }
    (checkpoint, self.unreached) = (common, unreached)
  }

  static func isBehind(_ own: UInt64, _ other: UInt64) -> Bool { own < other && other - own > slackSeconds }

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
      if differs(checkpoint) { return Node(reading: own, verdict: .differs, checkpoint: checkpoint, isCompared: true) }
      if hashes(at: checkpoint).count > 1 || all.count == 1 { node.checkpoint = checkpoint }
    }
    // A node that differs at a checkpoint says nothing about another node's book.
    let sources = all.filter { own.status.holdsSameEntries(as: $0.status) }.filter {
      $0.status.bookHash == own.status.bookHash || !decisive($0).contains(where: differs)
    }
    let twins = sources.map(\.status)
    let books = twins.filter(\.isAtRest).map(\.bookHash)
    if own.status.isAtRest, 2 * books.count(where: { $0 == own.status.bookHash }) <= books.count {
      return Node(reading: own, verdict: .differs, isCompared: true)
    }
    node.isCompared =
      all.count > 1 && (node.checkpoint != nil || twins.count { $0.bookHash == own.status.bookHash } > 1)
    if own.checkpoints != nil, isBehind(own.newestCheckpoint ?? 0, ends.last ?? 0) {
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
  package var isUnanimous: Bool { holds && unreached == 0 && nodes.allSatisfy { $0.verdict == .agrees } }

  /// - Parameter isAllWell: false avoids the words "all agree", which tell an operator to stop the next node.
  package func sentence(isAllWell: Bool = true) -> String {
    let ill = nodes.map(\.reading.status).filter { !$0.serves }.map { "\($0.name) is \($0.health)" }
    if !ill.isEmpty { return ill.joined(separator: ", ") + ": it refuses requests; see `rialto findings`" }
    if let subject = clause(.differs, "differs", "differ") {
      return "DISAGREEMENT: \(subject) \(place(of: .differs)); see `rialto diff`"
    }
    let rest = [
      clause(.behind, "is behind", "are behind"),
      compared > 0 ? clause(.unknown, "was not compared", "were not compared") : nil,
      unreached > 0 ? "\(unreached) not reached" : nil,
    ]
    let agreeing = nodes.count { $0.verdict == .agrees }
    let result =
      if nodes.count < 2 {
        "\(nodes.isEmpty ? "no" : "one") node, nothing to compare"
      } else if agreeing == 0 {
        "not compared: the nodes have no checkpoint in common yet"
      } else if isUnanimous, isAllWell {
        "all agree \(place(of: .agrees))"
      } else {
        "\(agreeing) of \(nodes.count + unreached) agree \(place(of: .agrees))"
      }
    return ([result] + rest.compactMap(\.self)).joined(separator: "; ")
  }

  private func clause(_ verdict: Verdict, _ singular: String, _ plural: String) -> String? {
    let names = nodes.filter { $0.verdict == verdict }.map(\.reading.status.name).sorted(byName: \.self)
    return names.isEmpty ? nil : names.joined(separator: ", ") + " " + (names.count == 1 ? singular : plural)
  }

  private func place(of verdict: Verdict) -> String {
    let number = nodes.filter { $0.verdict == verdict }.map { $0.checkpoint?.number ?? 0 }.min() ?? 0
    return number > 0 ? "at checkpoint \(number)" : "on the present book"
  }
}

extension NodeStatus {
  /// Whether its entries alone decide its book: all are applied and final.
  fileprivate var isAtRest: Bool { self.applied == self.entries && self.tentative == 0 }
}
