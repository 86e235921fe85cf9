import OrderBook
import Primitives
import Replica

/// Audits the final ledger in steps. One scan answers all the questions that came before it began.
final class FundsAuditor {
  private static let stepUnits = 4_096

  private enum Stage {
    case idle
    case preparing(FundsScan)
    case scanning(FundsScan, Stamp)
  }

  private var stage = Stage.idle
  /// How many scans have looked at the ledger, and how many have ended.
  private(set) var begun: UInt64 = 0
  private(set) var ended: UInt64 = 0
  /// The sums of the last scan that has ended; nil if the book was wrong.
  private(set) var result: (assets: [AssetAudit], stamp: Stamp)?

  var isIdle: Bool { if case .idle = stage { true } else { false } }

  /// - Returns: false if a scan is under way already.
  func begin() -> Bool {
    guard isIdle else { return false }
    stage = .preparing(FundsScan())
    return true
  }

  func step(_ replica: inout Replica) {
    switch stage {
    case .idle: break
    case .preparing where !replica.healthState.serves:
      begun += 1
      end(with: nil)
    case .preparing(let scan):
      guard replica.withBook({ scan.prepare(for: $0, unitsMax: Self.stepUnits) }) else { break }
      replica.withFinalBook { $0.beginAudit(scan) }
      (stage, begun) = (.scanning(scan, replica.finalThrough), begun + 1)
    case .scanning(let scan, let stamp):
      switch replica.continueAudit(scan, unitsMax: Self.stepUnits) {
      case .underWay: break
      case .lost: end(with: nil)
      case .complete(let assets): end(with: (assets, stamp))
      }
    }
  }

  private func end(with found: (assets: [AssetAudit], stamp: Stamp)?) { (stage, ended, result) = (.idle, begun, found) }
}
