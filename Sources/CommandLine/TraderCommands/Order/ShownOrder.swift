import CommandSupport
import Formats
import Inspect
import RialtoClient

/// An order as the commands print it.
struct ShownOrder {
  let detail: OrderDetail
  let instrument: Instrument?
  private var fills: FillsText

  /// Without the fees of its fills.
  init(_ detail: OrderDetail, _ instrument: Instrument?) {
    (self.detail, self.instrument) = (detail, instrument)
    fills = FillsText(detail.fills, side: detail.side, instrument: instrument)
  }

  init(_ detail: OrderDetail, _ instrument: Instrument?, at client: RialtoClient) async {
    self.init(detail, instrument)
    await fills.lookUpRates(of: detail.dot, in: detail.instrument, at: client)
  }

  /// Nil for an order that takes any price.
  var price: String? {
    switch detail.type {
    case .limit, .stopLimit: instrument.price(detail.priceTicks)
    case .market: nil
    case .stop: detail.priceTicks == 0 ? nil : instrument.price(detail.priceTicks)
    }
  }

  private var reason: String? { detail.rejectCause.map { "\($0)" } ?? detail.cancelCause.map { "\($0)" } }
  var status: String { detail.status.words + (reason.map { " (\($0))" } ?? "") }
  private var stop: String? { detail.stopPriceTicks == 0 ? nil : instrument.price(detail.stopPriceTicks) }

  // MARK: Waiting

  private var isHeld: Bool { detail.isWaiting && detail.isHeld }
  private var isTracking: Bool { detail.isWaiting && detail.trackingStamp != .zero }

  /// The best trade that a trailing stop has seen, and the first price that triggers it now.
  private var tracked: (extreme: String, trigger: String)? {
    guard detail.isWaiting, detail.extremeTicks != 0 else { return nil }
    let trigger = detail.protection.trailingTicks(detail.side, extremeTicks: detail.extremeTicks)
    return (instrument.price(detail.extremeTicks), instrument.price(trigger))
  }

  private var working: Dot? { detail.protection.listKind?.roles.first?.order(of: detail.list) }

  /// For a table; nil if the order does not wait.
  var waitsFor: String? {
    guard detail.isWaiting else { return nil }
    if isHeld, let working { return "fill of \(working)" }
    let stop = detail.protection.isTakeProfit ? stop.map { "take-profit \($0)" } : stop
    guard let trail = detail.protection.trailText else { return stop }
    if let tracked { return "trail \(trail): \(tracked.trigger)" }
    return "trail \(trail)" + (isTracking ? "" : stop.map { " from \($0)" } ?? "")
  }

  /// Continues the status; empty if the order does not wait.
  private var waitText: String {
    guard detail.isWaiting else {
      let isOutside =
        detail.type == .stop && detail.priceTicks == 0 && [.open, .partiallyFilled].contains(detail.status)
      return isOutside ? ", triggered, waits outside the book until it can trade" : ""
    }
    if isHeld, let working { return ", held until \(working) is filled" }
    if let tracked { return ", triggers at \(tracked.trigger) (\(detail.side.extremeWords) \(tracked.extreme))" }
    if isTracking { return ", tracks the \(detail.side.extremeWords)" }
    return ", waits for its \(detail.protection.stopWord) price" + (detail.protection.isTrailing ? " to track" : "")
  }

  // MARK: Text

  /// Price and time in force, then what is not as usual.
  var terms: [String] {
    var terms = ["\(price ?? "market") \(detail.timeInForce.word)"]
    if detail.quoteValue != 0, let instrument {
      let asset = instrument.funding?.quote.description ?? "in the quote currency"
      terms.append("for \(instrument.quoteAmount(detail.quoteValue)) \(asset)")
    }
    if let stop { terms.append("\(detail.protection.stopWord) \(stop)") }
    if let trail = detail.protection.trailText { terms.append("trail \(trail)") }
    if detail.expiry != .zero { terms.append("until \(EntryText.time(detail.expiry))") }
    if detail.displayLots != 0 { terms.append("shows \(instrument.quantity(detail.displayLots))") }
    if detail.postOnly { terms.append("post-only") }
    if detail.selfTradePrevention != .none { terms.append("self-trade prevention \(detail.selfTradePrevention.word)") }
    return terms
  }

  var headline: String {
    "\(detail.dot)  \(detail.side.word) \(instrument.quantity(detail.quantityLots)) \(detail.symbol) at "
      + terms.joined(separator: ", ")
  }

  /// Its state in a few words, for a line of its list.
  var summary: String {
    if isHeld { return "held" }
    if detail.isWaiting { return tracked.map { "triggers at \($0.trigger)" } ?? (isTracking ? "tracks" : "waits") }
    let isPartial = detail.filledLots > 0 && detail.status != .filled
    return status + (isPartial ? ", filled \(instrument.quantity(detail.filledLots))" : "")
  }

  var fillLines: [String] {
    fills.lines(namesRoles: true)
      + (detail.fillsOmitted > 0 ? ["  and \(detail.fillsOmitted.counted("more fill"))"] : [])
  }

  /// - Parameter why: it has ended.
  func lines(why: String?) -> [String] {
    var lines = [
      headline, "status  \(status), \(detail.isFinal ? "final" : "tentative")\(waitText)",
      "open    \(instrument.quantity(detail.openNow))", "filled  \(instrument.quantity(detail.filledLots))",
    ]
    if detail.fillsOmitted == 0, let fee = fills.totalText { lines.append("fee     \(fee)") }
    if detail.fillsOmitted == 0, let rebate = fills.rebateText { lines.append("rebate  \(rebate)") }
    if let why { lines.append("reason  \(why)") }
    if !detail.clientOrderID.isNone { lines.append("client  \(detail.clientOrderID)") }
    return lines + fillLines
  }

  var json: JSONLine {
    let (order, protection) = (detail, detail.protection)
    var line = JSONLine([
      "id": order.dot.description, "client_id": order.clientOrderID.isNone ? nil : order.clientOrderID.description,
      "stamp": order.stamp.description, "symbol": order.symbol.description, "account": order.account,
      "side": order.side.word, "type": "\(order.type)", "tif": order.timeInForce.word, "price": price, "stop": stop,
      "waiting": order.isWaiting, "quantity": instrument.quantity(order.quantityLots),
      "display": order.displayLots == 0 ? nil : instrument.quantity(order.displayLots),
      "expires": order.expiry == .zero ? nil : EntryText.time(order.expiry), "post_only": order.postOnly,
      "stp": order.selfTradePrevention.word, "open": instrument.quantity(order.openNow),
      "filled": instrument.quantity(order.filledLots), "status": "\(order.status)", "reason": reason,
      "final": order.isFinal,
    ])
    fills.add(to: &line, filledLots: order.filledLots)
    line.add("fills_omitted", order.fillsOmitted)
    line.add(present: ["quote_amount": order.quoteValue == 0 ? nil : instrument?.quoteAmount(order.quoteValue)])
    if protection.isTakeProfit { line.add("take_profit", true) }
    if protection.isTrailing {
      line.add("trail_basis_points", protection.trailingBasisPoints)
      line.add("tracking", isTracking)
      line.add("extreme", tracked?.extreme)
      line.add("trigger", tracked?.trigger)
    }
    if let kind = protection.listKind {
      line.add(present: ["list": order.list.description, "list_kind": kind.description, "held": isHeld])
      line.add("list_client_id", order.listClientID.isNone ? nil : order.listClientID.description)
    }
    return line
  }
}
