import NIOCore
import Primitives
import RialtoClient
import Storage

/// Computes the hash of all trades beside the loop. After a request it reads in steps until it has the newest fill.
final class TradesHashReader {
  /// The result of the last step.
  struct Reading {
    /// Nil before the first step.
    var hash: Hash256?
    /// The hash covers tables with this many fills; nil if it has not reached their end.
    var fills: UInt64?
  }

  private struct Waiter {
    let account: AccountID
    let timeout: Scheduled<Void>
    let then: (Result<Reading, any Error>) -> Void
  }

  /// Other bulk reads run between two steps.
  private static let stepFills: UInt64 = 8_192

  private let disk: NodeDisk
  private let reader: BackgroundReader
  private let loop: any EventLoop
  private var hash: Hash256?
  private var isReading = false
  private var isStopped = false
  private var waiters: [UInt64: Waiter] = [:]
  private var lastWaiter: UInt64 = 0
  private var places = SharedLimit<AccountID>(WaitingReads.waitingMax, share: 4)

  init(_ disk: NodeDisk, _ reader: BackgroundReader, on loop: any EventLoop) {
    (self.disk, self.reader, self.loop) = (disk, reader, loop)
  }

  /// Calls `then` when the hash has every fill that the tables have now. If that takes longer than `patience`, or too
  /// many wait, `then` gets the hash so far.
  func read(for account: AccountID, patience: TimeAmount, then: @escaping (Result<Reading, any Error>) -> Void) {
    guard places.take(for: account) else { return then(.success(Reading(hash: hash))) }
    lastWaiter += 1
    let timeout = loop.assumeIsolated().scheduleTask(in: patience) { [self, number = lastWaiter] in
      answer(number, .success(Reading(hash: hash)))
    }
    waiters[lastWaiter] = Waiter(account: account, timeout: timeout, then: then)
    step()
  }

  func stop() {
    isStopped = true
    for waiter in exchange(&waiters, with: [:]).values { waiter.timeout.cancel() }
  }

  private func step() {
    guard !isReading, !isStopped else { return }
    isReading = reader.read(.bulk, for: nil) { [edition = disk.tables.tradesEdition] store in
      try store.withTables {
        let (hash, isAtEnd) = try store.tradesHash(edition: edition, fillsMax: Self.stepFills)
        return Reading(hash: hash, fills: isAtEnd ? store.counts().fills : nil)
      }
    } then: { [self, last = lastWaiter] result in
      isReading = false
      if case .success(let reading) = result {
        hash = reading.hash
        if reading.fills == nil { return step() }
      }
      for number in waiters.keys.sorted() where number <= last { answer(number, result) }
      if !waiters.isEmpty { step() }
    }
  }

  private func answer(_ number: UInt64, _ result: Result<Reading, any Error>) {
    guard let waiter = waiters.removeValue(forKey: number) else { return }
    waiter.timeout.cancel()
    places.release(waiter.account)
    waiter.then(result)
  }
}
