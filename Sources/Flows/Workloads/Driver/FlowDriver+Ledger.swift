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
/// The book rejects an uncovered transfer for ever, so none may overtake another. A window is therefore one block,
/// of which a node logs a prefix, in order. The lanes learn the outcomes from their streams of rejections.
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
    while window.count < Self.windowMax, first.operation.kind.isTransfer {
      let due = dueTime(of: issued, start) ?? now
      guard due <= now, let operation = source.next(if: { $0.kind.isTransfer }) else { break }
      window.append(
        FlowPending(operation: operation, dueMicroseconds: due, clientTimeMilliseconds: first.clientTimeMilliseconds))
      issued += 1
    }
    return window
  }

  /// Sends a window, after all that was accepted before, and waits until it is final.
  ///
  /// No node sends these entries again if they become void, so the flow does. A transfer's id counts once.
  /// - Returns: nil if the flow may continue. Otherwise, how many operations of the window it has never sent.
  func sendUntilFinal(_ window: [FlowPending], since start: Stamp, turn: inout Int) async -> Int? {
    var window = window
    var deadline = Self.clock.now + settings.patience
    var refused: FlowPending?
    // One failing node can use up the patience, so every other node gets an attempt too.
    var untried = lanes
    while refused == nil, let lane = await nextLane(&turn) {
      let sent = Array(window.prefix(max(1, lane.capacity(of: Self.windowMax))))
      let client = lane.begin(sent.count)
      let isSent = client.isConnected
      let outcomes = await finalOutcomes(of: sent, after: newest(since: start), on: lane, client)
      untried.removeAll { $0 === lane }
      let now = Self.clock.now
      var again: [FlowPending] = []
      let verdict = lane.settle(outcomes, sent, of: client) { again.append($0) }
      react(to: verdict, on: lane)
      for (pending, outcome) in zip(sent, outcomes) {
        if case .accepted(let acceptance) = outcome {
          settings.onAccepted?(pending.operation, acceptance)
          (deadline, untried) = (now + settings.patience, lanes)
        } else if case .refused(let refusal) = outcome, refusal.cause == .tooMany, refusal.isOfAccountLimit {
          // A payment beyond its account's share counts as refused. Like a rejected one, it does not end the flow.
          (deadline, untried) = (now + settings.patience, lanes)
        } else if case .refused(let refusal) = outcome, !refusal.cause.isPassing, refused == nil {
          refused = pending
        }
      }
      window.replaceSubrange(sent.indices, with: again)
      if window.isEmpty, refused == nil { return nil }
      // The first copy may still arrive, and would then undo a later row or another admin's change.
      if sent[0].operation.setsControls, isSent, case .unknown(let error)? = outcomes.first {
        guard case .void = error else { break }
      }
      if now > deadline, !untried.contains(where: { $0.capacity(of: 1) > 0 }) { break }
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
    of sent: [FlowPending], after: Stamp, on lane: FlowLane, _ client: RialtoClient
  ) async -> [Outcome] {
    if settings.forcesDeposits { await forceDeposits(among: sent, at: client) }
    let outcomes = await answers(to: sent, after: after, on: lane, client)
    var accepted: [(pending: FlowPending, entry: Acceptance)] = []
    for case (let pending, .accepted(let entry)) in zip(sent, outcomes) { accepted.append((pending, entry)) }
    guard let last = accepted.last?.entry else { return outcomes }
    do throws(ClientError) {
      // A log loses only its tail, so the last entry stands for all.
      try await waitUntilFinal(last, of: sent[0].operation, on: lane, client)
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

  /// The first deposit of an asset in a block lets the others pass. After an error, the block's answer tells the cause.
  private func forceDeposits(among sent: [FlowPending], at client: RialtoClient) async {
    var assets = Set<Asset>()
    for transfer in sent.compactMap(\.operation.transfer) where transfer.kind == .deposit {
      guard assets.insert(transfer.asset).inserted else { continue }
      do { try await client.force(transfer) } catch { return }
    }
  }

  private func answers(
    to sent: [FlowPending], after: Stamp, on lane: FlowLane, _ client: RialtoClient
  ) async -> [Outcome] {
    let (commands, answers) = (sent.map { command($0, targetStamp: after) }, BatchAnswers(count: sent.count))
    return await withCheckedContinuation { (continuation: CheckedContinuation<[Outcome], Never>) in
      client.submit(block: commands, after: after) { position, outcome in
        if case .accepted(let entry) = outcome, sent[position].operation.kind.isTransfer {
          lane.noteAccepted(transfer: sent[position].operation, as: entry.dot)
        }
        if let all = answers.add(outcome, at: position) { continuation.resume(returning: all) }
      }
    }
  }

  private func waitUntilFinal(
    _ entry: Acceptance, of operation: FlowOperation, on lane: FlowLane, _ client: RialtoClient
  ) async throws(ClientError) {
    let deadline = Self.clock.now + settings.patience
    while true {
      do throws(ClientError) {
        try await client.waitUntilFinal(entry, timeoutMilliseconds: Self.finalStepMilliseconds)
        return
      } catch {
        if error.refusalCode == .timedOut, !mustStop, Self.clock.now < deadline { continue }
        // Such a row is sent again only if it is void, and any node can tell that.
        guard operation.setsControls, !mustStop, error != .void(entry.dot),
          let isLost = await isVoid(entry, waitMilliseconds: Self.finalMillisecondsMax)
        else { throw error }
        if isLost { throw .void(entry.dot) }
        return lane.add(unconfirmed: entry, of: client)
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
