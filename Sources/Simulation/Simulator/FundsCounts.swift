import OrderBook
import Primitives

/// Counters of final events in runs with money. They show whether the runs exercised the cases that they are meant to
/// test.
package struct FundsCounts: Sendable {
  package var transfers = 0
  /// Transfers whose id was taken.
  package var repeats = 0
  /// Transfers that took an id again after it had expired.
  package var reuses = 0
  /// Orders, amends and transfers that were rejected or cut short for lack of money.
  package var uncovered = 0
  /// In funded instruments.
  package var fills = 0
  /// Orders that a cancel-after has cancelled.
  package var overdue = 0
  package var ticks = 0

  package init() {}

  package static func += (sum: inout Self, more: Self) {
    (sum.transfers, sum.repeats) = (sum.transfers + more.transfers, sum.repeats + more.repeats)
    sum.reuses += more.reuses
    (sum.uncovered, sum.fills) = (sum.uncovered + more.uncovered, sum.fills + more.fills)
    (sum.overdue, sum.ticks) = (sum.overdue + more.overdue, sum.ticks + more.ticks)
  }
}

extension Simulation {
  /// - Complexity: O(final events).
  package var fundsCounts: FundsCounts {
    var counts = FundsCounts()
    var funded: [Dot] = []
    var ids = FinalTransferIDs()
    for item in history.entries {
      _ = ids.follow(item)
      switch item.entry.command {
      case .instrument(let instrument)? where instrument.funding != nil: funded.append(item.dot)
      case .tick?: counts.ticks += 1
      case .transfer?:
        if item.rejection == nil { counts.transfers += 1 }
        if item.isRepeatedTransfer { counts.repeats += 1 }
      default: break
      }
      for event in item.countedEvents {
        switch event {
        case .rejected(_, .insufficientFunds, _), .cancelled(_, .insufficientFunds, _): counts.uncovered += 1
        case .filled(let fill) where funded.contains(fill.instrument): counts.fills += 1
        case .cancelled(_, .cancelAfter, _): counts.overdue += 1
        default: break
        }
      }
    }
    counts.reuses = ids.reuses
    return counts
  }
}
