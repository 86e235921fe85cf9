import EventLog
import OrderBook
import Primitives

/// Formats entries as readable text. It prints node names instead of origin indexes, and decimals instead of ticks and
/// lots.
package struct EntryText: Sendable {
  /// By place in the register; an origin without a name is shown by its place.
  package var names: [String]
  /// Looked up only.
  private var instruments: [Dot: Instrument] = [:]

  package init(names: [String], instruments defined: [(dot: Dot, instrument: Instrument)] = []) {
    self.names = names
    for (dot, instrument) in defined { self.instruments[dot] = instrument }
  }

  /// Takes note of what an instrument's definition says. A definition that was rejected does no harm: no order that
  /// names it is ever accepted.
  package mutating func learn(_ dot: Dot, _ entry: Entry) {
    if case .command(.instrument(let instrument)) = entry.payload { instruments[dot] = instrument }
  }

  package func name(_ origin: OriginIndex) -> String {
    origin.int < names.count && !names[origin.int].isEmpty ? names[origin.int] : "origin \(origin)"
  }

  package func symbol(_ instrument: Dot) -> String {
    instruments[instrument]?.symbol.description ?? "instrument \(instrument)"
  }

  package func price(_ ticks: Int64, of dot: Dot?) -> String { dot.flatMap { instruments[$0] }.price(ticks) }

  package func quantity(_ lots: Int64, of dot: Dot?) -> String { dot.flatMap { instruments[$0] }.quantity(lots) }

  /// A value in ticks × lots, as an amount of the quote asset.
  package func value(_ value: Int64, of instrument: Dot) -> String {
    let amount = UInt128(exactly: value).flatMap { instruments[instrument]?.amount(ofValue: $0) }
    return amount?.description ?? "\(value) ticks × lots"
  }

  /// The kind of an entry, in one word.
  package static func kind(_ payload: Payload) -> String {
    switch payload {
    case .command(.instrument): "instrument"
    case .command(.order): "order"
    case .command(.list): "list"
    case .command(.cancel): "cancel"
    case .command(.replace): "replace"
    case .command(.amend): "amend"
    case .command(.cancelAll): "cancel-all"
    case .command(.transfer): "transfer"
    case .command(.change), .command(.rememberIDs), .command(.rememberTransfers): "change"
    case .command(.cancelAfter): "cancel-after"
    case .command(.tick): "tick"
    case .command(.adoptRules): "rules"
    case .command(.account): "account"
    case .command(.lockPayouts): "lock"
    case .command(.reconcile): "reconcile"
    case .fill: "fill"
    case .checkpoint: "checkpoint"
    }
  }

  /// Describes an entry, without its key.
  /// - Parameter instrument: of the order that a fill, a cancel or an amend names, if it is known.
  package func describe(_ payload: Payload, instrument: Dot? = nil) -> String {
    switch payload {
    case .command(let command): describe(command, instrument)
    case .fill(let fill):
      "fill \(quantity(fill.quantityLots, of: instrument)) at \(price(fill.priceTicks, of: instrument)), maker "
        + "\(fill.maker), taker \(fill.taker)"
    case .checkpoint(let attestation):
      "\(Checkpoint.name(attestation.number)) is \(attestation.checkpointHash.prefix(16)), book "
        + "\(attestation.bookHash.prefix(16)), \(attestation.fills.counted("fill"))"
    }
  }

  /// For two entries with the same description, names the first differing field that `describe` omits.
  /// - Returns: nil if nothing does.
  package static func unwrittenDifference(_ one: Entry, _ other: Entry) -> (one: String, other: String)? {
    zip(unwritten(one), unwritten(other)).first { $0 != $1 }.map { ($0, $1) }
  }

  /// The same things in the same order for all entries of a kind.
  private static func unwritten(_ entry: Entry) -> [String] {
    let (stamp, sender) = ("stamp \(entry.stamp)", "sent by \(entry.author?.description ?? "no key")")
    return switch entry.payload {
    case .command(.order(let order)):
      [stamp, "client time \(order.clientTimeMilliseconds)", "instrument \(order.instrument)"]
    case .command(.list(let list)): [stamp, "client time \(list.clientTimeMilliseconds)"]
    case .command(.cancel(let cancel)): [stamp, "target stamp \(cancel.targetStamp)"]
    case .command(.replace(let first)): [stamp, "target stamp \(first.cancel.targetStamp)"]
    case .command(.amend(let amend)): [stamp, "target stamp \(amend.targetStamp)"]
    case .command(.cancelAll(let all)): [stamp, "instrument \(all.instrument)"]
    case .checkpoint(let attestation):
      [stamp, "checkpoint hash \(attestation.checkpointHash)", "book hash \(attestation.bookHash)"]
    case .command(.change(let change)): [stamp, "instrument \(change.instrument)", sender]
    case .command(.instrument), .command(.transfer), .command(.cancelAfter), .command(.tick), .command(.rememberIDs),
      .command(.rememberTransfers),
      .command(.adoptRules), .command(.account), .command(.lockPayouts), .command(.reconcile), .fill:
      [stamp, sender]
    }
  }

  private func describe(_ command: EngineCommand, _ instrument: Dot?) -> String {
    switch command {
    case .instrument(let defined): "instrument " + describe(defined)
    case .order(let order): describe(order)
    case .list(let list): Self.describe(list)
    case .cancel(let cancel): "cancel \(name(cancel.target)), account \(cancel.account)"
    case .replace(let first):
      "replace \(name(first.cancel.target)) with the next order, account \(first.cancel.account)"
        + (first.firstDot.isNone ? "" : ", sent again for \(first.firstDot)")
    case .amend(let amend): describe(amend, instrument)
    case .cancelAll(let all):
      "cancel all of account \(all.account)" + (all.instrument.isNone ? "" : " in \(symbol(all.instrument))")
        + (all.firstStamp == .zero ? "" : ", taken at \(all.firstStamp)")
    case .transfer(let transfer): describe(transfer)
    case .change(let change): describe(change)
    case .rememberIDs(let count): "remember at most \(count.grouped) client order ids"
    case .rememberTransfers(let seconds):
      "remember transfer ids for " + (seconds == 0 ? "ever" : "\(seconds.grouped) s")
    case .cancelAfter(let after):
      (after.milliseconds == 0 ? "cancel-after off" : "cancel-after \(after.milliseconds) ms")
        + ", account \(after.account)"
    case .lockPayouts(let incident):
      "lock payouts: entries between stamps \(incident.since) and \(incident.through) are lost"
    case .reconcile(let incident):
      "reconcile the payouts between stamps \(incident.since) and \(incident.through)"
    case .tick: "tick: something is due"
    case .adoptRules(let rules):
      "follow rules \(rules.version) from here on"
        + (rules.budget.map { ", with a budget of \($0.stepsMax) steps" } ?? "")
    case .account(let change): Self.describe(change)
    }
  }

  private static func describe(_ list: ListEntry) -> String {
    "\(list.kind) list of the \(list.kind.roles.count) orders before it, account \(list.account)"
      + (list.clientID.isNone ? "" : ", client id \(list.clientID)")
      + (list.firstDot.isNone ? "" : ", sent again for \(list.firstDot)")
  }

  private static func describe(_ change: AccountChange) -> String {
    let caps = [
      (change.unbackedOrdersMax, "unbacked orders"), (change.paymentsMax, "payments"),
      (change.refusedPaymentsMax, "refused payments"),
    ]
    let controls: [String?] = [
      change.isFrozen.map { $0 ? "frozen" : "not frozen" }, change.makerFee.word.map { "own maker fee \($0)" },
      change.takerFee.word.map { "own taker fee \($0)" }, change.openOrdersMax.word.map { "cap on open orders \($0)" },
    ]
    let parts =
      controls.compactMap { $0 } + caps.compactMap { cap, name in cap.map { "at most \($0.grouped) \(name)" } }
    return (["terms of account \(change.account)"] + parts).joined(separator: ", ")
  }

  package func describe(_ instrument: Instrument) -> String {
    let (tick, lot) = (instrument.tick.decimal(Int64(1)), instrument.lot.decimal(Int64(1)))
    let text = "\(instrument.symbol), tick \(tick), lot \(lot)"
    guard let funding = instrument.funding else { return text }
    return text + ", funded \(funding.base) for \(funding.quote), maker fee \(funding.makerFee), "
      + "taker fee \(funding.takerFee), minimum \(funding.minNotional)" + (funding.hasExactFees ? ", exact fees" : "")
  }

  package func describe(_ transfer: Transfer) -> String { "\(transfer.text), id \(transfer.id)" }

  private func describe(_ change: InstrumentChange) -> String {
    let parts: [String?] = [
      change.tradingStatus.map(\.word), change.makerFee.map { "maker fee \($0)" },
      change.takerFee.map { "taker fee \($0)" },
      change.minNotional.map { "minimum \($0)" }, change.makesFeesExact ? "exact fees" : nil,
      change.terms.priceStepTicks.map { "price step \(price($0, of: change.instrument))" },
      change.terms.quantityStepLots.map { "quantity step \(quantity($0, of: change.instrument))" },
    ]
    let bounds = PriceBound.allCases.compactMap { bound in change.terms[bound].word.map { "\(bound.word) \($0)" } }
    let named = parts.compactMap { $0 } + bounds
    return "change \(symbol(change.instrument)): " + (named.isEmpty ? "nothing" : named.joined(separator: ", "))
  }

  package func describe(_ order: Order) -> String {
    var text = terms(of: order)
    if let role = order.protection.role { text += ", \(role.words)" }
    text += ", account \(order.account)"
    if !order.clientOrderID.isNone { text += ", client order id \(order.clientOrderID)" }
    if !order.firstDot.isNone { text += ", sent again for \(order.firstDot)" }
    if order.voidAge != 0, order.voidAge != Order.voidAgeMax {
      text += " after \(Stamp(order.voidAge).milliseconds) ms"
    }
    return text
  }

  /// An order without its owner, its ids and its part in a list.
  package func terms(of order: Order) -> String {
    let (size, symbol) = (quantity(order.quantityLots, of: order.instrument), symbol(order.instrument))
    let wanted =
      order.quoteValue == 0 ? "\(size) \(symbol)" : "\(symbol) for \(value(order.quoteValue, of: order.instrument))"
    var words = ["\(order.side.word) \(wanted)"]
    switch order.type {
    case .limit: words.append("limit \(price(order.priceTicks, of: order.instrument))")
    case .market: words.append("market")
    case .stop: words.append(trigger(of: order))
    case .stopLimit: words += [trigger(of: order), "limit \(price(order.priceTicks, of: order.instrument))"]
    }
    switch order.timeInForce {
    case .goodTillCancel: break
    case .immediateOrCancel: words.append("IOC")
    case .fillOrKill: words.append("FOK")
    case .goodTillDate: words.append("until \(order.expiry)")
    }
    var text = words.joined(separator: " ")
    if order.displayLots > 0 { text += ", shows \(quantity(order.displayLots, of: order.instrument))" }
    if order.postOnly { text += ", post-only" }
    if order.selfTradePrevention != .none {
      text += ", self-trade: " + order.selfTradePrevention.word.replacing("-", with: " ")
    }
    return text
  }

  private func trigger(of order: Order) -> String {
    let (kind, stop) = (order.protection.stopWord, price(order.stopPriceTicks, of: order.instrument))
    guard let trail = order.protection.trailText else { return "\(kind) at \(stop)" }
    return "\(kind) trailing \(trail)" + (order.stopPriceTicks == 0 ? "" : " from \(stop)")
  }

  private func describe(_ amend: Amend, _ instrument: Dot?) -> String {
    var words = ["amend \(name(amend.target))"]
    if let lots = amend.quantityLots {
      words.append("to \(quantity(lots, of: instrument))" + (amend.quantityMeaning == .open ? " open" : " in all"))
    }
    if let ticks = amend.priceTicks { words.append("at \(price(ticks, of: instrument))") }
    if amend.renames { words.append("with new client order id \(amend.newClientOrderID)") }
    if amend.forfeitsPriority { words.append("entered again") }
    return words.joined(separator: " ") + ", account \(amend.account)"
  }

  private func name(_ reference: OrderReference) -> String {
    switch reference {
    case .dot(let dot): "\(dot)"
    case .client(let id): "client order id \(id)"
    }
  }
}

extension TermChange where Value: CustomStringConvertible {
  /// The new value, or `none`; nil if the term is kept.
  fileprivate var word: String? { self == .keep ? nil : applied(to: nil)?.description ?? "none" }
}

extension Protection {
  /// The name of an order with a trigger, and of the option that gives its price.
  package var stopWord: String { isTakeProfit ? "take-profit" : "stop" }

  /// `1.5%`; nil if the order does not trail.
  package var trailText: String? {
    guard isTrailing else { return nil }
    let (whole, rest) = trailingBasisPoints.quotientAndRemainder(dividingBy: 100)
    return rest == 0 ? "\(whole)%" : "\(whole).\(rest / 10)\(rest % 10 == 0 ? "" : "\(rest % 10)")%"
  }
}

extension ListRole {
  /// `first leg of an otoco`
  package var words: String {
    let part = isWorking ? "working order" : !isLeg ? "second order" : distance == 2 ? "first leg" : "second leg"
    return "\(part) of an \(kind)"
  }
}

extension Transfer.Kind {
  package var word: String {
    switch self {
    case .deposit: "deposit"
    case .withdrawal: "withdrawal"
    case .payment: "payment"
    }
  }
}

extension Transfer {
  /// `deposit of 1000 USD to account 7`
  package var text: String {
    "\(kind.word) of \(amount) \(asset)" + (from.map { " from account \($0)" } ?? "")
      + (to.map { " to account \($0)" } ?? "")
  }
}

/// Prices and quantities as people write them.
///
/// For an unknown instrument they are ticks and lots, and say so: a number alone would pass for a price.
extension Instrument? {
  package func price(_ ticks: Int64) -> String { self?.tick.decimal(ticks) ?? "\(ticks) ticks" }
  package func quantity(_ lots: Int64) -> String { self?.lot.decimal(lots) ?? "\(lots) lots" }
}
