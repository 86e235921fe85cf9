import Formats
import OrderBook
import Primitives

/// A count of occurrences for each reason.
package struct ReasonCounts<Reason: OpenEnum>: Equatable {
  /// By raw value: a newer node may give any.
  private var counts = [Int](repeating: 0, count: 256)

  init() {}

  package subscript(_ reason: Reason) -> Int { counts[Int(reason.rawValue)] }
  mutating func add(_ reason: Reason) { counts[Int(reason.rawValue)] += 1 }
  mutating func merge(_ other: Self) { for index in counts.indices { counts[index] += other.counts[index] } }
  package var total: Int { counts.reduce(0, +) }

  /// The reasons that there were, the most frequent first.
  private var found: [(reason: Reason, count: Int)] {
    let reasons = (UInt8.min...UInt8.max).map { Reason(rawValue: $0) }
    return reasons.filter { self[$0] > 0 }.map { ($0, self[$0]) }.sorted { $0.count > $1.count }
  }

  /// `12: requested 9, market 3`; `0` if there are none.
  package var text: String {
    let list = found.map { "\($0.reason) \($0.count.grouped)" }.joined(separator: ", ")
    return list.isEmpty ? "0" : "\(total.grouped): \(list)"
  }

  package var json: JSONLine {
    var line = JSONLine()
    for (reason, count) in found { line.add("\(reason)", count) }
    return line
  }
}

package struct ReplayCounts: Equatable {
  package var trades = 0
  package var tradedLots: UInt128 = 0
  /// Orders that were taken, whatever became of them then.
  package var accepted = 0
  package var cancelled = ReasonCounts<CancelCause>()
  package var expired = 0
  package var triggered = 0
  package var refreshed = 0
  /// Lots that self-trade prevention took off orders without a trade.
  package var reducedLots: UInt128 = 0
  package var rejected = ReasonCounts<RejectCause>()

  mutating func add(_ event: EngineEvent) {
    switch event {
    case .accepted: accepted += 1
    case .filled(let fill):
      trades += 1
      tradedLots += UInt128(fill.quantityLots)
    case .cancelled(_, let reason, _): cancelled.add(reason)
    case .expired: expired += 1
    case .triggered: triggered += 1
    case .refreshed: refreshed += 1
    case .reduced(_, let lots, _): reducedLots += UInt128(lots)
    case .rejected(_, let reason, _): rejected.add(reason)
    case .waiting, .tracking, .held, .released, .rested, .amended, .adjusted, .instrumentDefined, .sized, .done: break
    }
  }
}
