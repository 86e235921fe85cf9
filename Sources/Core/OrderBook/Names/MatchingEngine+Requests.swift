import Primitives

/// From protocol version 8 on, a command with a request id takes effect once. The book remembers the id like a client
/// order id. The record's fingerprint is the cause of the command's rejection, or 0.
/// - Source: `docs/reference/matching.md`.
extension MatchingEngine {
  /// Rejects a copy: as `repeated` if the first command has taken effect, otherwise with the cause of the first.
  /// - Returns: false if the request id is new.
  @inline(never) func rejectsCopy(_ command: EngineCommand, _ dot: Dot, _ tape: inout EventTape) -> Bool {
    guard let first = remembered(command.requestOwner, ClientOrderID(request: command.requestID)),
      seam(.requestID, true)
    else { return false }
    if first.fingerprint == 0 {
      tape.refuse(dot, .repeated, first.dot)
    } else {
      tape.refuse(dot, RejectCause(rawValue: UInt8(truncatingIfNeeded: first.fingerprint)))
    }
    return true
  }

  /// - Parameter rejection: nil if the command has taken effect.
  @inline(never) mutating func rememberRequest(_ command: EngineCommand, _ dot: Dot, rejection: RejectCause?) {
    // A void cancel-all has cancelled no open order, so its sender may send it again.
    if rejection == .sealed { return }
    let outcome = UInt64(rejection?.rawValue ?? 0)
    _ = addName(ClientOrderID(request: command.requestID), dot, command.requestOwner, outcome, of: noSlot)
  }

  /// Time alone lifts the rejection `clientTimeAhead`, so a copy would take effect after its client was told otherwise.
  /// - Returns: whether an order or a list that is rejected for this cause takes its client ids all the same.
  func takesIDs(despite cause: RejectCause) -> Bool { cause == .clientTimeAhead && hasVersion8 }
}

extension EngineCommand {
  /// The account whose quota of ids the request id counts for. Admins' commands share that of the fee account.
  fileprivate var requestOwner: UInt64 { (account ?? .fees).value }
}
