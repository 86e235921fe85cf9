import Synchronization

/// The commands of one connection whose callers wait for the final outcome.
final class Executions: Sendable {
  private struct Call {
    let reply: Reply<FinalOutcome>
    let timeoutMilliseconds: UInt64
    let deadlineMilliseconds: UInt64
    var acceptance: Acceptance?
  }

  private struct State {
    var calls: [UInt64: Call] = [:]
    var idByEntry: [Dot: UInt64] = [:]
    var lastID: UInt64 = 0

    mutating func finish(_ id: UInt64, _ result: Result<FinalOutcome, ClientError>) {
      guard let call = calls.removeValue(forKey: id) else { return }
      if let entry = call.acceptance?.dot { idByEntry[entry] = nil }
      call.reply.resolve(result)
    }
  }

  private let state = Mutex(State())

  var isEmpty: Bool { state.withLock { $0.calls.isEmpty } }

  /// - Parameter position: of the submission's command whose outcome counts.
  /// - Returns: the sink for the submission.
  func add(
    _ reply: Reply<FinalOutcome>, at position: Int, timeoutMilliseconds: UInt64, nowMilliseconds: UInt64
  ) -> SubmitBatch.Sink {
    let deadline = nowMilliseconds + min(timeoutMilliseconds, .max >> 2)
    let id = state.withLock { state in
      state.lastID += 1
      state.calls[state.lastID] = Call(
        reply: reply, timeoutMilliseconds: timeoutMilliseconds, deadlineMilliseconds: deadline)
      return state.lastID
    }
    return .callback { [self] place, outcome in if place == position { answer(id, outcome) } }
  }

  private func answer(_ id: UInt64, _ outcome: Outcome) {
    state.withLock { state in
      switch outcome {
      case .accepted(let acceptance):
        guard state.calls[id] != nil else { return }
        state.calls[id]?.acceptance = acceptance
        state.idByEntry[acceptance.dot] = id
      case .refused(let refusal): state.finish(id, .failure(.requestRefused(refusal)))
      case .unknown(let error): state.finish(id, .failure(error))
      }
    }
  }

  func resolve(with updates: [OrderUpdate]) {
    state.withLock { state in
      guard !state.idByEntry.isEmpty else { return }
      for update in updates where update.flags.contains(.final) {
        // A state from a later version does not show whether the command took effect, so the call times out.
        guard EntryState(rawValue: update.stateByte) != nil else { continue }
        guard let id = state.idByEntry[update.entry], let acceptance = state.calls[id]?.acceptance else { continue }
        var outcome = FinalOutcome(acceptance: acceptance, rejection: update.rejectCause)
        if outcome.rejectCause == .repeated { outcome.repeated = update.other }
        state.finish(id, outcome.rejectCause == .sealed ? .failure(.void(update.entry)) : .success(outcome))
      }
    }
  }

  func expire(nowMilliseconds now: UInt64) {
    state.withLock { state in
      for (id, call) in state.calls where call.deadlineMilliseconds <= now {
        let text =
          "the command is not final after \(call.timeoutMilliseconds) ms, and may still take effect; "
          + "check with `rialto status` that a majority of the members is connected"
        state.finish(id, .failure(.requestRefused(RequestRefusal(.timedOut, text))))
      }
    }
  }

  func failAll(_ error: ClientError) {
    state.withLock { state in for id in Array(state.calls.keys) { state.finish(id, .failure(error)) } }
  }
}
