import Grammar
import Primitives

extension Scenario.ScenarioFault {
  private static let clockMillisecondsMax: UInt64 = 86_400_000
  /// The faults that name only a node, by their first word; some have a second one.
  private static let ofOneNode: [String: (Kind, next: String?)] = [
    "kill": (.kill, nil), "crash": (.kill, nil), "pause": (.pause, nil), "stop": (.stop, nil),
    "upgrade": (.upgrade, nil), "remove": (.leave, nil), "leave": (.leave, nil), "corrupt": (.corrupt, nil),
    "wipe": (.wipe, nil), "fail": (.failedSync, "sync"), "full": (.fullDisk, "disk"), "read": (.readError, "error"),
    "restore": (.restore, nil),
  ]

  /// Whether the fault is over as soon as it has happened.
  package var isInstant: Bool {
    if case .reset = kind { return true }
    return kind == .corrupt
  }

  init(_ words: inout ScenarioWords, nodes: Int) throws(ScenarioError) {
    let expected = "a node (n1 to n\(nodes)), flow, a fault, heal, start, add, restart, resume or expect"
    switch try words.keyword(expected) {
    case "partition":
      let first = try words.nodes(of: nodes)
      if !words.accept("/") { try words.expect("|") }
      let second = try words.nodes(of: nodes)
      guard (first + second).sorted() == Array(0..<nodes) else {
        throw words.errorBefore("two sides, with each node on one of them")
      }
      self.init(kind: .partition(first, second))
    case "cut": self.init(kind: try Self.cut(&words, nodes: nodes))
    case "reset":
      let node = try words.node(of: nodes)
      self.init(kind: .reset(node, try Self.otherEnd(than: node, &words, nodes: nodes)))
    case "slow":
      let isDisk = words.accept("disk")
      let node = try words.node(of: nodes)
      try words.expect("by")
      let time = try words.time()
      self.init(kind: isDisk ? .slowDisk(microseconds: time) : .slow(microseconds: time), node: node)
    case "power":
      try words.expect("loss")
      self.init(kind: .powerLoss)
    case "clock":
      let node = try words.node(of: nodes)
      let isAhead: Bool = try words.choice(["ahead": true, "back": false])
      let jump = try words.time() / 1_000
      guard jump <= Self.clockMillisecondsMax else { throw words.errorBefore("a day at most") }
      self.init(kind: isAhead ? .clockAhead(milliseconds: jump) : .clockBack(milliseconds: jump), node: node)
    case "flip":
      try words.expect("bit")
      let node = try words.node(of: nodes)
      try words.expect("in")
      self.init(kind: .flippedBit(try words.value("an entry id such as 1-2") { Dot($0) }), node: node)
    case "loss": self.init(kind: .loss(perMille: try words.percent()))
    case "duplicates": self.init(kind: .duplicates(perMille: try words.percent()))
    case let word:
      guard let (kind, next) = Self.ofOneNode[word] else { throw words.errorBefore(expected) }
      if let next { try words.expect(next) }
      self.init(kind: kind, node: try words.node(of: nodes))
    }
    if !isInstant, words.accept("for") { duration = try words.time() }
  }

  private static func cut(_ words: inout ScenarioWords, nodes: Int) throws(ScenarioError) -> Kind {
    let from = try words.nodes(of: nodes)
    if words.accept("->") {
      let to = try words.nodes(of: nodes)
      guard !to.contains(where: { from.contains($0) }) else { throw words.errorBefore("a node of the other side") }
      return .cut(from: from, to: to)
    }
    guard from.count == 1 else { throw words.error("‘->’") }
    return .cutLink(from[0], try otherEnd(than: from[0], &words, nodes: nodes))
  }

  private static func otherEnd(than node: Int, _ words: inout ScenarioWords, nodes: Int) throws(ScenarioError) -> Int {
    try words.expect("-")
    let other = try words.node(of: nodes)
    guard other != node else { throw words.errorBefore("another node") }
    return other
  }
}
