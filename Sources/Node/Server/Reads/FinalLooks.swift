import NIOCore
import RialtoClient

/// Paces the looks at the final book, which the reads share. The pauses bound the share of the time that looks take.
struct FinalLooks {
  /// The pause after a look, as a multiple of the time that the look took.
  private static let restFactor: Int64 = 9

  private(set) var restEnd = NIODeadline.distantPast
  /// The questions for the ledger that were admitted to the look under way.
  var questions: [(question: MoneyQuestion, call: ClientCall)] = []

  mutating func rest(afterLookFrom start: NIODeadline, to end: NIODeadline) {
    restEnd = end + (end - start) * Self.restFactor
  }
}

extension NodeServer {
  /// Serves the reads and followers that wait for the final book, if it is time. Called in every turn.
  func lookIfDue() {
    // Without a tentative tail a look costs little, and followers need not wait for their turn.
    if followers.awaitsLedger, !replica.hasTentative { lookAtLedger([]) }
    let waiting = reads.gate.count(at: .levelsLook) + reads.gate.count(at: .ledgerLook)
    // A look would mark the changes of the tail for hashing again.
    guard waiting > 0 || followers.awaitsLedger, !hashPause.isOn else { return }
    let start = NIODeadline.now()
    guard start >= looks.restEnd else { return }
    reads.serve(.levelsLook)
    reads.serve(.ledgerLook)
    lookAtLedger(exchange(&looks.questions, with: []))
    looks.rest(afterLookFrom: start, to: .now())
  }
}
