import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Seeded traffic of three accounts, beside a fourth that is active on another node. The model is a list of each
/// account's commands in order of arrival.
@Suite(.takesTurns) final class FairQueueModelTests {
  private struct Item {
    let command: EngineCommand
    let session: SessionID
    let arrival: UInt64
    let microseconds: UInt64
  }

  private static let accounts = 0..<3
  /// A group has at most this many commands after its first.
  private static let followersMax = 3

  private var generator = SeededGenerator(seed: 0)
  private var queue = FairQueue()
  private var round = RoundState()
  private var now: UInt64 = 10_000_000
  /// By request number.
  private var items: [Item] = []
  /// By account, the numbers of the requests that wait.
  private var queued: [[Int]] = [[], [], []]
  private var repaidMicroseconds: [UInt64] = [0, 0, 0]
  private var flights: [(account: Int, work: Int, stamp: Stamp)] = []
  private var cancelsThatPassed = 0

  @Test(arguments: 1...24 as ClosedRange<UInt64>) func theQueueFollowsItsModel(seed: UInt64) throws {
    generator = SeededGenerator(seed: seed)
    pass(microseconds: 0)
    for step in 0..<400 {
      let account = generator.pick(0...2)
      switch generator.below(20) {
      case 0..<9: add((0..<generator.pick(1...6)).flatMap { _ in group(of: account) }, of: account)
      case 9..<13: try send(room: generator.chance(1, of: 3) ? generator.pick(0...8) : queue.offered)
      case 13..<17: finalizeSome(charging: account)
      case 17: try fireTimer(of: account)
      case 18: try removeNewest(of: account)
      default: closeSession(of: account)
      }
      if step == 300, seed.isMultiple(of: 3) {
        add(Array(repeating: .order(order(of: account, mayBeCostly: false)), count: 2 * FairQueue.quantum), of: account)
      }
      try checkCounts("seed \(seed), step \(step)")
    }
    for _ in 0..<items.count + 100 where queue.commands > 0 {
      round.applied = round.newest
      pass(microseconds: 100_000)
      try send(room: queue.offered)
      try checkCounts("seed \(seed), while it drains")
    }
    #expect(queue.commands == 0 && cancelsThatPassed > 0)
  }

  // MARK: Commands

  private func id(_ account: Int) -> AccountID { AccountID(UInt64(account)) }
  private func clientID() -> ClientOrderID { ClientOrderID(generator.below(12)) }
  private func cancel(of account: Int) -> Cancel { Cancel(account: id(account), target: .client(clientID())) }

  /// Its quantity is its surplus in a dry run.
  private func order(of account: Int, mayBeCostly: Bool = true) -> Order {
    let surplus = mayBeCostly && generator.chance(1, of: 12) ? generator.pick(1...FairQueue.quantum) : 0
    return Order(
      instrument: .none, account: id(account), side: .buy, priceTicks: 1, quantityLots: Int64(surplus),
      clientOrderID: generator.chance(1, of: 2) ? .none : clientID())
  }

  private func group(of account: Int) -> [EngineCommand] {
    switch generator.below(12) {
    case 0..<3: return [.order(order(of: account))]
    case 3..<7: return [.cancel(cancel(of: account))]
    case 7: return [.cancelAll(CancelAll(account: id(account)))]
    case 8: return [.cancelAfter(CancelAfter(account: id(account), milliseconds: generator.below(1_000)))]
    case 9: return Replacement(cancel(of: account)).commands(placing: order(of: account))
    case 10:
      var amend = Amend(account: id(account), target: .client(clientID()), priceTicks: 2, quantityLots: nil)
      if generator.chance(1, of: 2) { amend.newClientOrderID = clientID() }
      return [.amend(amend)]
    default:
      var list = OrderList.otoco(order(of: account), then: order(of: account), or: order(of: account))
      if generator.chance(1, of: 2) { list.clientID = clientID() }
      return list.commands
    }
  }

  /// - Returns: nil for a command that needs no matching.
  private func mentions(of command: EngineCommand) -> [OrderReference]? {
    switch command {
    case .order(let order): [.client(order.clientOrderID)]
    case .list(let list): [.client(list.clientID)]
    case .replace(let replacement): [replacement.cancel.target]
    case .amend(let amend): [.client(amend.newClientOrderID)]
    default: nil
    }
  }

  // MARK: The model

  private func isThrottled(_ account: Int) -> Bool {
    repaidMicroseconds[account] > now + UInt64(FairQueue.quantum) * FairQueue.repaymentMicroseconds
  }

  private func room(of account: Int) -> Int {
    flights.reduce(FairQueue.quantum) { $1.account == account ? $0 - $1.work : $0 }
  }

  /// The requests that may leave although the account is throttled.
  private func unthrottled(of account: Int) -> [Int] {
    var (mentioned, isFirst) = (Set<OrderReference>(), true)
    return queued[account].filter { request in
      switch items[request].command {
      case .cancel(let cancel): return !mentioned.contains(cancel.target)
      case .cancelAfter: return true
      case let command:
        guard let orders = mentions(of: command) else { return isFirst }
        mentioned.formUnion(orders)
        isFirst = false
        return false
      }
    }
  }

  private func offer(of account: Int) -> Int {
    let ready = isThrottled(account) ? unthrottled(of: account).count : queued[account].count
    return room(of: account) >= min(ready, FairQueue.quantum / 2) ? min(ready, room(of: account)) : 0
  }

  private func checkCounts(_ comment: Comment) throws {
    for account in Self.accounts {
      let orders = queued[account].count { items[$0].command.isOrder }
      let replacements = queued[account].count { items[$0].command.isReplacement }
      try #require(queue.commands(of: id(account)) == queued[account].count, comment)
      try #require(queue.orders(of: id(account)) == orders - replacements, comment)
    }
    let offered = Self.accounts.reduce(0) { $0 + offer(of: $1) }
    try #require(queue.commands == queued.joined().count, comment)
    try #require(queue.offered == offered, comment)
  }

  /// Checks submissions that the queue has returned, and removes them from the model.
  /// - Returns: their request numbers.
  private func remove(_ submissions: [Submission]) throws -> [Int] {
    var requests: [Int] = []
    for submission in submissions {
      let numbers = Int(submission.firstRequest)..<Int(submission.firstRequest) + submission.commands.count
      let isIntact =
        submission.commands == items[numbers].map(\.command)
        && items[numbers].allSatisfy { $0.session == submission.session && $0.command.account == submission.account }
      try #require(isIntact && !numbers.isEmpty && submission.commands.hasWholeGroups)
      requests += numbers
    }
    let (removed, before) = (Set(requests), queued.joined().count)
    for account in Self.accounts { queued[account].removeAll { removed.contains($0) } }
    try #require(requests == requests.sorted(), "they are in order of arrival")
    try #require(before - queued.joined().count == requests.count, "each of them was queued, and leaves once")
    return requests
  }

  // MARK: Steps

  private func add(_ commands: [EngineCommand], of account: Int) {
    let session = SessionID(generator.below(3))
    var submission = Submission(
      session: session, firstRequest: UInt64(items.count), commands: commands, wantsReports: false)
    submission.account = id(account)
    queued[account] += items.count..<items.count + commands.count
    items += commands.map { Item(command: $0, session: session, arrival: queue.arrivals, microseconds: now) }
    queue.add(submission, at: now)
  }

  private func pass(microseconds: UInt64, charging account: Int = 0, surplus: Int = 0) {
    var activity = AccountActivity()
    activity.note(AccountID(99), surplus: 0)
    activity.charge(id(account), surplus: surplus)
    now += microseconds
    let end = max(repaidMicroseconds[account], now) + UInt64(surplus) * FairQueue.repaymentMicroseconds
    repaidMicroseconds[account] = min(end, now + FairQueue.deficitMicrosecondsMax)
    let applied = round.applied
    flights.removeAll { $0.stamp <= applied }
    queue.note(round, activity, FairQueue.Conditions(), at: now)
  }

  private func finalizeSome(charging account: Int) {
    round.applied = Stamp(min(round.newest.value, round.applied.value + generator.below(6)))
    let surplus = generator.chance(1, of: 2) ? 0 : generator.pick(0...8 * FairQueue.quantum)
    pass(microseconds: generator.below(200_000), charging: account, surplus: surplus)
  }

  /// It ends early, as that of a replica does.
  private static func dryRun(_ runs: [ArraySlice<EngineCommand>], room: Int) -> Load {
    var load: Load = (0, 0)
    for command in runs.joined() {
      load.commands += 1
      if case .order(let order) = command { load.surplus += Int(order.quantityLots) }
      if command.followers == 0, load.surplus > 0, load.commands + load.surplus >= room { break }
    }
    return load
  }

  private func send(room: Int) throws {
    let (offers, passable) = (Self.accounts.map { offer(of: $0) }, Self.accounts.map { Set(unthrottled(of: $0)) })
    var (surpluses, dryRunsLeft) = ([0, 0, 0], generator.pick(1...4))
    let batch = queue.nextBatch(room: room, at: now) { runs, room in
      guard dryRunsLeft > 0, let account = runs.first?.first?.account else { return (0, 0) }
      let load = Self.dryRun(runs, room: room)
      (surpluses[Int(account.value)], dryRunsLeft) = (load.surplus, dryRunsLeft - 1)
      return load
    }
    let requests = try remove(batch)
    try #require(requests.isEmpty == offers.allSatisfy { $0 == 0 })
    if !requests.isEmpty { round.newest = Stamp(round.newest.value + 1) }
    for account in Self.accounts {
      let own = requests.filter { items[$0].command.account == id(account) }
      guard !own.isEmpty else { continue }
      try #require(own.count <= min(offers[account], self.room(of: account)) + Self.followersMax)
      try #require(!isThrottled(account) || passable[account].isSuperset(of: own))
      try checkPassing(by: own, of: account, passable: passable[account])
      flights.append((account, own.count + surpluses[account], round.newest))
    }
    pass(microseconds: 0)
  }

  /// Checks the requests that have left before an earlier one of their account.
  private func checkPassing(by requests: [Int], of account: Int, passable: Set<Int>) throws {
    guard let oldest = queued[account].first else { return }
    func isTimer(_ request: Int) -> Bool { if case .cancelAfter = items[request].command { true } else { false } }
    let oldestTimer = queued[account].first(where: isTimer) ?? .max
    for request in requests where request > oldest {
      let isCancel = if case .cancel = items[request].command { true } else { false }
      let mayPass = isCancel && passable.contains(request) || isTimer(request) && request < oldestTimer
      try #require(mayPass, "request \(request) has passed \(oldest)")
      cancelsThatPassed += 1
    }
  }

  private func fireTimer(of account: Int) throws {
    let (milliseconds, meant) = (generator.below(600), id(account))
    // The firing is known to a millisecond, and an order of that millisecond stays.
    let firing = now - (milliseconds + 1) * 1_000
    let expected = queued[account].filter { items[$0].command.placesOrder && items[$0].microseconds <= firing }
    let removed = try remove(queue.removeOrders(at: now) { $0 == meant ? milliseconds : nil })
    try #require(removed == expected)
  }

  private func removeNewest(of account: Int) throws {
    let (first, meant) = (queue.arrivals - min(queue.arrivals, generator.below(5)), id(account))
    let expected = queued[account].filter { items[$0].arrival >= first }
    let removed = try remove(queue.remove(since: first, at: now) { other, _ in other == meant })
    try #require(removed == expected)
  }

  private func closeSession(of account: Int) {
    let session = SessionID(generator.below(3))
    if queued[account].count > offer(of: account) {
      queued[account] = queued[account].filter { items[$0].session != session }
    }
    queue.dropDelayed(of: session, account: id(account), at: now)
  }
}
