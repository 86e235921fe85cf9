import Primitives

/// How long the book remembers a transfer's id, and what it needs to know a transfer's age.
package struct TransferRetention: Hashable, Sendable {
  /// A time without commands that was longer than `gapSecondsMax`.
  struct Gap: Hashable, Sendable {
    var endSecond: UInt64
    /// The part of the gap that does not count.
    var skippedSeconds: UInt64

    /// Nil if all of that time counts.
    init?(from start: UInt64, to end: UInt64) {
      guard end > start, end - start > TransferRetention.gapSecondsMax else { return nil }
      (endSecond, skippedSeconds) = (end, end - start - TransferRetention.gapSecondsMax)
    }
  }

  /// The time between two commands counts as this long at most, so that a clock that jumps ahead frees no id early.
  package static let gapSecondsMax: UInt64 = 86_400
  package static let secondsMax: UInt64 = 36_500 * 86_400
  /// One command lets the book forget this many transfers.
  package static let forgottenAtOnceMax = 64

  /// 0 means for ever.
  var seconds: UInt64 = 0
  /// The gaps after the oldest remembered transfer, oldest first; empty without a retention.
  var gaps: [Gap] = []
  /// The ids of the forgotten transfers that are reconciliations. Payouts would be locked again without them.
  var reconciliations: [TransferID] = []
}

extension TransferRetention: Checksummed {
  func write(to writer: inout ByteWriter) {
    writer.writeVarint(seconds)
    writer.writeList(gaps) { $0.writeFields($1.endSecond, $1.skippedSeconds) }
    writer.writeList(reconciliations) { $0.writeFields($1) }
  }

  /// - Parameter second: the book's clock.
  init(from reader: inout ByteReader, at second: UInt64) throws(CodecError) {
    seconds = try reader.readVarint("retention", max: Self.secondsMax)
    for _ in 0..<(try reader.readCount("gaps", max: seconds == 0 ? 0 : Int(second / Self.gapSecondsMax))) {
      let end = try reader.readVarint("gap", max: second)
      let length = try reader.readVarint("gap", max: end) + Self.gapSecondsMax
      guard length <= end, end - length >= gaps.last?.endSecond ?? 0, let gap = Gap(from: end - length, to: end) else {
        throw .invalid(field: "gap")
      }
      gaps.append(gap)
    }
    for _ in 0..<(try reader.readCount("reconciliations", max: IncidentRecord.countMax)) {
      reconciliations.append(try reader.readField())
    }
  }
}
