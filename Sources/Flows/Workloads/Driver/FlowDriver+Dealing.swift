import RialtoClient
import Synchronization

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
  /// A paced flow times one operation until it is final, this often at each node.
  private static let sampleMicroseconds: Int64 = 30_000
  /// How long `stop` waits for outstanding answers: normally, and while every node fails.
  private static let stopMax = Duration.seconds(10)
  private static let stopWhileFailingMax = Duration.seconds(1)
  /// The polling interval while nothing can be sent and no answer is due.
  static let pollMilliseconds = 20

  // MARK: Pipelined

  /// - Returns: operations that were never sent, since no node took any more.
  func runPipelined(_ source: FlowSource, _ start: Int64) async -> Int {
    var undealt = Undealt(source: source, groups: groups, startStamp: Stamp(milliseconds: nowMilliseconds))
    var issued = 0
    var stopped: AwakeClock.Instant?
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
      let allowed = allowance(since: start, issued: issued)
      let deal = deal(from: &undealt, allowed, start, issued)
      issued += deal.fresh
      pacer?.sent(deal.fresh)
      for (lane, batch) in zip(lanes, deal.batches) where !batch.isEmpty { send(batch, on: lane) }
      // At a high pace a few more are always due. Sending them at once would fill a processor with tiny frames.
      if deal.total > 0, pacer == nil || deal.fresh < allowed { continue }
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
      if mustStop || !undealt.isExhausted && (settings.ratePerSecond != nil || pacer != nil) && hasCapacity {
        try? await Task.sleep(for: .milliseconds(1))
      } else {
        await signal.wait()
      }
    }
    // Every connection has ended, or nothing is in flight: the last outcomes arrive in a moment.
    for _ in 0..<100 where lanes.contains(where: { $0.outstanding > 0 }) {
      try? await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
    }
    let unsent = [undealt.held, undealt.alone].count { $0 != nil }
    return unsent + (undealt.source.remaining ?? 0)
  }

  private var hasCapacity: Bool { lanes.contains { $0.capacity(of: outstandingPerLaneMax) > 0 } }

  /// No operation is in flight or waiting for a retry.
  private var isIdle: Bool {
    // Outstanding first: an operation moves from there to the retries, under its lane's lock.
    lanes.allSatisfy { $0.outstanding == 0 } && retries.withLock { $0.isEmpty }
  }

  private func allowance(since start: Int64, issued: Int) -> Int {
    guard let rate = settings.ratePerSecond else { return pacer?.allowance ?? .max }
    let elapsed = Self.microseconds - start
    let (due, overflow) = Int(elapsed).multipliedReportingOverflow(by: rate)
    return overflow ? .max : max(0, due / 1_000_000 + 1 - issued)
  }

  /// Distributes operations round robin over the lanes that have room, retries first. New operations keep their order,
  /// so an operation whose account has no room blocks those behind it.
  private func deal(
    from undealt: inout Undealt, _ allowed: Int, _ start: Int64, _ issued: Int
  ) -> Deal {
    var deal = Deal(
      capacities: lanes.map { min($0.capacity(of: outstandingPerLaneMax), Self.batchMax) },
      batches: [[FlowPending]](repeating: [], count: lanes.count))
    guard deal.capacities.contains(where: { $0 > 0 }) else { return deal }
    for lane in lanes.indices { deal.batches[lane].reserveCapacity(min(deal.capacities[lane], allowed)) }
    let room = deal.capacities.reduce(0, +)
    let milliseconds = nowMilliseconds
    let again = retries.withLock { list in
      defer { list = [] }
      return list.map { $0.renewed(atMilliseconds: milliseconds) }
    }
    let left = again.filter { !give($0, &deal, &undealt.groups) }
    if !left.isEmpty { retries.withLock { $0.insert(contentsOf: left, at: 0) } }
    if let held = undealt.held?.renewed(atMilliseconds: milliseconds) {
      guard give(held, &deal, &undealt.groups) else { return deal }
      undealt.held = nil
    }
    if undealt.alone != nil { return deal }
    let now = Self.microseconds
    // Over one connection nothing overtakes: if a cancel finds no order, there is none.
    let isInOrder = lanes.count == groups.count && !hasRetried.load(ordering: .relaxed)
    while deal.fresh < allowed, !undealt.isExhausted, deal.total < room {
      guard let operation = undealt.source.next() else {
        undealt.isExhausted = true
        break
      }
      let due = dueTime(of: issued + deal.fresh, start) ?? now
      let pending = FlowPending(
        operation: operation, dueMicroseconds: due, clientTimeMilliseconds: milliseconds,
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
    let index = group(of: pending.operation, in: groups)
    let count = groups[index].lanes.count
    for _ in 0..<count {
      let turn = groups[index].turn
      let lane = groups[index].lanes[turn]
      groups[index].turn = turn + 1 == count ? 0 : turn + 1
      guard deal.capacities[lane] > 0 else { continue }
      deal.capacities[lane] -= 1
      deal.batches[lane].append(pending)
      deal.total += 1
      return true
    }
    return false
  }

  /// By `microseconds`, as is `start`; nil without a rate.
  func dueTime(of number: Int, _ start: Int64) -> Int64? {
    guard let rate = settings.ratePerSecond else { return nil }
    return start + Int64(number / rate) * 1_000_000 + Int64(number % rate) * 1_000_000 / Int64(rate)
  }

  private func commands(of batch: [FlowPending]) -> [EngineCommand] {
    var commands: [EngineCommand] = []
    commands.reserveCapacity(batch.count)
    for index in batch.indices {
      if batch[index].operation.kind.isList {
        commands += listCommands(batch[index]) ?? []
      } else {
        commands.append(command(batch[index], targetStamp: batch[index].targetStamp))
      }
    }
    return commands
  }

  /// The outcome of each operation's last command.
  private static func outcomes(of batch: [FlowPending], among all: [Outcome]) -> [Outcome] {
    var end = 0
    return batch.map {
      end += $0.operation.rowCount
      return all[end - 1]
    }
  }

  private func send(_ batch: [FlowPending], on lane: FlowLane) {
    let client = lane.begin(batch.count)
    let threshold = outstandingPerLaneMax * 3 / 4
    let commands = commands(of: batch)
    let answers = BatchAnswers(count: commands.count)
    let isSample = pacer != nil && lane.beginSample(everyMicroseconds: Self.sampleMicroseconds * Int64(groups.count))
    client.submit(commands) { [self] position, outcome in
      guard let all = answers.add(outcome, at: position) else { return }
      let outcomes = all.count == batch.count ? all : Self.outcomes(of: batch, among: all)
      if isSample { Task { await lane.endSample(outcomes[0], since: batch[0].dueMicroseconds, at: client) } }
      if let onAccepted = settings.onAccepted {
        for case (let pending, .accepted(let entry)) in zip(batch, outcomes) { onAccepted(pending.operation, entry) }
      }
      let verdict = lane.settle(outcomes, batch, of: client) { again in
        hasRetried.store(true, ordering: .relaxed)
        retries.withLock { $0.append(again) }
      }
      react(to: verdict, on: lane)
      if verdict.outstanding <= threshold || verdict.mustRetry { signal.notify() }
    }
  }
}

/// Collects the outcomes of one batch of operations. A node answers them together, so the driver reads the clock and
/// updates the lane only once for the whole batch.
private final class BatchAnswers: Sendable {
  private let state: Mutex<(outcomes: [Outcome], missing: Int)>

  init(count: Int) {
    state = Mutex((Array(repeating: .accepted(Acceptance(dot: .none, stamp: .zero)), count: count), count))
  }

  /// - Returns: all outcomes, if this was the last one.
  func add(_ outcome: Outcome, at position: Int) -> [Outcome]? {
    state.withLock { state in
      state.outcomes[position] = outcome
      state.missing -= 1
      return state.missing == 0 ? state.outcomes : nil
    }
  }
}
