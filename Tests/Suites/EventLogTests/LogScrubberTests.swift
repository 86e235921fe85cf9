import Primitives
import TestSupport
import Testing

@testable import EventLog

/// The scrubber finds corrupted and missing batches in a stored log, and only the original batches can fill the gap.
@Suite(.takesTurns) struct LogScrubberTests {
  private let sha = SHA256()
  private let start = Head(sequence: 0, hash: Hash256(word0: 9, word1: 8, word2: 7, word3: 6))

  /// Rows of one origin in order.
  private struct Rows: LogSource {
    var rows: [LogRow]
    func origins() throws(Never) -> [OriginIndex] { rows.isEmpty ? [] : [OriginIndex(2)] }
    func places(of origin: OriginIndex, after sequence: UInt64, max: Int) throws(Never) -> [BatchLocation] {
      rows.enumerated().filter { $1.firstSequence > sequence }.prefix(max).map {
        BatchLocation(row: Int64($0), firstSequence: $1.firstSequence, firstStamp: $1.firstStamp)
      }
    }
    func row(_ place: BatchLocation) throws(Never) -> LogRow? { rows[Int(place.row)] }
    func extent(of origin: OriginIndex, from sequence: UInt64) throws(Never) -> (batches: Int, entries: UInt64) {
      (0, 0)
    }
  }

  private func batches(_ count: Int) -> [Batch] {
    var previous = start.hash
    return (0..<count).map { index in
      var builder = BatchBuilder(origin: OriginIndex(2), firstSequence: UInt64(index * 3 + 1))
      for entry in 0..<3 {
        builder.append(
          Entry(
            stamp: Stamp(milliseconds: UInt64(1_000 + index * 10 + entry)),
            payload: .fill(
              FillAttestation(
                maker: Dot(origin: OriginIndex(1), sequence: 1), taker: Dot(origin: OriginIndex(2), sequence: 2),
                priceTicks: Int64(index + 1), quantityLots: 5))))
      }
      let bytes = builder.canonicalBytes()
      let hash = HashChain.link(previous: previous, bytes: bytes, sha)
      previous = hash
      return Batch(
        origin: OriginIndex(2), firstSequence: UInt64(index * 3 + 1), entries: builder.entries, bytes: bytes,
        hash: hash,
        view: 0, signature: Signature(bytes: [UInt8](repeating: 1, count: 64))!)
    }
  }

  private func holes(
    _ rows: [LogRow], end: Head, bytesMax: Int, checksAll: Bool = false, isSigned: (LogRow) -> Bool = { _ in true }
  ) -> [LogHole] {
    var scrubber = LogScrubber(checksAll: checksAll)
    var found: [LogHole] = []
    var calls = 0
    while scrubber.passes == 0, calls < 1_000 {
      found += scrubber.step(
        Rows(rows: rows), start: { _ in start }, end: { _ in end }, isSigned: { isSigned($1) }, bytesMax: bytesMax, sha)
      calls += 1
    }
    #expect(scrubber.passes == 1)
    return found
  }

  /// A log of single orders has many small batches: each costs more than its bytes do.
  @Test func aStepLooksAtFewSmallBatches() {
    let batches = batches(200)
    let end = Head(sequence: batches[199].lastSequence, hash: batches[199].hash)
    var scrubber = LogScrubber()
    let holes = scrubber.step(
      Rows(rows: batches.map { LogRow($0) }), start: { _ in start }, end: { _ in end }, isSigned: { _, _ in true },
      bytesMax: 64 * 1024, sha)
    let all = batches.reduce(0) { $0 + UInt64($1.bytes.count) }
    #expect(holes.isEmpty && scrubber.passes == 0)
    #expect(all < 64 * 1024 && scrubber.bytes > all / 4 && scrubber.bytes < all * 3 / 4)
  }

  /// A hole ends before a batch that is proven: one sound batch more may be in it.
  private func expectFilled(
    _ found: [LogHole], _ batches: [Batch], lost: ClosedRange<Int>, _ comment: Comment,
    _ location: SourceLocation = #_sourceLocation
  ) throws {
    let hole = try #require(found.first, comment, sourceLocation: location)
    let last = Int(hole.through) / 3
    #expect(found.count == 1, comment, sourceLocation: location)
    #expect(hole.before.sequence == UInt64(lost.lowerBound * 3), comment, sourceLocation: location)
    #expect(
      hole.before.hash == (lost.lowerBound == 0 ? start.hash : batches[lost.lowerBound - 1].hash), comment,
      sourceLocation: location)
    #expect((lost.upperBound + 1...lost.upperBound + 2).contains(last), comment, sourceLocation: location)
    #expect(hole.isFilled(by: Array(batches[lost.lowerBound..<last]), sha), comment, sourceLocation: location)
    #expect(!hole.isFilled(by: [], sha), comment, sourceLocation: location)
    let others = [batches[(last + 3) % batches.count]]
    #expect(!hole.isFilled(by: others, sha), comment, sourceLocation: location)
  }

  private enum Loss: CaseIterable {
    case bytes, hash, signature, lastSequence, firstStamp, row, mixed
  }

  private func damage(_ rows: inout [LogRow], _ loss: Loss, _ places: ClosedRange<Int>) {
    for index in places.reversed() {
      switch loss {
      case .bytes: rows[index].bytes[rows[index].bytes.count / 2] ^= 4
      case .hash: rows[index].hash?.word1 ^= 1
      case .signature: rows[index].signature = Signature(bytes: [UInt8](repeating: 9, count: 64))
      case .lastSequence: rows[index].lastSequence ^= 1 << 40
      case .firstStamp: rows[index].firstStamp = Stamp(rows[index].firstStamp.value ^ 64)
      case .row: rows.remove(at: index)
      case .mixed: damage(&rows, ([.bytes, .row, .hash] as [Loss])[index % 3], index...index)
      }
    }
  }

  private func isSigned(_ batches: [Batch]) -> (LogRow) -> Bool {
    { row in
      batches.contains {
        $0.hash == row.hash && $0.lastSequence == row.lastSequence && $0.signature == row.signature
      }
    }
  }

  /// Sectors and pages fail, not single batches: a run of any length, anywhere, is one hole that its batches fill.
  @Test(arguments: [1, 700, 1_000_000]) func findsRunsOfEveryLength(_ bytesMax: Int) throws {
    let batches = batches(10)
    let rows = batches.map { LogRow($0) }
    let end = Head(sequence: 30, hash: batches[9].hash)
    #expect(holes(rows, end: end, bytesMax: bytesMax, isSigned: isSigned(batches)).isEmpty)
    for loss in Loss.allCases {
      for first in 0..<10 {
        for last in first..<10 {
          var damaged = rows
          damage(&damaged, loss, first...last)
          if damaged.isEmpty { continue }
          let found = holes(damaged, end: end, bytesMax: bytesMax, checksAll: true, isSigned: isSigned(batches))
          try expectFilled(found, batches, lost: first...last, "\(loss), \(first) to \(last)")
        }
      }
    }
  }

  /// One pass looks at some signatures only, and as many passes as it takes at all.
  @Test func someSignaturesAreCheckedInEachPass() {
    let batches = batches(10)
    var rows = batches.map { LogRow($0) }
    damage(&rows, .signature, 4...4)
    var scrubber = LogScrubber()
    var found: [LogHole] = []
    while scrubber.passes < 8 {
      found += scrubber.step(
        Rows(rows: rows), start: { _ in start }, end: { _ in Head(sequence: 30, hash: batches[9].hash) },
        isSigned: { isSigned(batches)($1) }, bytesMax: 1_000_000, sha)
    }
    #expect(found.count == 1 && found.first?.before.sequence == 12)
  }

  /// A large hole is filled from its beginning on.
  @Test func theBeginningOfAHoleIsAHole() {
    let batches = batches(4)
    let hole = LogHole(origin: OriginIndex(2), before: start, through: 12, next: nil, end: batches[3].hash)
    let first = Array(batches[..<2])
    #expect(!hole.isFilled(by: first, sha) && hole.beginning(filledBy: first).isFilled(by: first, sha))
    #expect(!hole.beginning(filledBy: first).isFilled(by: Array(batches[..<3]), sha))
  }

  /// What was never there is no hole that other batches fill.
  @Test func onlyWhatWasThereFillsTheEnd() throws {
    let batches = batches(10)
    let end = Head(sequence: 30, hash: batches[9].hash)
    var other = batches[9]
    other = Batch(
      origin: other.origin, firstSequence: other.firstSequence, entries: other.entries, bytes: other.bytes + [0],
      hash: HashChain.link(previous: batches[8].hash, bytes: other.bytes + [0], sha), view: 0,
      signature: other.signature)
    let last = try #require(holes(batches.dropLast().map { LogRow($0) }, end: end, bytesMax: 100).first)
    #expect(last.next == nil && !last.isFilled(by: [other], sha) && last.isFilled(by: [batches[9]], sha))
  }

  /// A forger who alters a batch can relink the later batches, but cannot sign them.
  @Test(arguments: [1, 1_000_000]) func findsRelinkedBatches(_ bytesMax: Int) throws {
    let batches = batches(10)
    let end = Head(sequence: 30, hash: batches[9].hash)
    let genuine = batches.map(\.hash)
    for position in 0..<10 {
      for relinked in [1, 3, 10] {
        var rows = batches.map { LogRow($0) }
        rows[position].bytes[rows[position].bytes.count - 1] ^= 1
        let last = min(10, position + relinked) - 1
        for index in position...last {
          rows[index].hash = HashChain.link(
            previous: index == 0 ? start.hash : rows[index - 1].hash ?? .zero, bytes: rows[index].bytes, sha)
        }
        let found = holes(rows, end: end, bytesMax: bytesMax) { row in row.hash.map(genuine.contains) == true }
        try expectFilled(found, batches, lost: position...last, "\(position), \(relinked)")
      }
    }
  }
}
