import Flow
import RialtoClient

extension FlowOperation.Kind {
  /// Whether the rows below it may depend on it through any node: a transfer, or a change of the instrument.
  var mustBeFinal: Bool { isTransfer || self == .change }

  /// An admin's connection may send it, whichever account that connection acts for.
  var isAdministrative: Bool { self == .deposit || self == .withdrawal || self == .change }
}

extension FlowDriver {
  /// The outcomes of the operations that must be final.
  struct LedgerResults {
    var rejections = ReplayRejections()
    var duplicates = 0
    /// The operation at which the flow ended, and whether a node had accepted it.
    var failure: (operation: FlowOperation, isAccepted: Bool)?
  }

  /// The flow notices `stop` after this long while it waits for finality.
  private static let finalStepMilliseconds: UInt64 = 500

  /// Sends an operation that must be final, after all that was accepted before, and waits until it is.
  ///
  /// No node sends it again if its entry becomes void, so the flow does. A transfer's id counts once.
  /// - Returns: nil if the flow may continue. Otherwise, how many operations it has not sent of this one: 0 or 1.
  func sendUntilFinal(_ pending: FlowPending, _ state: inout CausalState) async -> Int? {
    var pending = pending
    state.last = max(state.last, lanes.map(\.newest).max() ?? .zero)
    let deadline = Self.clock.now + settings.patience
    var isAccepted = false
    var isUnsent = false
    repeat {
      state.accepted = nil
      isUnsent = await sendAlone(pending, &state) != nil
      guard let (acceptance, client) = state.accepted else { break }
      isAccepted = true
      if await isFinal(pending.operation, acceptance, at: client, before: deadline) { return nil }
      pending.isUncertain = true
    } while !mustStop && Self.clock.now < deadline
    if isAccepted || !mustStop { ledgerResults.withLock { $0.failure = (pending.operation, isAccepted) } }
    return isUnsent && !isAccepted ? 1 : 0
  }

  private func isFinal(
    _ operation: FlowOperation, _ acceptance: Acceptance, at client: RialtoClient,
    before deadline: ContinuousClock.Instant
  ) async -> Bool {
    repeat {
      do throws(ClientError) {
        try await client.waitUntilFinal(acceptance, timeoutMilliseconds: Self.finalStepMilliseconds)
        guard let transfer = operation.transfer else { return true }
        let rejection: RejectReason?
        if let first = try await client.transfer(id: transfer.id, owner: transfer.idOwner) {
          let isOwn = first.entry == acceptance.dot
          rejection = first.transfer != transfer ? .duplicateID : first.rejection ?? (isOwn ? nil : .repeated)
        } else {
          rejection = .tooManyTransfers
        }
        guard let rejection else { return true }
        ledgerResults.withLock { results in
          results.rejections.add(rejection, operation)
          if rejection == .duplicateID { results.duplicates += 1 }
        }
        return true
      } catch {
        guard case .requestRefused(let refusal) = error, refusal.code == .timedOut else { return false }
      }
    } while !mustStop && Self.clock.now < deadline
    return false
  }
}
