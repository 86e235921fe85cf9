import OrderBook
import Primitives

/// Rules 5: the tracker counts an entry's steps, and accepts a delay or an unsliced iceberg only if they explain it.
extension LotTracker {
  /// The tracker's progress through the matching steps of the newest entry.
  struct Progress {
    /// The steps that the events prove.
    var steps = 0
    /// Further steps that may have left no event, such as those of a failed fill-or-kill.
    var unseenStepsMax = 0
    /// Fills and self-trade preventions: of the entry, and since an order was last accepted, amended or triggered.
    var matches = 0
    var recentMatches = 0
    /// The fills of each taker since it entered. Looked up only.
    var fillsByTaker: [Dot: Int] = [:]
    /// The entry has not accepted or amended its own order yet, so every taker comes from a queue.
    var servesQueue = true
    /// The previous event has reduced a taker.
    var followsDecrement = false
    /// The order that has made the newest fills, and the last trade before them.
    var sweep: (taker: Dot, referenceTicks: Int64?)?
    var amended: Dot?
    /// The stalled stops that have had no reason to stall since they could wake. Looked up only.
    var woken: Set<Dot> = []
    /// How often a trade may have woken a stop.
    var wakes = 0
    /// A stop that may have been stalled has taken its turn.
    var hasResumedStop = false
  }

  var mayHaveSpentBudget: Bool { progress.steps + progress.unseenStepsMax >= budget.stepsMax }

  var turnSteps: Int { hasVersion6 ? max(1, budget.stepsMax / 10) : 1 }

  /// Whether the entry may have too few steps left for another turn in a queue.
  var mayLackTurn: Bool { progress.steps + progress.unseenStepsMax + turnSteps > budget.stepsMax }

  /// The orders that are certainly due to take in an instrument, oldest first.
  func due(in instrument: Dot) -> [Account] {
    openIndices.filter { accounts[$0].isDue && accounts[$0].order.instrument == instrument }.map { accounts[$0] }
      .filter { !$0.mayBeStalled }
  }

  /// The order whose turn to take this event belongs to, if the event names it.
  /// - Precondition: the tracker has not followed the event yet.
  func taker(in event: EngineEvent) -> Account? {
    switch event {
    case .filled(let fill): return self[fill.taker]
    case .triggered(let dot), .rested(let dot, _): return self[dot]
    case .cancelled(_, let cause, _) where !Self.takersEnds.contains(cause): return nil
    case .cancelled(let dot, _, _), .reduced(let dot, _, _), .adjusted(let dot, _, _, _):
      return self[dot].flatMap { $0.place == nil ? $0 : nil }
    default: return nil
    }
  }

  private static let takersEnds: [CancelCause] = [
    .market, .immediateOrCancel, .fillOrKill, .selfTrade, .insufficientFunds, .priceBand, .tooManySteps,
  ]

  // MARK: Steps

  /// - Precondition: the tracker has not followed the event yet.
  mutating func countSteps(of event: EngineEvent) throws(Mistake) {
    let taker = taker(in: event)
    defer { progress.followsDecrement = if case .reduced = event { taker != nil } else { false } }
    if let taker, taker.isQueued, !taker.isWaiting {
      try expect(progress.servesQueue, "\(event), but a queued order continues only before the entry's own")
      progress.steps += 1
      try change(taker.dot, event) { $0.isQueued = false }
    }
    if let taker, taker.mayBeStalled {
      (progress.fillsByTaker[taker.dot], progress.hasResumedStop) = (nil, true)
      try change(taker.dot, event) { $0.mayBeStalled = false }
    }
    switch event {
    case .accepted, .amended:
      (progress.servesQueue, progress.recentMatches, progress.fillsByTaker, progress.sweep) = (false, 0, [:], nil)
    case .triggered:
      try expect(progress.steps < budget.stepsMax, "\(event) after \(progress.steps) steps, beyond the budget")
      if taker?.isWaiting == true { progress.steps += 1 }
      progress.recentMatches = 0
    case .released(let dot), .cancelled(let dot, .releaseUnfunded, _), .cancelled(let dot, .releaseRefused, _):
      let order = try account(dot, event).order
      if order.protection.role != .otocoSecond { progress.steps += 1 }
      // It may join the queue and get its turn in this entry.
      if progress.servesQueue, !order.isStop { progress.unseenStepsMax += 1 }
    case .filled(let fill): try count(fill, event)
    case .reduced where taker != nil: try countMatch(event)
    case .cancelled(let dot, let cause, _):
      if let taker { return try countEnd(of: taker, cause, event) }
      guard cause == .selfTrade, !progress.followsDecrement else { return }
      allowUnnamedTurn(against: try account(dot, event))
      try countMatch(event)
    case .reduced(let dot, let lots, _):
      let maker = try account(dot, event)
      guard !maker.isWaiting else { return }
      allowUnnamedTurn(against: maker)
      try checkSlice(lots, of: maker, event)
    default: break
    }
  }

  private mutating func count(_ fill: Fill, _ event: EngineEvent) throws(Mistake) {
    try checkSlice(fill.quantityLots, of: account(fill.maker, event), event)
    let mayLackMoney = fill.takerSide == .buy && self[fill.taker]?.priceTicks == 0
    try expect(
      progress.steps < budget.slicedSteps || fill.makerOpenLots == 0 || fill.takerOpenLots == 0 || mayLackMoney,
      "\(event) is only a slice, after \(progress.steps) steps")
    progress.fillsByTaker[fill.taker, default: 0] += 1
    try expect(
      progress.fillsByTaker[fill.taker, default: 0] <= budget.stepsMax, "\(event) is beyond its taker's budget")
    try countMatch(event)
  }

  private func checkSlice(_ lots: Int64, of maker: Account, _ event: EngineEvent) throws(Mistake) {
    try expect(
      lots <= maker.visible || progress.steps + progress.unseenStepsMax >= budget.slicedSteps,
      "\(event) takes more than the maker shows, after \(progress.steps) steps: \(maker)")
  }

  private mutating func countMatch(_ event: EngineEvent) throws(Mistake) {
    progress.steps += 1
    progress.matches += 1
    progress.recentMatches += 1
    try expect(progress.matches / 3 < budget.stepsMax, "\(event) is beyond three budgets")
  }

  /// A prevention names the maker first. Its taker may be a queued order that has just taken a step to continue.
  private mutating func allowUnnamedTurn(against maker: Account) {
    let queued = due(in: maker.order.instrument).filter { $0.isQueued && !$0.isWaiting }
    if queued.contains(where: { $0.order.account == maker.order.account }) { progress.unseenStepsMax += 1 }
  }

  private mutating func countEnd(of taker: Account, _ cause: CancelCause, _ event: EngineEvent) throws(Mistake) {
    guard taker.order.timeInForce != .fillOrKill else {
      let steps = stepsToClearBook(for: taker)
      progress.unseenStepsMax += min(steps, budget.stepsMax)
      return try expect(cause != .tooManySteps || steps > budget.stepsMax, "\(event), but it needs \(steps) at most")
    }
    if cause == .selfTrade, taker.order.selfTradePrevention == .cancelNewest { try countMatch(event) }
    guard cause == .tooManySteps else { return }
    try expect(!taker.keepsRest, "\(event), but it keeps its rest")
    try expect(progress.recentMatches == budget.stepsMax, "\(event) after \(progress.recentMatches) steps")
  }

  /// An upper bound on the slices within the taker's limit.
  private func stepsToClearBook(for taker: Account) -> Int {
    makers(for: taker).reduce(0) { steps, maker in
      steps + (maker.order.displayLots == 0 ? 1 : Int(maker.open / maker.order.displayLots) + 2)
    }
  }

  /// The resting orders within the taker's limit.
  func makers(for taker: Account) -> [Account] {
    open.filter {
      !$0.isWaiting && $0.place != nil && $0.order.instrument == taker.order.instrument
        && $0.order.side != taker.order.side && taker.allows($0.priceTicks)
    }
  }

  // MARK: Between entries

  /// Marks the due orders whose delay the budget explains. `checkAtRest` objects to the others.
  mutating func markQueued() {
    for index in openIndices where accounts[index].isDue && !accounts[index].isQueued && !accounts[index].mayBeStalled {
      let order = accounts[index]
      accounts[index].isQueued =
        if order.isTriggered || order.lots.filled > 0, order.dot != progress.amended {
          progress.matches >= budget.stepsMax
        } else {
          mayHaveSpentBudget || due(in: order.order.instrument).contains(where: \.isQueued)
            || progress.matches == 0 && hasStalled(in: order.order.instrument)
            || mayLackTurn && backlog.contains(order.order.instrument)
        }
      if order.extremeTicks != nil { accounts[index].extremeTicks = 0 }
    }
  }

  /// A queue fills only when steps run out. A tick or an order with steps to spare empties it.
  mutating func noteBacklog(after entry: Entry) {
    if mayLackTurn {
      for index in openIndices where accounts[index].isDelayed { backlog.insert(accounts[index].order.instrument) }
    } else if entry.command == .tick {
      backlog.formIntersection(halted)
    } else if case .order(let order) = entry.command, order.protection.role == nil, !halted.contains(order.instrument) {
      backlog.remove(order.instrument)
    }
  }
}

extension LotTracker.Account {
  /// A trade has reached or released it, and it has not finished taking. A trailing stop must track first.
  var isDue: Bool { keepsRest || reached != nil && order.protection.isTrailing == (extremeTicks != nil) }
}
