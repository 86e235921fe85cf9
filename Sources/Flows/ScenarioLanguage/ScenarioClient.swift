import Grammar
import OrderBook
import Primitives

/// The client of a scenario. It turns requests into commands, and remembers which entries their names stand for.
///
/// The runner gives each sending a number of its own choice.
package struct ScenarioClient: Sendable {
  /// Commands that are sent to a node together, each with its label in the transcript.
  package struct Sending: Sendable {
    package var text: String
    package var commands: [EngineCommand]
    package var labels: [String?]
    /// The commands ask for later timestamps than this one.
    package var after = Stamp.zero
  }

  /// The error for a request that refers to something that does not exist yet.
  package struct TooEarly: Error {
    package var text: String
  }

  /// In the order in which the client was notified of them.
  package private(set) var acceptances: [(dot: Dot, stamp: Stamp, submission: Int)] = []
  /// Orders, lists, replacements and transfers. The first under each id counts.
  private var sent: [(sending: Sending, submission: Int)] = []
  private var symbols: [(symbol: Symbol, submission: Int)] = []
  private var flowInstrument: (symbol: Symbol, dot: Dot)?

  package init() {}

  package mutating func noteFlowInstrument(_ symbol: Symbol, at dot: Dot) { flowInstrument = (symbol, dot) }

  package mutating func noteSent(_ request: Scenario.Request, _ sending: Sending, as number: Int) {
    switch request {
    case .define(let instrument): symbols.append((instrument.symbol, number))
    case .order, .list, .replace, .transfer: sent.append((sending, number))
    case .repeats, .cancel, .amend, .cancelAll, .cancelAfter, .account: break
    }
  }

  /// Called for each command of a sending, in their order.
  package mutating func noteAccepted(_ dot: Dot, stamp: Stamp, of number: Int) {
    acceptances.append((dot, stamp, number))
  }

  /// - Parameter nowMilliseconds: since 1970.
  package func sending(_ request: Scenario.Request, nowMilliseconds: UInt64) throws(TooEarly) -> Sending {
    var sending = try commands(of: request, now: nowMilliseconds)
    sending.after = .zero
    if let name = request.newOrder?.after { sending.after = try target(name, isKnown: true).stamp }
    return sending
  }

  private func commands(of request: Scenario.Request, now: UInt64) throws(TooEarly) -> Sending {
    func one(_ command: EngineCommand, _ text: String, label: String?) -> Sending {
      Sending(text: text, commands: [command], labels: [label])
    }
    switch request {
    case .define(let instrument):
      return one(.instrument(instrument), "defines \(instrument.symbol)", label: "\(instrument.symbol)")
    case .order(let request):
      let order = try order(request, now: now)
      return one(.order(order), order.text + order.clientOrderID.suffix, label: order.clientOrderID.label)
    case .list(let request):
      var orders: [Order] = []
      for order in request.orders { orders.append(try self.order(order, now: now)) }
      var list = OrderList(request.kind, orders)
      if !request.id.isNone { (list.clientID, list.clientTimeMilliseconds) = (request.id, now) }
      let texts = orders.map { $0.text + $0.clientOrderID.suffix }
      return Sending(
        text: "\(list.kind)\(request.id.suffix) of " + texts.joined(separator: ", "), commands: list.commands,
        labels: orders.map(\.clientOrderID.label) + [request.id.label])
    case .replace(let name, let request, let isKnown):
      let (old, order) = (try target(name, isKnown: isKnown), try self.order(request, now: now))
      let replacement = Replacement(Cancel(account: order.account, target: old.order, targetStamp: old.stamp))
      return Sending(
        text: "replace \(name) with \(order.text)\(order.clientOrderID.suffix)",
        commands: replacement.commands(placing: order), labels: ["replace \(name)", order.clientOrderID.label])
    case .transfer(let transfer):
      return one(.transfer(transfer), transfer.text + transfer.id.suffix, label: transfer.id.label)
    case .cancelAfter(let cancel):
      let text = "cancel-after \(cancel.milliseconds) ms of account \(cancel.account)"
      return one(.cancelAfter(cancel), text, label: "cancel-after")
    case .account(let change, let verb): return one(.account(change), "\(verb) account \(change.account)", label: verb)
    case .repeats(let id):
      guard let first = sent.first(where: { $0.sending.labels.contains(id) }) else {
        throw TooEarly(text: "\(id) was not sent yet")
      }
      return first.sending
    case .cancel(let name, let account, let isKnown):
      let target = try target(name, isKnown: isKnown)
      let cancel = Cancel(account: account, target: target.order, targetStamp: target.stamp)
      return one(.cancel(cancel), "cancel \(name)", label: "cancel \(name)")
    case .amend(let name, var amend, let isKnown):
      let target = try target(name, isKnown: isKnown)
      (amend.target, amend.targetStamp) = (target.order, target.stamp)
      return one(.amend(amend), "amend \(name)", label: "amend \(name)")
    case .cancelAll(let account, let symbol):
      let all = CancelAll(account: account, instrument: symbol.flatMap { instrument($0) } ?? .none)
      return one(.cancelAll(all), "cancel-all of account \(account)", label: "cancel-all")
    }
  }

  private func order(_ request: ParsedOrder, now: UInt64) throws(TooEarly) -> Order {
    guard let instrument = instrument(request.symbol) else { throw TooEarly(text: "no instrument is defined yet") }
    var order = request.order
    order.instrument = instrument
    if let until = request.untilMilliseconds { order.expiry = Stamp(milliseconds: now + until) }
    if !order.clientOrderID.isNone { order.clientTimeMilliseconds = now }
    return order
  }

  /// The entry id of a symbol's definition, as reported to the client that defined it first. Nil means the first
  /// symbol.
  package func instrument(_ symbol: Symbol?) -> Dot? {
    if let flowInstrument, symbol == nil || flowInstrument.symbol == symbol { return flowInstrument.dot }
    for definition in symbols where symbol == nil || definition.symbol == symbol {
      if let accepted = acceptances.first(where: { $0.submission == definition.submission }) {
        return accepted.dot
      }
    }
    return nil
  }

  /// The submission that a name stands for: the first that had the id, or whatever became that entry.
  package func submission(_ name: OrderName) -> Int? {
    switch name {
    case .id(let id): sent.first { $0.sending.labels.contains(id) }?.submission
    case .dot(let dot): acceptances.first { $0.dot == dot }?.submission
    }
  }

  /// The entry that a name stands for, once a node has accepted it.
  package func accepted(_ name: OrderName) -> (dot: Dot, stamp: Stamp, submission: Int)? {
    switch name {
    case .dot(let dot): return acceptances.first { $0.dot == dot }
    case .id(let id):
      guard let first = sent.first(where: { $0.sending.labels.contains(id) }) else { return nil }
      let entries = acceptances.filter { $0.submission == first.submission }
      return zip(entries, first.sending.labels).first { $1 == id }?.0
    }
  }

  private func target(
    _ name: OrderName, isKnown: Bool
  ) throws(TooEarly) -> (order: OrderReference, stamp: Stamp) {
    let reference: OrderReference
    switch name {
    case .dot(let dot): reference = .dot(dot)
    case .id(let id): reference = .client(ClientOrderID(id) ?? .none)
    }
    guard isKnown else { return (reference, .zero) }
    guard let stamp = accepted(name)?.stamp else { throw TooEarly(text: "\(name) was not accepted yet") }
    return (reference, stamp)
  }
}

extension Order {
  /// In the words of a script, without its options.
  fileprivate var text: String {
    var text = "\(side) \(quantityLots)"
    if type == .limit || type == .stopLimit { text += " @ \(priceTicks)" }
    if type == .market { text += " market" }
    if stopPriceTicks != 0 { text += " \(protection.isTakeProfit ? "take-profit" : "stop") \(stopPriceTicks)" }
    if protection.isTrailing { text += " trail \(protection.trailingBasisPoints)" }
    return text
  }
}

extension ClientOrderID {
  fileprivate var label: String? { isNone ? nil : description }
  fileprivate var suffix: String { isNone ? "" : " (\(self))" }
}

extension Transfer {
  fileprivate var text: String {
    switch kind {
    case .deposit: "deposit \(amount) \(asset) to account \(account)"
    case .withdrawal: "withdraw \(amount) \(asset) from account \(account)"
    case .payment(let payee): "pay \(amount) \(asset) from account \(account) to \(payee)"
    }
  }
}
