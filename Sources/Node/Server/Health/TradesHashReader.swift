import RialtoClient
import Storage

/// Drives the computation of the hash of all trades. The hash is computed off the event loop, in steps, until it covers
/// the newest fill.
final class TradesHashReader {
  /// Other bulk reads run between two steps.
  private static let hashedFillsMax: UInt64 = 8_192

  struct Reading {
    /// Nil before the first step.
    var hash: Hash256?
    /// The hash covers tables with this many fills; nil if it has not reached their end.
    var fills: UInt64?
  }

  private let driver: ReplicaDriver
  private let life: Lifecycle
  private let disk: NodeDisk
  private let reads: Gatekeeper
  /// The numbers of the newest step, and of the newest step that has failed or reached the end of the history tables.
  private(set) var begun: UInt64 = 0
  private(set) var ended: UInt64 = 0
  private var isReading = false
  private var outcome = Result<Reading, any Error>.success(Reading())
  private var partial = Reading()

  init(_ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ reads: Gatekeeper) {
    (self.driver, self.life, self.disk, self.reads) = (driver, life, disk, reads)
  }

  /// The outcome of step `ended`, or for a read that could not wait for it, the hash so far.
  func reading(for admission: Admission) throws -> Reading { admission.isWhole ? try outcome.get() : partial }

  func add(_ reading: Reading, to status: inout NodeStatus) {
    status.tradesHash = (reading.hash ?? .zero).description
    // A lag of 0 promises that the hash covers every final fill.
    if status.auditLag == 0, reading.fills != disk.history.counts.fills {
      (status.auditLag, status.queues.audit) = (1, 1)
    }
  }

  /// Takes steps until the hash has every fill of the history tables, and no read waits for it.
  func advance() {
    guard !exchange(&isReading, with: true) else { return }
    begun += 1
    reads.read(at: .bulkRows, book: .wrong, for: nil) { [edition = disk.history.tradesEdition] store in
      try store.withTables {
        let (hash, isAtEnd) = try store.tradesHash(edition: edition, fillsMax: Self.hashedFillsMax)
        return Reading(hash: hash, fills: isAtEnd ? store.counts().fills : nil)
      }
    } then: { [self] result in
      driver.meter.begin(.reads)
      if case .failure(let error as StoreError) = result { _ = life.salvages(after: error) }
      endStep(result)
      reads.wake()
      if ended < begun || reads.gate.count(at: .tradesHashed) > 0 { advance() }
    }
  }

  private func endStep(_ result: Result<Reading, any Error>) {
    isReading = false
    if case .success(let reading) = result {
      partial.hash = reading.hash
      if reading.fills == nil { return }
    }
    (ended, outcome) = (begun, result)
    // A status is answered even while the thread has no room.
    if case .failure(is RequestRefusal) = result { outcome = .success(partial) }
  }
}
