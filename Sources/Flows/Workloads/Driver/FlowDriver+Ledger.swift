import Flow
import RialtoClient

extension FlowOperation.Kind {
  /// Whether the rows below it may depend on it through any node: a transfer, or a change of terms.
  var mustBeFinal: Bool { isTransfer || isChange }

  /// An admin's connection may send it, whichever account that connection acts for.
  var isAdministrative: Bool { self == .deposit || self == .withdrawal || isChange }
}

/// Transfers and changes go out in windows, and each window is final before the flow continues.
///
/// The book rejects an uncovered transfer for ever, so none may overtake another. A window is therefore one frame,
/// which a node logs in order. The lanes learn the outcomes from their streams of rejections.
extension FlowDriver {
  /// The outcomes of the operations that must be final.
  struct LedgerResults {
    /// The newest withdrawal that is final, and the lane that has sent it.
    var withdrawal: (id: TransferID, lane: FlowLane)?
    /// The operation at which the flow ended.
    var failure: FlowPending?
  }

  /// The maximum number of transfers in a window. This many of the longest kind fit in one frame.
  static let windowMax = min(1_000, Limits.requestsPerFrameMax)
  /// The flow notices `stop` after this long while it waits for finality.
  private static let finalStepMilliseconds: UInt64 = 500

  /// An operation that must be final, and the transfers that directly follow it and are due.
  /// - Parameter issued: how many operations the flow has taken from the source, `first` included.
  func window(
    from first: FlowPending, _ source: inout FlowSource, issued: inout Int, _ start: Int64
  ) -> [FlowPending] {
    var window = [first]
    let now = Self.microseconds
    let limited = sendsBlocks ? nil : lanes.first?.client.account
    while window.count < Self.windowMax {
      let due = dueTime(of: issued, start) ?? now
      let last = window[window.count - 1].operation
      guard due <= now, let operation = source.next(if: { mayShareWindow(last, $0, limited) }) else { break }
      window.append(
        FlowPending(operation: operation, dueMicroseconds: due, clientTimeMilliseconds: first.clientTimeMilliseconds))
      issued += 1
    }
    return window
  }

  /// A node must always take a prefix of a window. A block ends at its first refusal. In any other frame, the rate
  /// limit of the connection's account refuses only that account's payments, so only more of them may follow one.
  /// - Parameter limited: that account; nil if the window is a block.
  private func mayShareWindow(_ earlier: FlowOperation, _ later: FlowOperation, _ limited: AccountID?) -> Bool {
    guard let earlier = earlier.transfer, let later = later.transfer else { return false }
    return limited == nil || earlier.idOwner != limited || later.idOwner == limited
  }

  /// Sends a window, after all that was accepted before, and waits until it is final.
  ///
  /// No node sends these entries again if they become void, so the flow does. A transfer's id counts once.
  /// - Returns: nil if the flow may continue. Otherwise, how many operations of the window it has never sent.
  func sendUntilFinal(_ window: [FlowPending], since start: Stamp, turn: inout Int) async -> Int? {
    var window = window
    var deadline = Self.clock.now + settings.patience
    var refused: FlowPending?
    while refused == nil, let lane = await nextLane(&turn) {
      let sent = Array(window.prefix(max(1, lane.capacity(of: Self.windowMax))))
      let client = lane.begin(sent.count)
      let outcomes = await finalOutcomes(of: sent, after: newest(since: start), on: lane, client, before: deadline)
      let now = Self.clock.now
      var again: [FlowPending] = []
      let verdict = lane.settle(outcomes, sent, of: client) { again.append($0) }
      react(to: verdict, on: lane)
      for (pending, outcome) in zip(sent, outcomes) {
        if case .accepted(let acceptance) = outcome {
          settings.onAccepted?(pending.operation, acceptance)
          deadline = now + settings.patience
        } else if case .refused(let refusal) = outcome, refusal.cause == .tooMany, refusal.isOfAccountLimit {
          // A payment beyond its account's share counts as refused. Like a rejected one, it does not end the flow.
          deadline = now + settings.patience
        } else if case .refused(let refusal) = outcome, !refusal.cause.isPassing, refused == nil {
          refused = pending
          refused?.isUncertain = false
        }
      }
      window.replaceSubrange(sent.indices, with: again)
      if window.isEmpty, refused == nil { return nil }
      // The first copy may still arrive, and would then undo a later row or another admin's change.
      if sent[0].operation.setsControls, case .unknown(let error)? = outcomes.first {
        guard case .void = error else { break }
      }
      if now > deadline { break }
    }
    if let failure = refused ?? window.first, failure.isUncertain || !mustStop {
      ledgerResults.withLock { $0.failure = failure }
    }
    let tried = window.filter { $0.isUncertain || $0.refusal != nil }
    retries.withLock { $0 += tried }
    return window.count - tried.count
  }

  /// Submits operations in one frame. An accepted one that does not become final has an unknown outcome.
  private func finalOutcomes(
    of sent: [FlowPending], after: Stamp, on lane: FlowLane, _ client: RialtoClient, before deadline: AwakeClock.Instant
  ) async -> [Outcome] {
    let outcomes = await answers(to: sent, after: after, on: lane, client)
    var accepted: [(pending: FlowPending, entry: Acceptance)] = []
    for case (let pending, .accepted(let entry)) in zip(sent, outcomes) { accepted.append((pending, entry)) }
    guard let last = accepted.last?.entry else { return outcomes }
    do throws(ClientError) {
      // A log loses only its tail, so the last entry stands for all.
      try await waitUntilFinal(last, at: client, before: deadline)
      for (pending, entry) in accepted where pending.isUncertain {
        try await recordFirstCopy(of: pending.operation, besides: entry.dot, on: lane, client)
      }
    } catch {
      return outcomes.map { if case .accepted = $0 { .unknown(error) } else { $0 } }
    }
    order.withLock { $0.advance(to: last.stamp) }
    if let id = accepted.last(where: { $0.pending.operation.kind == .withdrawal })?.pending.operation.transfer?.id {
      ledgerResults.withLock { $0.withdrawal = (id, lane) }
    }
    return outcomes
  }

  private func answers(
    to sent: [FlowPending], after: Stamp, on lane: FlowLane, _ client: RialtoClient
  ) async -> [Outcome] {
    let (commands, answers) = (sent.map { command($0, targetStamp: after) }, BatchAnswers(count: sent.count))
    return await withCheckedContinuation { (continuation: CheckedContinuation<[Outcome], Never>) in
      submit(commands, after: after, at: client) { position, outcome in
        if case .accepted(let entry) = outcome, sent[position].operation.kind.isTransfer {
          lane.noteAccepted(transfer: sent[position].operation, as: entry.dot)
        }
        if let all = answers.add(outcome, at: position) { continuation.resume(returning: all) }
      }
    }
  }

  private func waitUntilFinal(
    _ entry: Acceptance, at client: RialtoClient, before deadline: AwakeClock.Instant
  ) async throws(ClientError) {
    while true {
      do throws(ClientError) {
        try await client.waitUntilFinal(entry, timeoutMilliseconds: Self.finalStepMilliseconds)
        return
      } catch {
        guard error.refusalCode == .timedOut, !mustStop, Self.clock.now < deadline else { throw error }
      }
    }
  }

  // MARK: Outcomes

  /// The book calls a transfer that was sent twice `repeated`, even if it has rejected the first copy.
  private func recordFirstCopy(
    of operation: FlowOperation, besides entry: Dot, on lane: FlowLane, _ client: RialtoClient
  ) async throws(ClientError) {
    guard let transfer = operation.transfer,
      let first = try await client.transfer(id: transfer.id, owner: transfer.idOwner),
      first.entry != entry, first.transfer == transfer, let reason = first.rejectCause
    else { return }
    lane.add(reason, ofTransfer: operation)
  }

  /// Money leaves on the word of a majority, not of one node. A node's lookup of the last withdrawal waits for that.
  func areWithdrawalsConfirmed() async -> Bool {
    guard let last = ledgerResults.withLock({ $0.withdrawal }) else { return true }
    for lane in [last.lane] + lanes.filter({ $0 !== last.lane }) {
      do {
        _ = try await lane.client.transfer(id: last.id, owner: nil)
        return true
      } catch {
        continue
      }
    }
    return false
  }

  /// - Precondition: the lanes have finished.
  func explainRejectedTransfers(in report: inout FlowReport) {
    var rejections = ReplayRejections()
    let rejected = lanes.flatMap { $0.rejectedTransfers }
    for (reason, operation) in rejected.sorted(by: { $0.operation.line < $1.operation.line }) {
      rejections.add(reason, operation)
    }
    report.lineNotes = rejections.notes(reusesIDs: false) + report.lineNotes
    report.ledgerDuplicates = rejected.count { $0.reason == .duplicateID }
  }
}
