import OrderBook
import Primitives
import Replica
import RialtoClient

/// Audits the final ledger in steps. One scan answers all the questions that came before it began.
final class FundsAuditor {
  private static let stepUnits = 4_096
  private static let share = 64

  private typealias Question = (after: Asset?, call: ClientCall)

  private enum Stage {
    case idle
    case preparing(FundsScan)
    case scanning(FundsScan, Stamp, [Question])
  }

  private var stage = Stage.idle
  private var waiting: [Question] = []
  private var places = SharedLimit<AccountID>(WaitingReads.waitingMax, share: share)

  var hasWork: Bool { places.total > 0 }

  /// - Returns: false if too many wait.
  func add(_ call: ClientCall, after: Asset?) -> Bool {
    guard places.take(for: call.session.holder) else { return false }
    waiting.append((after, call))
    return true
  }

  /// - Returns: the answers, if the step has ended a scan.
  /// - Precondition: `hasWork`.
  func step(_ replica: inout Replica) -> [(ClientCall, Result<MoneyAnswer, RequestRefusal>)] {
    switch stage {
    case .idle: stage = .preparing(FundsScan())
    case .preparing(let scan):
      guard replica.healthState.serves else { return end(exchange(&waiting, with: [])) { _ in .failure(.rebuilding) } }
      guard replica.withBook({ scan.prepare(for: $0, unitsMax: Self.stepUnits) }) else { break }
      replica.withFinalBook { $0.beginAudit(scan) }
      stage = .scanning(scan, replica.finalThrough, exchange(&waiting, with: []))
    case .scanning(let scan, let stamp, let questions):
      switch replica.continueAudit(scan, unitsMax: Self.stepUnits) {
      case .underWay: break
      case .lost: return end(questions) { _ in .failure(.rebuilding) }
      case .complete(let assets):
        return end(questions) { .success(LedgerReader.page(of: assets, after: $0, at: stamp)) }
      }
    }
    return []
  }

  private func end(
    _ questions: [Question], _ answer: (_ after: Asset?) -> Result<MoneyAnswer, RequestRefusal>
  ) -> [(ClientCall, Result<MoneyAnswer, RequestRefusal>)] {
    stage = .idle
    for question in questions { places.release(question.call.session.holder) }
    return questions.filter(\.call.isOpen).map { ($0.call, answer($0.after)) }
  }
}
