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
/// which a node logs in order. It goes through a connection of the flow's first account: a flow of several accounts
/// has an admin's key, and an admin may move any account's money.
extension FlowDriver {
  /// The outcomes of the operations that must be final.
  struct LedgerResults {
    var rejections = ReplayRejections()
    var duplicates = 0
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
    while window.count < Self.windowMax {
      let due = dueTime(of: issued, start) ?? now
      let last = window[window.count - 1].operation
      guard due <= now, let operation = source.next(if: { mayShareWindow(last, $0) }) else { break }
      window.append(
        FlowPending(operation: operation, dueMicroseconds: due, clientTimeMilliseconds: first.clientTimeMilliseconds))
      issued += 1
    }
    return window
  }

  /// A node takes or refuses a frame whole, with one exception: beyond the rate limit of the connection's account it
  /// refuses that account's payments. Only more of them may follow one, so that a node always takes a prefix.
  private func mayShareWindow(_ earlier: FlowOperation, _ later: FlowOperation) -> Bool {
    guard let earlier = earlier.transfer, let later = later.transfer else { return false }
    return earlier.idOwner != groups[0].account || later.idOwner == earlier.idOwner
  }

  /// Sends a window, after all that was accepted before, and waits until it is final.
  ///
  /// No node sends these entries again if they become void, so the flow does. A transfer's id counts once.
  /// - Returns: nil if the flow may continue. Otherwise, how many operations of the window it has never sent.
  func sendUntilFinal(_ window: [FlowPending], _ state: inout CausalState) async -> Int? {
    var window = window
    state.last = max(state.last, lanes.map(\.newest).max() ?? .zero)
    var deadline = Self.clock.now + settings.patience
    var refused: FlowPending?
    while refused == nil, let lane = await nextLane(of: 0, &state) {
      let sent = Array(window.prefix(max(1, lane.capacity(of: Self.windowMax))))
      let client = lane.begin(sent.count)
      let outcomes = await finalOutcomes(of: sent, after: state.last, at: client, before: deadline)
      let now = Self.clock.now
      var again: [FlowPending] = []
      for (pending, outcome) in zip(sent, outcomes) {
        let verdict = lane.settle([outcome], [pending], of: client) { again.append($0) }
        react(to: verdict, on: lane)
        if case .accepted(let acceptance) = outcome {
          state.last = max(state.last, acceptance.stamp)
          settings.onAccepted?(pending.operation, acceptance)
          deadline = now + settings.patience
        } else if case .refused(let refusal) = outcome, refusal.cause == .tooMany, refusal.isOfAccountLimit {
          // A payment beyond its account's share counts as refused. Like a rejected one, it does not end the flow.
          deadline = now + settings.patience
        } else if !verdict.mustRetry, refused == nil {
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
    of sent: [FlowPending], after: Stamp, at client: RialtoClient, before deadline: AwakeClock.Instant
  ) async -> [Outcome] {
    var outcomes: [Outcome] = []
    do throws(ClientError) {
      outcomes = try await client.submit(sent.map { command($0, targetStamp: after) }, after: after)
      var accepted: [(operation: FlowOperation, entry: Acceptance)] = []
      for case (let pending, .accepted(let entry)) in zip(sent, outcomes) {
        accepted.append((pending.operation, entry))
      }
      guard let last = accepted.last else { return outcomes }
      // A log loses only its tail, so the last entry stands for all.
      try await waitUntilFinal(last.entry, at: client, before: deadline)
      try await recordRejections(of: accepted, at: client)
      return outcomes
    } catch {
      if outcomes.isEmpty { return sent.map { _ in .unknown(error) } }
      return outcomes.map { if case .accepted = $0 { .unknown(error) } else { $0 } }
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

  /// Asks for the first transfer of each id, all at once, and notes the rows that moved no money.
  private func recordRejections(
    of accepted: [(operation: FlowOperation, entry: Acceptance)], at client: RialtoClient
  ) async throws(ClientError) {
    let lookups = accepted.map { operation, entry in
      Task { () -> Result<RejectCause?, ClientError> in
        guard let transfer = operation.transfer else { return .success(nil) }
        do throws(ClientError) {
          guard let first = try await client.transfer(id: transfer.id, owner: transfer.idOwner) else {
            return .success(.tooManyTransfers)
          }
          guard first.transfer == transfer else { return .success(.duplicateID) }
          return .success(first.rejectCause ?? (first.entry == entry.dot ? nil : .repeated))
        } catch {
          return .failure(error)
        }
      }
    }
    var rejections: [RejectCause?] = []
    for lookup in lookups { rejections.append(try await lookup.value.get()) }
    ledgerResults.withLock { results in
      for case (let row, let rejection?) in zip(accepted, rejections) {
        results.rejections.add(rejection, row.operation)
        if rejection == .duplicateID { results.duplicates += 1 }
      }
    }
  }
}
