import Primitives
import TestSupport
import Testing

@testable import Flow

/// A recording's price path, compared with sums over the recording's rows.
@Suite(.takesTurns) struct RecordingPathTests {
  private static let unit: Int64 = 100_000_000

  private func summary(_ piece: PathPiece?) -> [Int64] {
    piece.map { [$0.open, $0.high, $0.low, $0.close, Int64($0.volume)].map { $0 / Self.unit } } ?? []
  }

  @Test func thePathVisitsTheExtremesAndRests() throws {
    let recording = try readRecording("0,20,40,10,30,8\n8,50,70,20,30,8\n24,60,60,60,60,8".utf8)
    let prices = stride(from: -1_000, through: 25_000, by: 1_000).map { recording.price(at: $0) / Self.unit }
    #expect(
      prices == [20, 20, 15, 10, 25, 40, 35, 30, 30, 50, 60, 70, 45, 20, 25] + repeatElement(30, count: 10) + [60, 60])
    #expect(summary(recording.piece(1_000..<3_000, lot: 1)) == [15, 25, 10, 25, 2])
    let corners = recording.corners(1_000..<25_000).map { "\($0.isJump ? "^" : "")\($0.price / Self.unit)" }
    #expect(corners.joined(separator: " ") == "^15 10 40 30 ^50 70 20 30 ^60 60")
    #expect(recording.piece(16_000..<24_000, lot: 1) == nil)
    #expect(summary(recording.piece(16_000..<32_000, lot: 1)) == [60, 60, 60, 60, 8], "a rest is no open")
  }

  /// Trades in any order, with many in some seconds and none in others.
  @Test(arguments: (1...6 as ClosedRange<UInt64>).inDebugOnly(1))
  func everySpanSumsUpItsTrades(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var time: Int64 = 1_700_000_000_000
    var trades: [(time: Int64, price: Int64, volume: Int64)] = (0..<5_000).map { place in
      if place < 1_000 || place > 3_000 { time += Int64(random.below(4) * random.below(1_200)) }
      return (time + Int64(random.below(2)), 1 + Int64(random.below(10_000)), Int64(random.below(100)))
    }
    if seed % 3 == 1 { trades.reverse() }
    if seed % 3 == 2 { trades.shuffle(using: &random) }
    let recording = try readRecording(("time,price,qty\n" + trades.map { "\($0),\($1),\($2)\n" }.joined()).utf8)
    trades.sort { $0.time < $1.time }
    for _ in 0..<150 {
      let first = recording.span.lowerBound + (Int64(random.below(3_000)) - 5) * 1_000
      let span = first..<first + (1 + Int64(random.below(1 << random.below(13)))) * 1_000
      let own = trades.filter { span.contains($0.time) }
      let prices = own.map(\.price)
      let expected =
        own.isEmpty ? [] : [prices[0], prices.max()!, prices.min()!, prices.last!, own.reduce(0) { $0 + $1.volume }]
      #expect(summary(recording.piece(span, lot: 1)) == expected, "\(span)")
    }
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>)
  func thePartsOfACandleAddUpToIt(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let (open, close) = (10 + random.below(80), 10 + random.below(80))
    let recording = try readRecording("0,\(open),99.99,0.01,\(close),\(random.below(1_000)).123\n60,1,1,1,1,1".utf8)
    let cuts = Set([0, 60_000] + (0..<30).map { _ in Int64(random.below(60_000)) }).sorted()
    let parts = zip(cuts, cuts.dropFirst()).compactMap { recording.piece($0..<$1, lot: 100_000) }
    let (sum, whole) = (parts.dropFirst().reduce(parts[0]) { $0.followed(by: $1) }, recording.piece(0..<60_000, lot: 1))
    #expect([sum.open, sum.high, sum.low, sum.close] == [whole?.open, whole?.high, whole?.low, whole?.close])
    #expect(sum.volume == whole?.volume)
    #expect(parts.allSatisfy { $0.volume % 100_000 == 0 && $0.close % recording.tick == 0 })
  }

  @Test func joinedFilesKeepTheLastOfEqualCandles() throws {
    let files = ["120,3,3,3,3,1\n180,4,4,4,4,1", "0,1,1,1,1,1\n60,2,2,2,2,1\n120,5,5,5,5,1"]
    let joined = Recording(joining: try files.map { try readRecording($0.utf8) })
    #expect(joined.candleCount == 4 && summary(joined.piece(joined.span, lot: 1)) == [1, 5, 1, 4, 4])
  }
}
