import Captures
import EventLog
import Formats
import Foundation
import Inspect
import OrderBook
import Primitives

/// Entries, fills, orders and levels as people read them, with the instruments' own decimals.
extension EntryText {
  package init(_ named: [NamedInstrument]) {
    self.init(names: [], instruments: named.map { ($0.dot, $0.instrument) })
  }

  package static func time(_ stamp: Stamp) -> String { UTCTime(milliseconds: stamp.milliseconds).description }

  package static func time(seconds: UInt64) -> String { UTCTime.text(seconds: seconds) }

  /// Milliseconds since 1970 of an ISO time such as `2026-11-21T22:19:07Z`, with or without a fraction; nil for other
  /// texts, and for times outside the range of timestamps.
  package static func milliseconds(_ text: String) -> UInt64? {
    let formatter = ISO8601DateFormatter()
    for options: ISO8601DateFormatter.Options in [
      .withInternetDateTime, [.withInternetDateTime, .withFractionalSeconds],
    ] {
      formatter.formatOptions = options
      guard let date = formatter.date(from: text) else { continue }
      let milliseconds = (date.timeIntervalSince1970 * 1_000).rounded()
      return milliseconds >= 0 && milliseconds < Double(1 << 48) ? UInt64(milliseconds) : nil
    }
    return nil
  }

  package func text(_ entry: Entry) -> String { describe(entry.payload) }

  /// Two versions of an entry, which never read alike if they differ.
  package func texts(_ one: Entry?, _ other: Entry?) -> (one: String?, other: String?) {
    let texts = (one: one.map(text), other: other.map(text))
    guard let one, let other, texts.one == texts.other,
      let difference = EntryText.unwrittenDifference(one, other)
    else { return texts }
    return (text(one) + ", " + difference.one, text(other) + ", " + difference.other)
  }

  package func text(_ compared: ComparedOrder) -> String {
    let order = compared.resting
    var parts = [order.side.word, "open", quantity(order.openLots, of: order.instrument)]
    parts += ["filled", quantity(order.filledLots, of: order.instrument)]
    if order.priceTicks != 0 { parts.append("at \(price(order.priceTicks, of: order.instrument))") }
    if order.protection.isTakeProfit { parts.append("take-profit") }
    if order.stopPriceTicks != 0 { parts.append("waiting for \(price(order.stopPriceTicks, of: order.instrument))") }
    if let trail = order.protection.trailText { parts.append("trailing \(trail)") }
    if order.isTracking { parts.append("tracking") }
    if order.extremeTicks != 0 {
      parts.append("\(order.side.extremeWords) \(price(order.extremeTicks, of: order.instrument))")
    }
    if order.isHeld { parts.append("held") }
    if order.isQueued { parts.append("queued") }
    if order.displayLots != 0 {
      let (visible, display) = (order.visibleLots, order.displayLots)
      parts.append("showing \(quantity(visible, of: order.instrument)) of \(quantity(display, of: order.instrument))")
    }
    if order.expiry != .zero { parts.append("until \(Self.time(order.expiry))") }
    var text = parts.joined(separator: " ") + ", account \(order.account)"
    if compared.quantityLots != order.openLots &+ order.filledLots {
      text += ", quantity \(quantity(compared.quantityLots, of: order.instrument))"
    }
    if !order.clientOrderID.isNone { text += ", id \(order.clientOrderID)" }
    if let role = order.protection.role { text += ", \(role.words)" }
    if !order.listClientID.isNone { text += ", list's id \(order.listClientID)" }
    return text
  }

  package func text(_ fill: StoredFill) -> String {
    "\(quantity(fill.quantityLots, of: fill.instrument)) \(symbol(fill.instrument)) at "
      + "\(price(fill.priceTicks, of: fill.instrument)): maker \(fill.maker), taker \(fill.taker) "
      + "(\(fill.takerSide == .buy ? "buys" : "sells")), \(Self.time(fill.stamp))"
  }

  /// The stored totals of a level.
  package func text(_ kept: HashedLevel, of level: LevelName) -> String {
    let sum = quantity(Int64(clamping: kept.sumLots), of: level.queue.instrument)
    return "\(sum) in \(kept.orders.counted("order"))"
  }

  package func text(_ level: LevelName) -> String {
    if level.priceTicks == 0, level.queue.kind.isOfStops {
      return "\(symbol(level.queue.instrument)), held and tracking \(level.queue.kind.side.word)s"
    }
    let kind =
      switch level.queue.kind {
      case .bids: "bids"
      case .asks: "asks"
      case .buyStops: "buy stops"
      case .sellStops: "sell stops"
      }
    return "\(symbol(level.queue.instrument)), \(kind), \(price(level.priceTicks, of: level.queue.instrument))"
  }
}

extension OrderStatus {
  /// For people; JSON has the name of the case.
  package var words: String { self == .partiallyFilled ? "partially filled" : "\(self)" }
}

extension Side {
  /// The name of the extreme that a trailing stop of this side follows.
  package var extremeWords: String { self == .sell ? "highest trade" : "lowest trade" }
}

extension Author {
  /// With the names of the columns of `rialto export admin`.
  package var json: JSONLine {
    JSONLine([
      "author": key.label, "author_fingerprint": key.fingerprint, "via": via?.label,
      "via_fingerprint": via?.fingerprint,
    ])
  }
}
