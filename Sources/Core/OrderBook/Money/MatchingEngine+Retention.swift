import Primitives

/// Forgets the transfers that are older than the retention, which frees their ids and their memory.
extension MatchingEngine {
  /// An idle cluster works off a backlog with a tick this often.
  private static var forgettingPauseMilliseconds: UInt64 { 5 }

  /// 0 if the book remembers transfers for ever.
  package var retentionSeconds: UInt64 { retention.seconds }

  /// The numbers of the transfers whose ids are taken. All earlier transfers are forgotten.
  package var rememberedTransfers: Range<Int> { transfers.remembered }

  /// Nil if none is forgotten.
  package var newestForgottenStamp: Stamp? {
    transfers.first > 0 ? transfers[transfers.first - 1]?.stamp ?? lastKey.stamp : nil
  }

  /// Whether the book has applied a command of a later second than this timestamp's.
  package func hasCommand(afterSecondOf stamp: Stamp) -> Bool { second > stamp.second }

  /// Whether the hash and the snapshot have a section for the retention.
  var usesRetention: Bool { transfers.first > 0 || retention != TransferRetention() }

  // MARK: The setting

  @inline(never) mutating func applyRetention(_ seconds: UInt64, _ dot: Dot, _ tape: inout EventTape) {
    guard hasVersion6 else { return tape.refuse(dot, .unsupported) }
    guard seconds <= TransferRetention.secondsMax else { return tape.refuse(dot, .invalidQuantity) }
    let gaps = seconds == 0 ? [] : retention.seconds == 0 ? gapsBetweenTransfers : retention.gaps
    changeRetention { ($0.seconds, $0.gaps) = (seconds, gaps) }
    tape.append(.done(entry: dot))
  }

  /// Without a retention, the book notes no gap between two commands. Each such gap lies within one of these.
  /// - Complexity: O(log transfers) for each day with transfers.
  private var gapsBetweenTransfers: [TransferRetention.Gap] {
    func second(of number: Int) -> UInt64 { transfers[number]?.stamp.second ?? self.second }
    var (gaps, number) = ([TransferRetention.Gap](), transfers.first)
    while number < transfers.end {
      // Find the last transfer within a day of this one. No gap lies between the two.
      let limit = second(of: number) + TransferRetention.gapSecondsMax
      var beyond = transfers.end + 1
      while number + 1 < beyond {
        let middle = (number + beyond) / 2
        if second(of: middle) <= limit { number = middle } else { beyond = middle }
      }
      if let gap = TransferRetention.Gap(from: second(of: number), to: second(of: number + 1)) { gaps.append(gap) }
      number += 1
    }
    return gaps
  }

  /// The book's clock is about to advance.
  @inline(never) mutating func noteGap(until end: UInt64) {
    guard retention.seconds != 0, !transfers.remembered.isEmpty,
      let gap = seam(.retentionGap, TransferRetention.Gap(from: second, to: end))
    else { return }
    changeRetention { $0.gaps.append(gap) }
  }

  private mutating func changeRetention(_ change: (inout TransferRetention) -> Void) {
    formerRetentions.append(retention)
    undoLog.push(UndoRecord(.retention, slot: 0))
    change(&retention)
    scheduleForgetting()
  }

  @inline(never) mutating func undoRetention() {
    retention = formerRetentions.removeLast()
    scheduleForgetting()
  }

  // MARK: Forgetting

  /// The second from which the oldest remembered transfer is older than the retention; the maximum if it must stay.
  var dueForgettingSecond: UInt64 { retention.seconds == 0 || arePayoutsLocked ? .max : expirySecondOfOldest }

  private var expirySecondOfOldest: UInt64 {
    guard let oldest = transfers[transfers.first] else { return .max }
    // Seconds are rounded down, so one more must pass.
    let end = oldest.stamp.second &+ seam(.retention, retention.seconds) &+ 1
    return retention.gaps.reduce(end) { $0 &+ $1.skippedSeconds }
  }

  /// Call after each change of the oldest transfer, the retention or the payout locks.
  @inline(never) mutating func scheduleForgetting() { forgettingSecond = dueForgettingSecond }

  /// - Precondition: `forgettingSecond` has come.
  @inline(never) mutating func forgetOldTransfers() {
    for _ in 0..<TransferRetention.forgottenAtOnceMax {
      guard expirySecondOfOldest <= second, let record = transfers[transfers.first] else { break }
      count(record, number: transfers.first, -1)
      transfers.forget(record)
      undoLog.push(UndoRecord(.forgot, slot: 0, old: UInt64(transfers.first)))
      if record.transfer.isReconciliation, retention.reconciliations.count < IncidentRecord.countMax {
        changeRetention { $0.reconciliations.append(record.transfer.id) }
      }
      if let gap = retention.gaps.first, case let oldest = transfers[transfers.first]?.stamp.second ?? .max,
        gap.endSecond <= oldest
      {
        changeRetention { $0.gaps.removeAll { $0.endSecond <= oldest } }
      }
    }
    scheduleForgetting()
  }

  @inline(never) mutating func undoForgetting() {
    if let record = transfers.remember() { count(record, number: transfers.first, 1) }
    scheduleForgetting()
  }

  /// When an idle cluster should log a tick: to forget transfers, or so that idle days count in full. Nil for never.
  /// - Parameter final: entries up to here are final. A node that is cut off must not fill its log with ticks.
  func forgettingTickStamp(final: Stamp) -> Stamp? {
    guard forgettingSecond != .max, lastKey.stamp <= final else { return nil }
    let due = min(forgettingSecond, second + TransferRetention.gapSecondsMax / 2)
    let milliseconds = max(due * 1_000, lastKey.stamp.milliseconds + Self.forgettingPauseMilliseconds)
    return milliseconds <= Stamp(.max).milliseconds ? Stamp(milliseconds: milliseconds) : nil
  }

  /// The hash of the forgotten transfers that no snapshot holds any more. The book's hash covers it.
  package var forgottenChain: TransferChain {
    let count = TransferLog.savedStart(first: transfers.first)
    return TransferChain(count: count, hash: transfers.chain(before: count / TransferLog.blockRecords, SHA256()))
  }

  /// Whether the history has the transfers of `forgottenChain`.
  /// - Parameter records: this many transfers, from this number on; the first has the number 0.
  package func matchesForgottenTransfers(
    _ records: (_ first: Int, _ count: Int) throws -> [TransferRecord]
  ) rethrows -> Bool {
    let (wanted, sha) = (forgottenChain, SHA256())
    var chain = TransferChain()
    while chain.count < wanted.count {
      chain = chain.appending(try records(chain.count, TransferChain.blockRecords), sha)
    }
    return chain == wanted
  }

  /// Whether the book has forgotten a reconciliation with this id.
  package func hasForgotten(reconciliation id: TransferID) -> Bool { retention.reconciliations.contains(id) }
}

/// The hash chain over the first transfers of a cluster, in whole blocks.
package struct TransferChain: Equatable, Sendable {
  package static var blockRecords: Int { TransferLog.blockRecords }

  package private(set) var count = 0
  private var hash = Hash256.zero

  package init() {}

  fileprivate init(count: Int, hash: Hash256) { (self.count, self.hash) = (count, hash) }

  /// - Parameter block: the next `blockRecords` transfers, oldest first.
  package func appending(_ block: [TransferRecord], _ sha: SHA256) -> TransferChain {
    var writer = ByteWriter()
    for record in block { record.write(to: &writer) }
    let link = writer.bytes.withUnsafeBytes { TransferLog.link($0, after: hash, sha) }
    return TransferChain(count: count + Self.blockRecords, hash: link)
  }
}
