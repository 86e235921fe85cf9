import Testing

/// The parameters of a random flow. Weights of commands and of order types are out of 100, and probabilities are out of
/// 1,000.
struct FlowProfile: Sendable, CustomTestStringConvertible {
  var name: String
  /// Width of the band of prices.
  var prices: Int64 = 8
  var accounts: UInt64 = 3
  /// Most lots of an ordinary order.
  var lots: UInt64 = 12
  var withIDs = true
  /// Orders that come again tell their age, and cancel-alls their first stamp.
  var withAges = false
  /// Nil for instruments that are not funded. Its commands come on top of those below.
  var money: MoneyProfile?

  // Commands; what is left of 100 are instruments and entries that the book ignores.
  var orders: UInt64 = 64
  var cancels: UInt64 = 14
  var amends: UInt64 = 16
  var cancelAlls: UInt64 = 1

  // Kinds of orders; what is left of 100 are limit orders.
  var markets: UInt64 = 7
  var stops: UInt64 = 9
  var stopLimits: UInt64 = 8

  // Of what kind allows it, in 1000.
  var icebergs: UInt64 = 150
  var postOnly: UInt64 = 60
  var tillDate: UInt64 = 150
  var immediate: UInt64 = 70
  var fillOrKill: UInt64 = 120
  var selfTrade: UInt64 = 350
  /// Orders and amends with one wrong value.
  var invalid: UInt64 = 40
  /// Prices and quantities at the ends of what is allowed.
  var extreme: UInt64 = 10
  /// Pauses of minutes.
  var pauses: UInt64 = 8
  /// Orders that are sent again under another dot, and commands that name a dot which such an order had.
  var resubmitted: UInt64 = 0
  /// Seconds until most good-till-date orders leave, at most; about four entries each.
  var lifetime: UInt64 = 8
  /// Commands that set how many client order ids are remembered.
  var idLimits: UInt64 = 0
  /// Lists, on top of the commands above. With any, most stops are take-profits or trail.
  var lists: UInt64 = 0
  /// Amends that give a new client order id.
  var renames: UInt64 = 0

  /// Rules 4 are adopted in most seeds, as they are in flows with money.
  var withShares = false
  /// An operator changes the terms of accounts and instruments.
  var withControls = false
  /// Rules 5 are adopted early, with a budget of a few steps, and ticks serve the queues.
  var withBudgets = false
  /// `StopsFlow` adopts rules 5, and aims at stops and brackets. It needs `lists`.
  var endangersStops = false
  /// `Version6Flow` adopts protocol version 6, and aims at what that changes. It needs `lists`.
  var withVersion6 = false
  /// `Version6Flow` then upgrades to protocol version 7. It needs `withVersion6`.
  var withVersion7 = false
  /// It then upgrades to version 8, and `RequestFlow` adds request ids. It needs `withVersion7`.
  var withVersion8 = false
  /// Short retentions of transfers, locks of payouts, and pauses of days.
  var withRetention = false

  var testDescription: String { name }

  /// Everything.
  static let mixed = FlowProfile(name: "mixed")
  /// Limit, market, IOC and FOK orders only.
  static let plain = FlowProfile(
    name: "plain", stops: 0, stopLimits: 0, icebergs: 0, postOnly: 0, tillDate: 0, selfTrade: 0)
  /// Trades that trigger stops that trade.
  static let stops = FlowProfile(
    name: "stops", prices: 14, lots: 6, withIDs: false, orders: 78, cancels: 8, amends: 10, cancelAlls: 1, markets: 8,
    stops: 22, stopLimits: 20, icebergs: 60, selfTrade: 150, invalid: 10, extreme: 3, pauses: 4)
  /// Queues of icebergs, and orders that go round in them.
  static let icebergs = FlowProfile(
    name: "icebergs", prices: 4, lots: 16, withIDs: false, amends: 20, markets: 10, stops: 3, stopLimits: 6,
    icebergs: 750, tillDate: 80, selfTrade: 200, invalid: 10, extreme: 3)
  /// Two accounts that meet themselves all the time.
  static let selfTrades = FlowProfile(
    name: "self-trades", prices: 5, accounts: 2, withIDs: false, markets: 12, stops: 4, stopLimits: 4, icebergs: 300,
    fillOrKill: 250, selfTrade: 900, invalid: 5, extreme: 3)
  /// Orders that leave by themselves, many at once.
  static let expiries = FlowProfile(
    name: "expiries", orders: 70, cancels: 4, amends: 16, stops: 10, stopLimits: 20, icebergs: 200, tillDate: 850,
    immediate: 20, fillOrKill: 30, invalid: 20, lifetime: 15)
  /// Whatever a client may get wrong.
  static let hostile = FlowProfile(
    name: "hostile", orders: 62, amends: 22, stops: 15, stopLimits: 15, postOnly: 150, invalid: 350, extreme: 40)
  /// Orders that come again from void logs, once or twice, before and after what names them.
  static let resubmissions = FlowProfile(
    name: "resubmissions", orders: 60, cancels: 22, amends: 14, stops: 4, stopLimits: 6, resubmitted: 450)
  /// Void orders of every kind and age, among cancel-alls.
  static let voids = FlowProfile(
    name: "voids", withAges: true, orders: 60, cancels: 22, amends: 8, cancelAlls: 6, resubmitted: 450)
  /// The same, while the limit of client order ids goes up and down.
  static let idLimits = FlowProfile(
    name: "id limits", withAges: true, orders: 60, cancels: 22, amends: 8, cancelAlls: 6, resubmitted: 300, idLimits: 25
  )
  /// The same, while accounts keep shares of their own.
  static let ownLists = FlowProfile(
    name: "own lists", withAges: true, orders: 50, cancels: 36, amends: 4, cancelAlls: 6, resubmitted: 300,
    idLimits: 15, withShares: true)
  /// A few prices with long queues.
  static let deep = FlowProfile(
    name: "deep", prices: 2, lots: 5, orders: 76, cancels: 8, amends: 10, cancelAlls: 0, markets: 1, stops: 8,
    stopLimits: 8, tillDate: 40, immediate: 10, fillOrKill: 20, selfTrade: 100, pauses: 0)
  /// Long queues of icebergs, of which many are refreshed by one order.
  static let deepIcebergs = FlowProfile(
    name: "deep icebergs", prices: 2, lots: 9, orders: 78, cancels: 6, amends: 10, cancelAlls: 0, markets: 3, stops: 4,
    stopLimits: 6, icebergs: 800, tillDate: 30, immediate: 60, fillOrKill: 60, selfTrade: 150, extreme: 0, pauses: 0)
  /// Prices far from each other.
  static let far = FlowProfile(name: "far", prices: 1 << 40, stops: 12, stopLimits: 12, extreme: 60)

  static let all = [mixed, plain, stops, icebergs, selfTrades, expiries, hostile, far, resubmissions, voids]

  /// Everything, with money.
  static let money = FlowProfile(name: "money", money: MoneyProfile(), markets: 14)
  /// Chains of stops whose accounts run out of money on the way.
  static let poorStops = FlowProfile(
    name: "poor stops", prices: 8, lots: 6, withIDs: false,
    money: MoneyProfile(
      transfers: 80, changes: 4, cancelAfters: 3, quoteOrders: 100, extreme: 2, depositLots: 150, quoteDepositLots: 4,
      accounts: 2), orders: 88, cancels: 4, amends: 7, cancelAlls: 0, markets: 14, stops: 22, stopLimits: 24,
    icebergs: 250, fillOrKill: 200, selfTrade: 150, invalid: 5, extreme: 3, pauses: 2)
  /// Amends of small orders, while minimums change and instruments are halted.
  static let halts = FlowProfile(
    name: "halts", lots: 4, withIDs: false,
    money: MoneyProfile(changes: 110, cancelAfters: 3, extreme: 5, depositLots: 80),
    orders: 52, cancels: 3, amends: 44, cancelAlls: 0, markets: 4, stops: 6, stopLimits: 10, tillDate: 40,
    immediate: 20,
    fillOrKill: 20, invalid: 5, extreme: 3, pauses: 2)
  /// Amounts, prices and quantities at their limits and beyond.
  static let extremeMoney = FlowProfile(
    name: "extreme money", money: MoneyProfile(transfers: 180, extreme: 150), markets: 14, invalid: 80, extreme: 100)
  /// Void orders that come again, among cancel-afters.
  static let deadlines = FlowProfile(
    name: "deadlines", withAges: true, money: MoneyProfile(cancelAfters: 60, depositLots: 120), orders: 70, cancels: 10,
    amends: 10, cancelAlls: 2, pauses: 20, resubmitted: 300)

  static let funded = [money, poorStops, halts, extremeMoney, deadlines]

  /// Funded orders of every kind, while an operator changes terms.
  static let controls = FlowProfile(
    name: "controls", withIDs: false, money: MoneyProfile(changes: 10, cancelAfters: 3, depositLots: 200), orders: 72,
    cancels: 5, amends: 22, cancelAlls: 0, markets: 14, invalid: 10, pauses: 2, withControls: true)
  /// The same without money, and with void orders that come again around freezes.
  static let freezes = FlowProfile(
    name: "freezes", withAges: true, orders: 74, cancels: 6, amends: 18, cancelAlls: 0, invalid: 10, pauses: 30,
    resubmitted: 200, withControls: true)
  /// Stops and amends in a book that is wider than its bands.
  static let bands = FlowProfile(
    name: "bands", prices: 16, withIDs: false, orders: 62, cancels: 1, amends: 36, cancelAlls: 0, stops: 22,
    stopLimits: 10, tillDate: 30, invalid: 5, extreme: 0, pauses: 0, withControls: true)

  static let controlled = [controls, freezes, bands]

  /// Lists and trailing stops that trigger each other, among orders that meet their own account's.
  static let lists = FlowProfile(
    name: "lists", prices: 12, lots: 6, withIDs: false, orders: 88, cancels: 4, amends: 7, cancelAlls: 1, markets: 12,
    stops: 10, stopLimits: 8, tillDate: 40, selfTrade: 450, invalid: 10, extreme: 3, pauses: 2, lists: 300,
    withShares: true)
  /// Many trailing stops with different extremes, under a price that swings widely.
  static let trails = FlowProfile(
    name: "trails", prices: 24, lots: 4, withIDs: false, orders: 86, cancels: 6, amends: 8, cancelAlls: 0, markets: 4,
    stops: 18, stopLimits: 22, icebergs: 60, selfTrade: 100, invalid: 10, extreme: 5, pauses: 2, lists: 40,
    withShares: true)
  /// Lists that are malformed, sent again, void or cancelled first, while few ids are remembered.
  static let listNames = FlowProfile(
    name: "list names", prices: 12, lots: 6, withAges: true, orders: 66, cancels: 24, amends: 6, cancelAlls: 3,
    invalid: 50, resubmitted: 300, idLimits: 15, lists: 450, withShares: true)
  /// Lists of accounts that run out of money, among halts and cancel-afters.
  static let fundedLists = FlowProfile(
    name: "funded lists", prices: 12, lots: 5,
    money: MoneyProfile(transfers: 100, changes: 20, cancelAfters: 10, quoteOrders: 150, extreme: 3, depositLots: 50),
    orders: 90, cancels: 3, amends: 6, cancelAlls: 1, markets: 14, tillDate: 40, invalid: 10, extreme: 3, pauses: 2,
    lists: 350)
  /// The same among freezes, caps, steps and bands.
  static let controlledLists = FlowProfile(
    name: "controlled lists", prices: 10, lots: 5, withIDs: false,
    money: MoneyProfile(transfers: 60, changes: 8, cancelAfters: 3, extreme: 3, depositLots: 200), orders: 92,
    cancels: 2, amends: 6, cancelAlls: 0, markets: 14, tillDate: 40, invalid: 5, extreme: 0, pauses: 2, lists: 350,
    withControls: true)

  static let protective = [lists, trails, listNames, fundedLists, controlledLists]

  /// Far more stops than a small budget lets in, of five accounts.
  static let cascades = FlowProfile(
    name: "cascades", prices: 10, accounts: 5, lots: 8, withIDs: false, orders: 86, cancels: 4, amends: 9, markets: 4,
    stops: 30, stopLimits: 20, icebergs: 300, invalid: 5, extreme: 0, pauses: 0, lists: 40)

  static let budgeted = [
    cascades, stops, icebergs, selfTrades, poorStops, bands, lists, trails, fundedLists, controlledLists,
  ].map { plain in
    var profile = plain
    (profile.name, profile.withBudgets) = ("\(plain.name) with budgets", true)
    return profile
  }

  /// Stops and exits among fees, bands, steps, minimums and tight balances; also without money, and at huge prices.
  static let endangered = [controlledLists, fundedLists, bands, far].map { plain in
    var profile = plain
    (profile.name, profile.endangersStops) = ("\(plain.name) with endangered stops", true)
    profile.lists = 80
    profile.money?.changes = 8
    profile.money?.cancelAfters = 2
    return profile
  }

  /// Many transfers, whose ids expire.
  static let retention = FlowProfile(
    name: "retention", money: MoneyProfile(transfers: 600, cancelAfters: 10), pauses: 4, withVersion6: true,
    withRetention: true)

  /// Replacements, long queues and blocked stops among cascades, void lists, money and huge prices.
  static let version6 = ([cascades, listNames] + endangered.dropFirst()).map { plain in
    var profile = plain
    (profile.name, profile.withVersion6) = ("\(plain.name) in version 6", true)
    return profile
  }

  /// Large market buys of poor accounts, among icebergs, their own asks and price bands.
  static let marketBuys = FlowProfile(
    name: "market buys", prices: 6, lots: 10, withIDs: false,
    money: MoneyProfile(
      transfers: 140, changes: 8, cancelAfters: 1, quoteOrders: 100, extreme: 2, depositLots: 200, quoteDepositLots: 6),
    orders: 92, cancels: 2, amends: 5, cancelAlls: 0, markets: 35, stops: 4, stopLimits: 4, icebergs: 450, tillDate: 30,
    fillOrKill: 150, selfTrade: 600, invalid: 5, extreme: 3, pauses: 2, lists: 20)

  /// All that version 6 is tested with, and market buys with and without an operator.
  static let version7 = (version6 + [marketBuys, marketBuys]).enumerated().map { index, plain in
    var profile = plain
    if index > version6.count { (profile.name, profile.withControls) = ("controlled market buys", true) }
    (profile.name, profile.withVersion6, profile.withVersion7) = ("\(profile.name), then version 7", true, true)
    return profile
  }

  /// All that version 7 is tested with, and signed requests.
  static let version8 = version7.map { plain in
    var profile = plain
    (profile.name, profile.withVersion8) = ("\(plain.name) and 8", true)
    return profile
  }

  /// Orders that change their ids, among void orders, while few ids are remembered.
  static let renames = FlowProfile(
    name: "renames", withAges: true, orders: 40, cancels: 14, amends: 44, pauses: 20, resubmitted: 200, idLimits: 25,
    renames: 700, withShares: true)
  /// The same with money, lists and trailing stops.
  static let fundedRenames = FlowProfile(
    name: "funded renames", prices: 12, money: MoneyProfile(), orders: 50, cancels: 8, amends: 40, stops: 14,
    stopLimits: 14, pauses: 30, lists: 60, renames: 700)
}
