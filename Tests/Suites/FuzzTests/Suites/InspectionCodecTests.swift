import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Captures
@testable import Inspect

@Suite(.takesTurns) struct InspectionCodecTests {
  @Test func whatIsWrittenIsRead() throws {
    var random = RandomInspections(seed: 7)
    for _ in 0..<2_000 {
      let query = random.query()
      #expect(try ComparisonQuery(bytes: query.bytes) == query)
      let answer = random.answer()
      #expect(try Answer(bytes: answer.bytes) == answer)
    }
  }

  @Test func nothingThatIsCutShortIsRead() {
    var random = RandomInspections(seed: 8)
    for _ in 0..<200 {
      let query = random.query().bytes
      for end in 0..<query.count {
        #expect(throws: CodecError.self) { try ComparisonQuery(bytes: Array(query.prefix(end))) }
      }
      #expect(throws: CodecError.self) { try ComparisonQuery(bytes: query + [0]) }
      let answer = random.answer().bytes
      for end in 0..<answer.count {
        #expect(throws: CodecError.self) { try Answer(bytes: Array(answer.prefix(end))) }
      }
      #expect(throws: CodecError.self) { try Answer(bytes: answer + [0]) }
    }
  }

  /// For ever: other tools ask by them.
  @Test func goldenBytes() {
    #expect(ComparisonQuery.overview.bytes.hex == "01")
    #expect(ComparisonQuery.checkpoints(after: 1, through: 300).bytes.hex == "0201ac02")
    #expect(ComparisonQuery.heads(after: Stamp(5), through: Stamp(6), isDeep: true).bytes.hex == "04050601")
    #expect(ComparisonQuery.places(OriginIndex(2), after: 3, .stored, at: [4, 9]).bytes.hex == "05020300020409")
    #expect(ComparisonQuery.fillHashes(after: 0, at: [1]).bytes.hex == "07000101")
    let queue = QueueName(Dot("0-1")!, .asks)
    #expect(
      ComparisonQuery.book(.at(Stamp(9)), .kept, levels: [LevelName(queue, priceTicks: 100)]).bytes.hex
        == "0901090001" + "00010164")
    #expect(ComparisonQuery.levels(book: 3, queue, at: [0, 5]).bytes.hex == "0a03000101020005")
    #expect(ComparisonQuery.trace(Dot("1-2")!, Stamp(3)).bytes.hex == "0f010203")
    #expect(ComparisonQuery.fork(from: OriginIndex(3)).bytes.hex == "1103")
    #expect(ComparisonQuery.damaged(OriginIndex(2), sequence: 300).bytes.hex == "1202ac02")
    #expect(ComparisonQuery.level(book: 3, LevelName(queue, priceTicks: 100)).bytes.hex == "130300010164")
    #expect(ComparisonQuery.rowStamps(OriginIndex(2), sequence: 300).bytes.hex == "1402ac02")
    #expect(ComparisonQuery.derivedFills(from: 300, count: 2).bytes.hex == "15ac0202")
    #expect(ComparisonQuery.past(Dot("1-2")!).bytes.hex == "160102")
    #expect(ComparisonQuery.book(.derivedSnapshot(7), .kept, levels: []).bytes.hex == "0905070000")
    #expect(
      Answer.level(HashedLevel(priceTicks: 1, orders: 2, sumLots: 3, hash: .zero)).bytes.hex
        == "130102" + "02" + String(repeating: "00", count: 8) + "03" + String(repeating: "00", count: 7 + 32))
    #expect(
      Answer.past(VoidEntry(end: 4, view: 2, batch: nil, again: Dot("7-1")!)).bytes.hex == "160104" + "0102" + "00"
        + "010701")
    #expect(Answer.unavailable("no").bytes.hex == "00026e6f")
    let fill = StoredFill(
      number: 1, instrument: Dot("0-1")!, maker: Dot("1-2")!, taker: Dot("2-3")!, priceTicks: 10, quantityLots: -1,
      takerSide: .sell, stamp: Stamp(7))
    #expect(Answer.fills([fill]).bytes.hex == "0801" + "01" + "0001" + "0102" + "0203" + "14" + "01" + "01" + "07")
    #expect(
      Answer.levels([LevelRange(levels: 1, lowest: 1, highest: 2, hash: .zero)]).bytes.hex
        == "0a01" + "01" + "02" + "04" + String(repeating: "00", count: 32))
  }

  @Test func everyQueryAndAnswerKeepsItsBytesAndLimits() {
    var random = RandomInspections(seed: 9)
    var (queries, answers) = (FormatDigest(), FormatDigest())
    for _ in 0..<150 {
      queries.add(random.query().bytes, decode: ComparisonQuery.init(bytes:))
      answers.add(random.answer().bytes, alteredBytesMax: 300, decode: Answer.init(bytes:))
    }
    #expect(queries.text == "bytes cc228a6b587b, verdicts 42f02385afa7")
    #expect(answers.text == "bytes b60ed0399e77, verdicts 21946c3bed4f")
  }

  /// Numbers rise, counts are bounded, names are whole.
  @Test func whatMakesNoSenseIsRefused() {
    for bytes: [UInt8] in [
      [], [0], [23], [7, 0, 2, 5, 5], [7, 0, 2, 5, 4], [7, 0, 17] + Array(1...17), [4, 1, 2, 2], [9, 6, 0, 0],
      [10, 1, 0, 1, 4, 0],
    ] {
      #expect(throws: CodecError.self) { try ComparisonQuery(bytes: bytes) }
    }
  }
}
