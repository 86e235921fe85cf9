import RialtoClient

extension FlowDriver {
  private struct Deal {
    var capacities: [Int]
    var batches: [[FlowPending]]
    var total = 0
    var fresh = 0
  }

  private struct Undealt {
    var source: FlowSource
    /// Taken from the source while no connection of its account had room.
    var held: FlowPending?
    /// A partial cancel, transfer or change: it depends on what came before, and goes out when all of that is answered.
    var alone: FlowPending?
    var isExhausted = false
    var groups: [Group]
    /// Later than every order that was there before the flow.
    let startStamp: Stamp
  }

  private static let batchMax = 1_024
  /// How long `stop` waits for outstanding answers: normally, and while every node fails.
  private static let stopMax = Duration.seconds(10)
  private static let stopWhileFailingMax = Duration.seconds(1)
  /// The polling interval while nothing can be sent and no answer is due.
  static let pollMilliseconds = 20

  // MARK: Pipelined

  /// - Returns: operations that were never sent, since no node took any more.
  func runPipelined(_ source: FlowSource, _ start: ContinuousClock.Instant) async -> Int {
    var undealt = Undealt(source: source, groups: groups, startStamp: Stamp(milliseconds: nowMilliseconds))
    var issued = 0
    var stopped: ContinuousClock.Instant?
    while true {
      if mustStop {
        // Send nothing new, but retry unanswered operations until their outcome is known.
        undealt.isExhausted = true
        undealt.held = nil
        undealt.alone = nil
        let since = stopped ?? Self.clock.now
        stopped = since
        let patience = lanes.contains { $0.backoff == nil } ? Self.stopMax : Self.stopWhileFailingMax
        if Self.clock.now > since + patience { return 0 }
      }
      let deal = deal(from: &undealt, allowance(since: start, issued: issued), start, issued)
      issued += deal.fresh
      for (lane, batch) in zip(lanes, deal.batches) where !batch.isEmpty { send(batch, on: lane) }
      if deal.total > 0 { continue }
      if undealt.isExhausted, undealt.held == nil, undealt.alone == nil, isIdle { return 0 }
      if isStuck { break }
      if let alone = undealt.alone, isIdle {
        var state = CausalState(groups: undealt.groups, last: Stamp(milliseconds: nowMilliseconds))
        guard alone.operation.kind.mustBeFinal else {
          undealt.alone = await sendAlone(alone, &state)
          continue
        }
        let window = window(from: alone, &undealt.source, issued: &issued, start)
        if let unsent = await sendUntilFinal(window, &state) {
          return mustStop ? 0 : unsent + (undealt.source.remaining ?? 0)
        }
        undealt.alone = nil
        undealt.groups = state.groups
        continue
      }
      if mustStop || !undealt.isExhausted && settings.ratePerSecond != nil && hasCapacity {
        try? await Task.sleep(for: .milliseconds(1))
      } else {
        await signal.wait()
      }
    }
    // Every connection has ended, or nothing is under way: the last outcomes arrive in a moment.
    for _ in 0..<100 where lanes.contains(where: { $0.outstanding > 0 }) {
      try? await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
    }
    let unsent = [undealt.held, undealt.alone].count { $0 != nil }
    return unsent + (undealt.source.remaining ?? 0)
  }

  private var hasCapacity: Bool { lanes.contains { $0.capacity(of: outstandingPerLaneMax) > 0 } }

  /// Nothing is under way or waits to be sent again.
  private var isIdle: Bool {
    // Outstanding first: an operation moves from there to the retries, under its lane's lock.
    lanes.allSatisfy { $0.outstanding == 0 } && retries.withLock { $0.isEmpty }
  }

  private func allowance(since start: ContinuousClock.Instant, issued: Int) -> Int {
    guard let rate = settings.ratePerSecond else { return .max }
    let elapsed = start.duration(to: Self.clock.now).microseconds
    let (due, overflow) = Int(elapsed).multipliedReportingOverflow(by: rate)
    return overflow ? .max : max(0, due / 1_000_000 + 1 - issued)
  }

  /// Deals operations out to the lanes that have room, one each in turn; those that are to be sent again come first.
  /// New ones keep their order: one whose account has no room holds up those behind it.
  private func deal(
    from undealt: inout Undealt, _ allowed: Int, _ start: ContinuousClock.Instant, _ issued: Int
  ) -> Deal {
    var deal = Deal(
      capacities: lanes.map { min($0.capacity(of: outstandingPerLaneMax), Self.batchMax) },
      batches: [[FlowPending]](repeating: [], count: lanes.count))
    guard deal.capacities.contains(where: { $0 > 0 }) else { return deal }
    let again = retries.withLock { list in
      defer { list = [] }
      return list
    }
    let left = again.filter { !give($0, &deal, &undealt.groups) }
    if !left.isEmpty { retries.withLock { $0.insert(contentsOf: left, at: 0) } }
    if let held = undealt.held {
      guard give(held, &deal, &undealt.groups) else { return deal }
      undealt.held = nil
    }
    if undealt.alone != nil { return deal }
    let now = Self.clock.now
    let milliseconds = nowMilliseconds
    // Over one connection nothing overtakes: if a cancel finds no order, there is none.
    let isInOrder = lanes.count == groups.count && !hasRetried.load(ordering: .relaxed)
    while deal.fresh < allowed, !undealt.isExhausted, deal.capacities.contains(where: { $0 > 0 }) {
      guard let operation = undealt.source.next() else {
        undealt.isExhausted = true
        break
      }
      let due = dueTime(of: issued + deal.fresh, start) ?? now
      let pending = FlowPending(
        operation: operation, due: due, clientTimeMilliseconds: milliseconds,
        targetStamp: isInOrder || undealt.source.namesStranger ? undealt.startStamp : .zero)
      deal.fresh += 1
      if operation.kind == .partialCancel || operation.kind.mustBeFinal {
        undealt.alone = pending
        break
      }
      guard give(pending, &deal, &undealt.groups) else {
        undealt.held = pending
        break
      }
    }
    return deal
  }

  /// - Returns: false if no connection of its account has room.
  private func give(_ pending: FlowPending, _ deal: inout Deal, _ groups: inout [Group]) -> Bool {
    let place = group(of: pending.operation, in: groups)
    for _ in groups[place].lanes {
      let lane = groups[place].lanes[groups[place].turn]
      groups[place].turn = (groups[place].turn + 1) % groups[place].lanes.count
      guard deal.capacities[lane] > 0 else { continue }
      deal.capacities[lane] -= 1
      deal.batches[lane].append(pending)
      deal.total += 1
      return true
    }
    return false
  }

  func dueTime(of number: Int, _ start: ContinuousClock.Instant) -> ContinuousClock.Instant? {
    guard let rate = settings.ratePerSecond else { return nil }
    return start.advanced(by: .seconds(number / rate) + .microseconds(Int64(number % rate) * 1_000_000 / Int64(rate)))
  }

  private func send(_ batch: [FlowPending], on lane: FlowLane) {
    let client = lane.begin(batch.count)
    let threshold = outstandingPerLaneMax * 3 / 4
    let commands = batch.map { command($0, targetStamp: $0.targetStamp) }
    client.submit(commands) { [self] position, outcome in
      let pending = batch[position]
      if case .accepted(let acceptance) = outcome { settings.onAccepted?(pending.operation, acceptance) }
      let verdict = lane.settle(outcome, pending, now: Self.clock.now, of: client) { again in
        hasRetried.store(true, ordering: .relaxed)
        retries.withLock { $0.append(again) }
      }
      react(verdict.reaction, on: lane)
      if verdict.outstanding == 0 || verdict.outstanding == threshold || verdict.mustRetry { signal.notify() }
    }
  }
}
