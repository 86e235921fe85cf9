import Flow
import RialtoClient
import Synchronization

extension FlowDriver {
  private struct Deal {
    var capacities: [Int]
    var batches: [[FlowPending]]
    var total = 0
    var fresh = 0
    var placed = FlowOrders.Unanswered()
  }

  private struct Undealt {
    var source: FlowSource
    /// Taken from the source, and the next new operation to send.
    var held: FlowPending?
    /// A partial cancel, transfer or change: it depends on what came before, and goes out when all of that is answered.
    var alone: FlowPending?
    var isExhausted = false
    /// The lane whose turn it is.
    var turn = 0
    /// Later than every order that was there before the flow.
    let startStamp: Stamp
  }

  /// The most operations in one frame. An admin's block of this many passes a node's fair queue whole.
  static let batchMax = 1_000
  /// A paced flow times one operation until it is final, this often at each node.
  private static let sampleMicroseconds: Int64 = 30_000
  /// How long `stop` waits for outstanding answers: normally, and while every node fails.
  private static let stopMax = Duration.seconds(10)
  private static let stopWhileFailingMax = Duration.seconds(1)
  /// The polling interval while nothing can be sent and no answer is due.
  private static let pollMilliseconds = 20

  /// - Returns: operations that were never sent, since no node took any more.
  func sendAll(_ source: FlowSource, _ start: Int64) async -> Int {
    var undealt = Undealt(source: source, startStamp: Stamp(milliseconds: nowMilliseconds))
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
      for (lane, batch) in zip(lanes, deal.batches) where !batch.isEmpty {
        send(batch, after: settings.isOrdered ? newest(since: undealt.startStamp) : .zero, on: lane)
      }
      // At a high pace a few more are always due. Sending them at once would fill a processor with tiny frames.
      if deal.total > 0, pacer == nil || deal.fresh < allowed { continue }
      if undealt.isExhausted, undealt.held == nil, undealt.alone == nil, isIdle { return 0 }
      if isStuck { break }
      if let alone = undealt.alone, isIdle {
        guard alone.operation.kind.mustBeFinal else {
          await lookUp(alone, &undealt)
          continue
        }
        let window = window(from: alone, &undealt.source, issued: &issued, start)
        if let unsent = await sendUntilFinal(window, since: undealt.startStamp, turn: &undealt.turn) {
          return mustStop ? 0 : unsent + (undealt.source.remaining ?? 0)
        }
        undealt.alone = nil
        continue
      }
      let isTimed = !undealt.isExhausted && (settings.ratePerSecond != nil || pacer != nil)
      if mustStop || isTimed && capacities(from: undealt.turn).contains(where: { $0 > 0 }) {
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

  /// A timestamp at or after that of every accepted operation.
  func newest(since start: Stamp) -> Stamp { max(start, order.withLock { $0.newest }) }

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

  /// Tries once to resolve a partial cancel, which then is the next operation to send.
  private func lookUp(_ partialCancel: FlowPending, _ undealt: inout Undealt) async {
    guard let lane = await nextLane(&undealt.turn) else { return }
    let client = lane.client
    do throws(ClientError) {
      var pending = partialCancel
      pending.operation = try await resolved(pending.operation, at: client)
      pending.targetStamp = newest(since: undealt.startStamp)
      undealt.held = pending
      undealt.alone = nil
    } catch {
      var outcome = Outcome.unknown(error)
      if case .requestRefused(let refusal) = error { outcome = .refused(refusal) }
      _ = lane.begin(1)
      let verdict = lane.settle([outcome], [partialCancel], of: client) { _ in }
      react(to: verdict, on: lane)
      if !verdict.mustRetry { undealt.alone = nil }
    }
  }

  /// Waits for the next lane that has room; nil if the flow must end.
  func nextLane(_ turn: inout Int) async -> FlowLane? {
    while !mustStop, !isStuck {
      let lane = lanes[turn]
      turn = (turn + 1) % lanes.count
      if lane.capacity(of: 1) > 0 { return lane }
      if !lanes.contains(where: { $0.capacity(of: 1) > 0 }) {
        try? await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
      }
    }
    return nil
  }

  // MARK: Dealing

  /// How many operations each lane may get now. In an ordered flow only one lane gets any, once all are answered.
  private func capacities(from turn: Int) -> [Int] {
    guard settings.isOrdered else {
      let window = outstandingPerLaneMax
      return lanes.map { min($0.capacity(of: window), Self.batchMax) }
    }
    var capacities = [Int](repeating: 0, count: lanes.count)
    guard lanes.allSatisfy({ $0.outstanding == 0 }) else { return capacities }
    for step in lanes.indices {
      let lane = (turn + step) % lanes.count
      capacities[lane] = lanes[lane].capacity(of: Self.batchMax)
      if capacities[lane] > 0 { break }
    }
    return capacities
  }

  /// Distributes operations round robin over the lanes that have room, retries first.
  private func deal(from undealt: inout Undealt, _ allowed: Int, _ start: Int64, _ issued: Int) -> Deal {
    var deal = Deal(
      capacities: capacities(from: undealt.turn), batches: [[FlowPending]](repeating: [], count: lanes.count))
    guard deal.capacities.contains(where: { $0 > 0 }) else { return deal }
    for lane in lanes.indices { deal.batches[lane].reserveCapacity(min(deal.capacities[lane], allowed)) }
    let room = deal.capacities.reduce(0, +)
    let milliseconds = nowMilliseconds
    let again = retries.withLock { list in
      defer { list = [] }
      return list.map { $0.renewed(atMilliseconds: milliseconds) }
    }
    let left = again.filter { !give($0, &deal, &undealt.turn) }
    if !left.isEmpty { retries.withLock { $0.insert(contentsOf: left, at: 0) } }
    if let held = undealt.held?.renewed(atMilliseconds: milliseconds) {
      guard give(held, &deal, &undealt.turn) else { return deal }
      undealt.held = nil
    }
    if undealt.alone != nil { return deal }
    let now = Self.microseconds
    // Over one connection nothing overtakes either: if a cancel finds no order, there is none.
    let isInOrder = settings.isOrdered || lanes.count == 1 && !hasRetried.load(ordering: .relaxed)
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
      guard give(pending, &deal, &undealt.turn) else {
        undealt.held = pending
        break
      }
    }
    return deal
  }

  /// - Returns: false if no lane has room, or if the operation needs the answer to one of this deal.
  private func give(_ pending: FlowPending, _ deal: inout Deal, _ turn: inout Int) -> Bool {
    if settings.namesOwnOrders, !deal.placed.admit(pending.operation, settings.account) { return false }
    for _ in lanes.indices {
      let lane = turn
      turn = lane + 1 == lanes.count ? 0 : lane + 1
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

  // MARK: Sending

  private func commands(of batch: [FlowPending]) -> [EngineCommand] {
    var commands: [EngineCommand] = []
    commands.reserveCapacity(batch.count)
    for index in batch.indices {
      if batch[index].operation.kind.isList {
        commands += listCommands(batch[index]) ?? []
      } else if settings.namesOwnOrders {
        let byID = command(batch[index], targetStamp: batch[index].targetStamp)
        commands.append(ownOrders.withLock { $0.naming(byID, batch[index].operation, settings.account) })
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

  private func submit(
    _ commands: [EngineCommand], after: Stamp, at client: RialtoClient,
    onOutcome: @escaping @Sendable (Int, Outcome) -> Void
  ) {
    if settings.isOrdered || settings.accounts > 1 {
      client.submit(block: commands, after: after, onOutcome: onOutcome)
    } else {
      client.submit(commands, after: after, onOutcome: onOutcome)
    }
  }

  private func send(_ batch: [FlowPending], after: Stamp, on lane: FlowLane) {
    let client = lane.begin(batch.count)
    let threshold = outstandingPerLaneMax * 3 / 4
    let commands = commands(of: batch)
    let answers = BatchAnswers(count: commands.count)
    let isSample = pacer != nil && lane.beginSample(everyMicroseconds: Self.sampleMicroseconds)
    let isConnected = client.isConnected
    submit(commands, after: after, at: client) { [self] position, outcome in
      guard let all = answers.add(outcome, at: position) else { return }
      let outcomes = all.count == batch.count ? all : Self.outcomes(of: batch, among: all)
      if isSample { Task { await lane.endSample(outcomes[0], since: batch[0].dueMicroseconds, at: client) } }
      order.withLock { $0.note(batch, outcomes, at: lane.name, wasSent: isConnected) }
      if settings.onAccepted != nil || settings.namesOwnOrders {
        for case (let pending, .accepted(let entry)) in zip(batch, outcomes) { noteAccepted(pending.operation, entry) }
      }
      var returned = 0
      let verdict = lane.settle(outcomes, batch, of: client) { again in
        hasRetried.store(true, ordering: .relaxed)
        // In an ordered flow, the operations that already wait for a retry come after this block.
        let index = returned
        retries.withLock { $0.insert(again, at: settings.isOrdered ? index : $0.count) }
        returned += 1
      }
      react(to: verdict, on: lane)
      if verdict.outstanding <= threshold || verdict.mustRetry { signal.notify() }
    }
  }

  private func noteAccepted(_ operation: FlowOperation, _ entry: Acceptance) {
    if settings.namesOwnOrders { ownOrders.withLock { $0.add(operation, entry.dot, settings.account) } }
    settings.onAccepted?(operation, entry)
  }
}

/// Collects the outcomes of one batch of operations. A node answers them together, so the driver reads the clock and
/// updates the lane only once for the whole batch.
final class BatchAnswers: Sendable {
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
