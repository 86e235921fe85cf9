import NIOCore
import OrderBook
import Primitives
import Replica

/// Audits the final ledger incrementally. One scan answers all audit requests that arrived before the scan began.
final class FundsAuditor: NodePart {
  private static let stepUnits = 4_096
  /// An audit works for this long, and then leaves the loop to others for as long.
  private static let slice = TimeAmount.milliseconds(1)

  private enum Stage {
    case idle
    case preparing(FundsScan)
    case scanning(FundsScan, Stamp)
  }

  let driver: ReplicaDriver
  private let reads: Gatekeeper
  private var stage = Stage.idle
  /// How many scans have looked at the ledger, and how many have ended.
  private(set) var begun: UInt64 = 0
  private(set) var ended: UInt64 = 0
  /// The sums of the last scan that has ended; nil if the book was wrong.
  private(set) var result: (assets: [AssetAudit], stamp: Stamp)?

  init(_ driver: ReplicaDriver, _ reads: Gatekeeper) {
    (self.driver, self.reads) = (driver, reads)
  }

  private var isIdle: Bool { if case .idle = stage { true } else { false } }

  /// Begins a scan, unless one is running.
  func begin(in pause: TimeAmount = .zero) {
    guard isIdle else { return }
    stage = .preparing(FundsScan())
    driver.after(pause, work)
  }

  private func work() {
    driver.meter.begin(.audit)
    let began = NIODeadline.now()
    repeat { step() } while !isIdle && .now() < began + Self.slice
    guard isIdle else { return driver.after(Self.slice, work) }
    reads.wake()
    if reads.gate.count(at: .audited) > 0 { begin(in: Self.slice) }
  }

  private func step() {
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
      case .inFlight: break
      case .lost: end(with: nil)
      case .complete(let assets): end(with: (assets, stamp))
      }
    }
  }

  private func end(with found: (assets: [AssetAudit], stamp: Stamp)?) { (stage, ended, result) = (.idle, begun, found) }
}
