import Inspect
import Primitives

/// A position in a log, as a user gives it: `final`, a timestamp, timestamp@origin, an entry id, or a time.
package enum HistoryPosition: Hashable {
  case final
  /// A range of sort keys, because one time covers many timestamps, and one timestamp many origins.
  case keys(ClosedRange<OrderKey>)
  case entry(Dot)

  /// - Returns: nil if it is none of them.
  package init?(_ text: String) {
    if text == "final" {
      self = .final
    } else if let dot = Dot(text) {
      self = .entry(dot)
    } else if let at = text.firstIndex(of: "@") {
      guard let stamp = Stamp(argument: String(text[..<at])), let origin = UInt32(text[text.index(after: at)...]) else {
        return nil
      }
      let key = OrderKey(stamp: stamp, origin: OriginIndex(origin))
      self = .keys(key...key)
    } else if let stamp = Stamp(argument: text) {
      self = Self.all(from: stamp, through: stamp)
    } else if let milliseconds = EntryText.milliseconds(text) {
      self = Self.all(
        from: Stamp(milliseconds: milliseconds), through: Stamp(milliseconds: milliseconds, counter: .max))
    } else {
      return nil
    }
  }

  private static func all(from first: Stamp, through last: Stamp) -> HistoryPosition {
    .keys(OrderKey(stamp: first, origin: OriginIndex(0))...OrderKey(stamp: last, origin: OriginIndex(.max)))
  }

  package static let advice =
    "give 'final', a timestamp (1795287243123.4), timestamp@origin, an entry id (2-1841) or a time "
    + "(2026-11-21T22:19:07Z)"

  /// - Parameter isFirst: whether something begins there, else it ends there; it includes the place in both cases.
  /// - Throws: for an entry that the file does not have.
  package func key(in file: NodeFile, isFirst: Bool = false) throws -> OrderKey {
    switch self {
    case .final:
      let last = max(OrderKey(stamp: try file.finalStamp(), origin: OriginIndex(.max)), file.store.historyPosition)
      return isFirst ? OrderKey(stamp: last.stamp, origin: OriginIndex(0)) : last
    case .keys(let keys): return isFirst ? keys.lowerBound : keys.upperBound
    case .entry(let dot):
      guard let entry = try file.entry(dot) else { throw CommandError("entry \(dot) is not in this log") }
      return OrderKey(stamp: entry.stamp, origin: dot.origin)
    }
  }
}
