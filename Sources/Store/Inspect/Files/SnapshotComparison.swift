import EventLog
import OrderBook
import Primitives
import Replica

/// Describes where a stored snapshot differs from the snapshot that a replay of the log produces.
package enum SnapshotComparison {
  static func damage(_ stored: Snapshot, _ derived: Snapshot, isWhole: Bool) -> Damage {
    let number = stored.info.number
    let (mine, right) = (stored.bytes, derived.bytes)
    let offset = zip(mine, right).enumerated().first { $1.0 != $1.1 }?.offset ?? min(mine.count, right.count)
    var text =
      isWhole
      ? "\(stored.info.name) is not what the log leads to"
      : "\(stored.info.name): its bytes are corrupted"
    var order: Dot?
    var (found, expected): (String?, String?) = (nil, nil)
    if let orders = Self.orders(mine), let wanted = Self.orders(right), let first = firstDifference(orders, wanted) {
      order = first.dot
      func describe(_ text: EntryText) -> [String] {
        [first.found, first.expected].map { $0.map { Self.describe($0, text) } ?? "not there" }
      }
      // The values for programs are in ticks and lots.
      let (values, words) = (describe(EntryText(names: [])), describe(Self.text(right)))
      (found, expected) = (values[0], values[1])
      text += "; order \(first.dot) is \(words[0]) and should be \(words[1])"
    } else if let balances = Self.balances(mine), let wanted = Self.balances(right),
      let difference = LedgerCheck.firstDifference(balances, wanted)
    {
      text += "; " + LedgerCheck.describe(difference)
    } else {
      text += "; byte \(offset) is the first that differs"
    }
    return Damage(kind: .snapshot, number: number, order: order, found: found, expected: expected, text: text)
  }

  /// Every open order of a snapshot's book, sorted by order id; nil if the snapshot cannot be read.
  package static func orders(_ bytes: [UInt8]) -> [RestingOrder]? {
    try? MatchingEngine(inSnapshot: bytes).openOrders.sorted { $0.dot < $1.dot }
  }

  private static func balances(_ bytes: [UInt8]) -> [Balance]? { try? MatchingEngine(inSnapshot: bytes).allBalances }

  private static func firstDifference(
    _ found: [RestingOrder], _ expected: [RestingOrder]
  ) -> (dot: Dot, found: RestingOrder?, expected: RestingOrder?)? {
    var index = 0
    for order in expected {
      guard index < found.count, found[index].dot <= order.dot else { return (order.dot, nil, order) }
      if found[index].dot < order.dot { return (found[index].dot, found[index], nil) }
      if found[index] != order { return (order.dot, found[index], order) }
      index += 1
    }
    return index < found.count ? (found[index].dot, found[index], nil) : nil
  }

  private static func text(_ bytes: [UInt8]) -> EntryText {
    EntryText(names: [], instruments: (try? MatchingEngine(inSnapshot: bytes).instruments) ?? [])
  }

  private static func describe(_ order: RestingOrder, _ text: EntryText) -> String {
    let filled = text.quantity(order.filledLots, of: order.instrument).prefix { $0 != " " }
    return "\(order.side) \(text.quantity(order.openLots, of: order.instrument)) at "
      + "\(text.price(order.priceTicks, of: order.instrument)), filled \(filled), account \(order.account)"
  }
}

extension MatchingEngine {
  /// The book of a snapshot, whether or not it is what was written.
  /// - Parameter cluster: whose it must be; nil for any.
  init(inSnapshot bytes: [UInt8], of cluster: Hash256? = nil) throws(CodecError) {
    // Empty at first: Swift 6.3 does not release a value that cannot be copied when a closure assigns to it.
    var read: MatchingEngine?
    try bytes.withReader { (reader) throws(CodecError) in
      guard try reader.readBytes(SnapshotContents.tag.count, "snapshot tag") == SnapshotContents.tag else {
        throw .invalid(field: "snapshot tag")
      }
      let found = try reader.readHash("cluster")
      guard cluster == nil || found == cluster else { throw .invalid(field: "cluster") }
      read = try MatchingEngine(from: &reader)
    }
    guard let engine = read.take() else { throw .invalid(field: "book") }
    self = engine
  }
}
