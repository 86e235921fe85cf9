import OrderBook
import Primitives

/// Protocol version 6: a replacement ends its old order and places the new one, or does neither.
extension LotTracker {
  struct FirstEntry: Sendable {
    var replacement: Replacement
    var dot: Dot
    var stamp: Stamp
  }

  func isFirstEntry(_ dot: Dot) -> Bool { firstEntries.contains { $0.dot == dot } }

  /// The replacement whose second entry this is.
  func replacement(at entry: Entry) -> Replacement? {
    guard case .order(let order) = entry.command else { return nil }
    return firstEntries.first { $0.dot.origin == entry.dot.origin && $0.replacement.isCompleted(by: order) }?
      .replacement
  }

  /// - Precondition: the tracker has followed the events.
  mutating func checkReplacements(_ events: [EngineEvent], _ entry: Entry) throws(Mistake) {
    for first in firstEntries {
      let isOwn = first.dot.origin == entry.dot.origin
      let verdicts = events.filter { $0 == .done(entry: first.dot) || $0.cause(ofRejecting: first.dot) != nil }
      if verdicts.isEmpty, !isOwn { continue }
      try expect(verdicts.count == 1, "the replacement \(first.dot) is judged \(verdicts.count) times at \(entry)")
      let cause = verdicts[0].cause(ofRejecting: first.dot)
      if !isOwn || replacement(at: entry) == nil {
        let isLate = first.stamp.milliseconds + 1_000 <= entry.stamp.milliseconds
        try expect(cause == .invalidList && (isOwn || isLate), "\(verdicts[0]) at \(entry)")
      } else if let cause {
        try checkRejection(of: first, cause, events, entry.dot)
      } else {
        try checkSuccess(of: first, events, entry.dot)
      }
      firstEntries.removeAll { $0.dot == first.dot }
    }
    guard case .replace(let replacement) = entry.command else { return }
    firstEntries.append(FirstEntry(replacement: replacement, dot: entry.dot, stamp: entry.stamp))
  }

  private func checkRejection(
    of first: FirstEntry, _ cause: RejectCause, _ events: [EngineEvent], _ new: Dot
  ) throws(Mistake) {
    let isSealed = cause == .sealed && !first.replacement.firstDot.isNone
    try expect(
      events.contains { $0.cause(ofRejecting: new) == cause } || isSealed && self[new]?.status == .expired,
      "the replacement \(first.dot) is rejected as \(cause), but its order is not")
    for old in oldOrders(in: events) {
      try expect(
        isSealed && !old.order.isStop && old.order.protection.role == nil
          && old.order.account == first.replacement.cancel.account,
        "the replacement \(first.dot) is rejected as \(cause), but cancels \(old.dot)")
    }
  }

  private func checkSuccess(of first: FirstEntry, _ events: [EngineEvent], _ new: Dot) throws(Mistake) {
    let name = "the replacement \(first.dot)"
    try expect(first.replacement.firstDot.isNone, "\(name) is void, but takes effect")
    try expect(events.contains(.accepted(order: new)), "\(name) takes effect, but its order is not accepted")
    let old = oldOrders(in: events.prefix { $0 != .accepted(order: new) })
    try expect(
      !old.isEmpty && old.allSatisfy { $0.order.account == first.replacement.cancel.account },
      "\(name) cancels \(old.map(\.dot)) before its order is accepted")
    for event in events {
      // Once the order rests or waits, other orders decide its fate.
      if case .rested(new, _) = event { return }
      if case .waiting(new, _) = event { return }
      guard case .cancelled(new, let cause, _) = event else { continue }
      try expect(cause != .tombstone && self[new]?.isTriggered == false, "\(event), but \(name) has taken effect")
    }
  }

  private func oldOrders(in events: some Sequence<EngineEvent>) -> [Account] {
    events.compactMap { if case .cancelled(let dot, .requested, _) = $0 { self[dot] } else { nil } }
  }
}

extension EngineEvent {
  fileprivate func cause(ofRejecting entry: Dot) -> RejectCause? {
    if case .rejected(entry, let cause, _) = self { cause } else { nil }
  }
}
