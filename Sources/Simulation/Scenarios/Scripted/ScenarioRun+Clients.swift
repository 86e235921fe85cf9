import Grammar
import OrderBook
import Primitives
import Simulator

/// The clients of a script: their requests, and the names by which it knows their entries.
extension ScenarioRun {
  /// Commands that are sent to a node together, each with its label in the transcript.
  struct Sending {
    var text: String
    var commands: [EngineCommand]
    var labels: [String?]
  }

  /// The error for a request that refers to something that does not exist yet.
  private struct TooEarly: Error {
    var text: String
  }

  mutating func send(_ request: Scenario.Request, to node: Int, _ step: Scenario.Step) {
    let sending: Sending
    var after = Stamp.zero
    do {
      sending = try self.sending(request)
      if let name = request.newOrder?.after { after = try target(name, isKnown: true).stamp }
    } catch {
      return fail(step, error.text)
    }
    let submission = simulation.clients.add(sending.commands, client: 0, node: node, isRepeatable: false)
    simulation.clients.submissions[submission].after = after
    switch request {
    case .define(let instrument): symbols.append((instrument.symbol, submission))
    case .order, .list, .replace, .transfer: sent.append((sending, submission))
    case .repeats, .cancel, .amend, .cancelAll, .cancelAfter, .account: break
    }
    recorder.ask(submission, sending.text, labels: sending.labels)
    if simulation.nodes[node].process == nil {
      recorder.write(simulation.nodes[node], "does not run: \(sending.text) is lost")
    }
    simulation.scheduleRequest(submission, at: node)
  }

  private func sending(_ request: Scenario.Request) throws(TooEarly) -> Sending {
    func one(_ command: EngineCommand, _ text: String, label: String?) -> Sending {
      Sending(text: text, commands: [command], labels: [label])
    }
    switch request {
    case .define(let instrument):
      return one(.instrument(instrument), "defines \(instrument.symbol)", label: "\(instrument.symbol)")
    case .order(let request):
      let order = try order(request)
      return one(.order(order), order.text + order.clientOrderID.suffix, label: order.clientOrderID.label)
    case .list(let request):
      var orders: [Order] = []
      for order in request.orders { orders.append(try self.order(order)) }
      var list = OrderList(request.kind, orders)
      if !request.id.isNone { (list.clientID, list.clientTimeMilliseconds) = (request.id, simulation.wallMilliseconds) }
      let texts = orders.map { $0.text + $0.clientOrderID.suffix }
      return Sending(
        text: "\(list.kind)\(request.id.suffix) of " + texts.joined(separator: ", "), commands: list.commands,
        labels: orders.map(\.clientOrderID.label) + [request.id.label])
    case .replace(let name, let request, let isKnown):
      let (old, order) = (try target(name, isKnown: isKnown), try self.order(request))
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

  private func order(_ request: ParsedOrder) throws(TooEarly) -> Order {
    guard let instrument = instrument(request.symbol) else { throw TooEarly(text: "no instrument is defined yet") }
    var order = request.order
    order.instrument = instrument
    let now = simulation.wallMilliseconds
    if let until = request.untilMilliseconds { order.expiry = Stamp(milliseconds: now + until) }
    if !order.clientOrderID.isNone { order.clientTimeMilliseconds = now }
    return order
  }

  /// The entry id of a symbol's definition, as reported to the client that defined it first. Nil means the first
  /// symbol.
  func instrument(_ symbol: Symbol?) -> Dot? {
    for definition in symbols where symbol == nil || definition.symbol == symbol {
      if let accepted = recorder.accepted.first(where: { $0.submission == definition.submission }) {
        return accepted.dot
      }
    }
    return nil
  }

  /// The submission that a name stands for: the first that had the id, or whatever became that entry.
  func submission(_ name: OrderName) -> Int? {
    switch name {
    case .id(let id): sent.first { $0.sending.labels.contains(id) }?.submission
    case .dot(let dot): recorder.accepted.first { $0.dot == dot }?.submission
    }
  }

  /// The entry that a name stands for, once a node has accepted it.
  func accepted(_ name: OrderName) -> (dot: Dot, stamp: Stamp, submission: Int)? {
    switch name {
    case .dot(let dot): return recorder.accepted.first { $0.dot == dot }
    case .id(let id):
      guard let first = sent.first(where: { $0.sending.labels.contains(id) }) else { return nil }
      let entries = recorder.accepted.filter { $0.submission == first.submission }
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
