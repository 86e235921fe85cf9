import OrderBook
import Primitives

/// Commands that a client sent together, and whether the client has received an answer.
package struct ClientSubmission {
  var client: Int
  var commands: [EngineCommand]
  package var after: Stamp
  var node: Int
  var attempts: Int
  var isAnswered = false
  /// Whether it may be sent again when no answer comes: every command in it is safe to repeat.
  var isRepeatable: Bool
  /// Every other client follows what becomes of its commands.
  var wantsReports: Bool { client % 2 == 0 }

  package init(client: Int, commands: [EngineCommand], after: Stamp, node: Int, attempts: Int = 0, isRepeatable: Bool) {
    (self.client, self.commands, self.after) = (client, commands, after)
    (self.node, self.attempts, self.isRepeatable) = (node, attempts, isRepeatable)
  }
}

/// An entry that a node has acknowledged to a client.
package struct Acknowledged: Hashable, Sendable {
  var dot: Dot
  package var stamp: Stamp
  var command: EngineCommand
}

extension EngineCommand {
  /// Whether only a client may send it again: no node does so from a void tail.
  var isLoggedOnce: Bool {
    switch self {
    case .transfer, .change, .cancelAfter, .rememberIDs, .rememberTransfers, .lockPayouts, .reconcile, .account: true
    case .instrument, .order, .cancel, .amend, .cancelAll, .tick, .adoptRules, .list, .replace: false
    }
  }
}

/// The simulated clients: several accounts that trade through all nodes.
///
/// They place orders of every type, and send some orders through two nodes at once. They cancel and amend their own
/// orders by id, sometimes before the order has reached any node. They retry requests that get no answer.
package struct Clients {
  static let attemptsMax = 6
  static let patienceMicroseconds: UInt64 = 1_000_000

  private(set) var generator: SeededGenerator
  let accounts: Int
  let nodes: Int
  /// The unfunded one.
  package var instrument = Dot.none
  /// Nil in a run without money.
  var funds: ClientFunds?
  /// Nil in a run without controls.
  var venueOperator: VenueOperator?
  /// Nil in a run without protective orders.
  var protective: ProtectiveTraders?
  /// Nil in a run without new client order ids.
  var renaming: RenamingTraders?
  /// Nil in a run without replacements.
  var replacing: ReplacingTraders?
  /// Nil in a run without a retention of transfer ids.
  var expiring: ExpiringTransfers?
  /// Nil in a run without a retention, or with a hostile customer, who makes the book forget ids early.
  var repeating: RepeatedRequests?
  /// Nil in a run with the standard budget.
  var stopTraders: StopTraders?
  /// How often each command that is logged once has reached a node and was not refused. Looked up only.
  private(set) var requestsByCommand: [EngineCommand: Int] = [:]
  private var nextID: UInt64 = 1
  /// Recent orders with ids.
  private var placed: [Order] = []
  /// Recent orders that were accepted, by their entries.
  private var taken: [(account: AccountID, dot: Dot, stamp: Stamp)] = []
  /// The newest timestamp that was reported to each client.
  private var newest: [Stamp]
  package var submissions: [ClientSubmission] = []
  var commandsSent = 0
  var ordersSent = 0

  init(seed: UInt64, accounts: Int, nodes: Int, hasFunds: Bool) {
    generator = SeededGenerator(seed: seed)
    funds = hasFunds ? ClientFunds(seed: seed, accounts: accounts) : nil
    self.accounts = accounts
    self.nodes = nodes
    newest = Array(repeating: .zero, count: accounts)
  }

  /// Called when a node has reported to a client which entries its commands became.
  mutating func wasReported(_ entries: [Acknowledged], client: Int) {
    for entry in entries {
      newest[client] = max(newest[client], entry.stamp)
      protective?.wasReported(entry)
      renaming?.wasReported(entry)
      replacing?.wasReported(entry)
      guard case .order(let order) = entry.command else { continue }
      taken.append((order.account, entry.dot, entry.stamp))
    }
    if taken.count > 400 { taken.removeFirst(200) }
  }

  /// Counts a submission that has reached a node, or with -1 one that a node has refused.
  mutating func countRequest(_ submission: Int, _ change: Int) {
    for command in submissions[submission].commands where command.isLoggedOnce {
      requestsByCommand[command, default: 0] += change
    }
  }

  package mutating func add(_ commands: [EngineCommand], client: Int, node: Int, isRepeatable: Bool) -> Int {
    // Every other submission asks to be later than what its client has seen.
    let after = generator.chance(1, of: 2) ? newest[client] : .zero
    return add(
      ClientSubmission(client: client, commands: commands, after: after, node: node, isRepeatable: isRepeatable))
  }

  package mutating func add(_ submission: ClientSubmission) -> Int {
    submissions.append(submission)
    commandsSent += submission.commands.count
    for command in submission.commands { if case .order = command { ordersSent += 1 } }
    return submissions.count - 1
  }

  /// One client's next commands, as submissions; more than one if something goes to several nodes.
  mutating func burst(_ profile: SimulationProfile, clientTimeMilliseconds: UInt64) -> [Int] {
    let client = generator.pick(0...(accounts - 1))
    let home = generator.pick(0...(nodes - 1))
    var commands: [EngineCommand] = []
    var extras: [Int] = []
    var isRepeatable = true
    if let upkeep = funds?.upkeep(nowMilliseconds: clientTimeMilliseconds), !upkeep.isEmpty {
      extras.append(add(upkeep, client: client, node: home, isRepeatable: true))
    }
    if let change = venueOperator?.next(nowMilliseconds: clientTimeMilliseconds) {
      extras.append(add([change], client: client, node: generator.pick(0...(nodes - 1)), isRepeatable: true))
    }
    for _ in 0..<profile.burstCommands {
      let account = AccountID(UInt64(client) + 1)
      let ofMoney = funds?.next(account: account)
      var command = ofMoney ?? next(account: account, clientTimeMilliseconds)
      command = funds?.adapt(command) ?? command
      commands.append(command)
      if let rival = funds?.rival(of: command) {
        for step in 1...2 {
          extras.append(add([rival], client: client, node: (home + step) % nodes, isRepeatable: rival.isLoggedOnce))
        }
      }
      guard case .order(let order) = command else { continue }
      if order.clientOrderID.isNone {
        isRepeatable = false
        continue
      }
      if generator.chance(profile.repeatPerMille, of: 1_000) {
        extras.append(add([command], client: client, node: other(home), isRepeatable: true))
      }
      if generator.chance(profile.chasePerMille, of: 1_000) {
        let cancel = Cancel(account: order.account, target: .client(order.clientOrderID))
        extras.append(add([.cancel(cancel)], client: client, node: other(home), isRepeatable: true))
      }
    }
    extras += addTraders(profile, client: client, home: home, clientTimeMilliseconds)
    return [add(commands, client: client, node: home, isRepeatable: isRepeatable)] + extras
  }

  /// The submissions of the protective and the renaming traders: about one each for three ordinary commands.
  /// The replacing traders send half as many, and the others keep their own pace.
  private mutating func addTraders(_ profile: SimulationProfile, client: Int, home: Int, _ now: UInt64) -> [Int] {
    var added: [Int] = []
    for _ in 0..<(profile.burstCommands + 2) / 3 {
      var requests = (protective?.next(nowMilliseconds: now) ?? []) + (renaming?.next() ?? [])
      requests += replacing?.next(nowMilliseconds: now) ?? []
      requests += expiring?.next(nowMilliseconds: now) ?? []
      requests += repeating?.next(in: instrument, nowMilliseconds: now) ?? []
      for request in requests + (stopTraders?.next(nowMilliseconds: now) ?? []) {
        let node = (home + request.node) % nodes
        added.append(add(request.commands, client: client, node: node, isRepeatable: request.isRepeatable))
      }
    }
    return added
  }

  /// Another node than this one, if there is one.
  mutating func other(_ node: Int) -> Int {
    nodes == 1 ? node : (node + generator.pick(1...(nodes - 1))) % nodes
  }

  private mutating func next(account: AccountID, _ clientTimeMilliseconds: UInt64) -> EngineCommand {
    if !placed.isEmpty, generator.chance(32, of: 100) {
      let target = placed[placed.count - 1 - Int(generator.below(UInt64(placed.count)))]
      let reference = OrderReference.client(target.clientOrderID)
      switch generator.below(20) {
      case 0: return .cancelAll(CancelAll(account: account, instrument: instrument))
      case 1...6:
        return .amend(
          Amend(
            account: target.account, target: reference, priceTicks: price(),
            quantityLots: Int64(generator.pick(1...30)),
            quantityMeaning: generator.chance(1, of: 2) ? .open : .total,
            forfeitsPriority: generator.chance(1, of: 2)))
      case 7...9:
        guard let last = taken.last else { break }
        let entry = generator.chance(1, of: 2) ? last : taken[Int(generator.below(UInt64(taken.count)))]
        let stamp = generator.chance(1, of: 2) ? entry.stamp : .zero
        return .cancel(Cancel(account: entry.account, target: .dot(entry.dot), targetStamp: stamp))
      default: return .cancel(Cancel(account: target.account, target: reference))
      }
    }
    var order = Order(
      instrument: instrument, account: account, side: generator.chance(1, of: 2) ? .buy : .sell,
      timeInForce: TimeInForce(rawValue: UInt8(generator.below(8))) ?? .goodTillCancel, priceTicks: price(),
      quantityLots: Int64(generator.pick(1...30)),
      selfTradePrevention: SelfTradePrevention(rawValue: UInt8(generator.below(8))) ?? .none,
      clientOrderID: .none, clientTimeMilliseconds: 0)
    if generator.chance(7, of: 8) {
      order.clientOrderID = ClientOrderID(nextID)
      order.clientTimeMilliseconds = clientTimeMilliseconds
      nextID += 1
    }
    let rests = order.timeInForce == .goodTillCancel || order.timeInForce == .goodTillDate
    if order.timeInForce == .goodTillDate {
      order.expiry = Stamp(milliseconds: clientTimeMilliseconds + 20 + generator.below(3_000))
    }
    if rests, generator.chance(1, of: 5) { order.displayLots = Int64(generator.pick(1...Int(order.quantityLots))) }
    switch generator.below(10) {
    case 0:
      order.type = .stopLimit
      order.stopPriceTicks = price()
    case 1 where order.displayLots == 0:
      order.type = .stop
      order.priceTicks = 0
      order.stopPriceTicks = price()
    case 2: order.postOnly = rests
    case 3 where !rests && order.displayLots == 0:
      order.type = .market
      order.priceTicks = 0
    default: break
    }
    if !order.clientOrderID.isNone {
      placed.append(order)
      if placed.count > 200 { placed.removeFirst(100) }
    }
    return .order(order)
  }

  private mutating func price() -> Int64 {
    // Most around the middle, so that books cross; a few far away.
    generator.chance(1, of: 50) ? Int64(generator.pick(1...100_000)) : Int64(generator.pick(985...1_015))
  }
}
