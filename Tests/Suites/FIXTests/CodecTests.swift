import Glibc
import Primitives
import TestSupport
import Testing

@testable import FIX

@Suite(.takesTurns) struct CodecTests {
  private func decode(_ pieces: [[UInt8]]) -> [FIXMessage] {
    var (decoder, messages) = (FIXDecoder(), [FIXMessage]())
    for piece in pieces {
      decoder.append(piece)
      while let item = decoder.next() { if case .message(let message) = item { messages.append(message) } }
    }
    return messages
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>)
  func fieldsSurviveAnyCutsAndNoiseBetweenMessages(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    func noise(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8(random.below(256)) } }
    var (stream, sent): ([UInt8], [[[UInt8]]]) = ([], [])
    for _ in 0..<30 {
      let data = noise(random.pick(0...20)) + Initiator.bytes("|10=000|8=FIX.4.4|9=")
      var fields = [Array("35=D".utf8), Array("95=\(data.count)".utf8), Array("96=".utf8) + data]
      for _ in 0..<random.below(12) {
        fields.append(Array("\(random.pick(700...99_999))=".utf8) + noise(random.pick(0...30)).filter { $0 != 1 })
      }
      sent.append(fields)
      stream += noise(random.pick(0...9)) + "8=FIX".utf8.prefix(random.pick(0...4))
      stream += Initiator.frame(fields.flatMap { $0 + [1] })
    }
    let cuts = [0] + stream.indices.filter { _ in random.chance(1, of: seed * seed) } + [stream.count]
    let messages = decode(zip(cuts, cuts.dropFirst()).map { Array(stream[$0..<$1]) })
    #expect(messages.map { message in message.fields.map { Array("\($0.tag)=".utf8) + message[$0] } } == sent)
  }

  @Test func timesAgreeWithTheSystem() {
    var random = SeededGenerator(seed: 1)
    for milliseconds in [0, FIXTime.millisecondsMax] + (0..<2_000).map({ _ in random.below(FIXTime.millisecondsMax) }) {
      var (seconds, parts, text) = (Int(milliseconds / 1_000), tm(), [CChar](repeating: 0, count: 32))
      gmtime_r(&seconds, &parts)
      let count = strftime(&text, 32, "%Y%m%d-%H:%M:%S.", &parts)
      let spelled = text.prefix(count).map { UInt8($0) } + String(1_000 + milliseconds % 1_000).utf8.dropFirst()
      let body = FIXBody(.heartbeat) { $0.add(.sendingTime, FIXTime(milliseconds: milliseconds)) }
      #expect(body.bytes.dropFirst(3).dropLast() == spelled[...])
      #expect(FIXTime(spelled[...])?.milliseconds == milliseconds)
      #expect(FIXTime(spelled[...] + "999999".utf8)?.milliseconds == milliseconds)
    }
  }

  @Test(arguments: ["20260229-00:00:00", "20261301-00:00:00", "20261229-24:00:00", "20261229-12:00:00.", "20261229"])
  func anImpossibleTimeIsRefused(text: String) { #expect(FIXTime(Array(text.utf8)[...]) == nil) }

  @Test func textCannotAddAFieldOrBeEmpty() {
    let body = FIXBody(.executionReport) {
      $0.add(.clOrdID, "\u{1}39=2\u{1}é")
      $0.add(.text, "")
    }
    #expect(body.bytes == Initiator.bytes(#"11=\x0139=2\x01é|"#))
  }

  @Test func aMessageDoesNotPrintItsValues() throws {
    let message = try #require(decode([Initiator.frame(Initiator.bytes("35=A|554=secret|"))]).first)
    var dumped = ""
    dump(message, to: &dumped)
    #expect(dumped == "- a FIX message of 16 bytes\n")
  }
}
