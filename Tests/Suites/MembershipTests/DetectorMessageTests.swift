import EventLog
import Primitives
import TestSupport
import Testing

@testable import Membership

@Suite(.takesTurns) struct DetectorMessageTests {
  static let messages: [DetectorMessage] = [
    DetectorMessage(view: 0, kind: .pingRequest(sequence: 0, subject: OriginIndex(0))),
    DetectorMessage(view: .max, kind: .pingRequest(sequence: .max, subject: OriginIndex(65_535))),
    DetectorMessage(view: 9, kind: .ack(sequence: 3, subject: OriginIndex(4), ageMilliseconds: nil)),
    DetectorMessage(view: 9, kind: .ack(sequence: 3, subject: OriginIndex(4), ageMilliseconds: 60_000)),
  ]

  static func read(_ type: UInt8, _ bytes: [UInt8]) throws -> DetectorMessage {
    try bytes.withUnsafeBytes { try DetectorMessage(frameType: type, body: $0) }
  }

  @Test func whatIsWrittenIsRead() throws {
    for message in Self.messages { #expect(try Self.read(message.frameType, message.body) == message) }
  }

  @Test func theBytesAreFixed() {
    let request = DetectorMessage(view: 300, kind: .pingRequest(sequence: 1, subject: OriginIndex(2)))
    #expect(request.frameType == 0x19 && request.body == [0xac, 0x02, 1, 2, 0])
    let ack = DetectorMessage(view: 1, kind: .ack(sequence: 2, subject: OriginIndex(3), ageMilliseconds: 4))
    #expect(ack.frameType == 0x1a && ack.body == [1, 2, 3, 1, 4, 0])
  }

  @Test func everyTruncationAndEveryLeftoverIsRefused() {
    for message in Self.messages {
      let body = message.body
      for count in 0..<body.count {
        #expect(throws: CodecError.self) { try Self.read(message.frameType, Array(body[..<count])) }
      }
      #expect(throws: CodecError.trailing(count: 1)) { try Self.read(message.frameType, body + [0]) }
    }
  }

  @Test func badValuesAreRefused() {
    let bad: [(type: UInt8, body: [UInt8], error: CodecError)] = [
      (0x19, [1, 2, 3, 1], .invalid(field: "reserved")),
      (0x1a, [1, 2, 3, 2, 0], .invalid(field: "heard")),
      (0x1a, [1, 2, 3, 1, 0xe1, 0xd4, 0x03, 0], .invalid(field: "age")),
      (0x19, [1, 2, 0x80, 0x80, 0x04, 0], .invalid(field: "subject")),
      (0x18, [1, 2, 0], .unknown(field: "frame type", value: 0x18)),
      (0x1c, [1, 1, 2, 2, 0], .unknown(field: "frame type", value: 0x1c)),
      (0x19, [0x80, 0x00, 2, 3, 0], .invalid(field: "view")),
    ]
    for (type, body, error) in bad { #expect(throws: error, "\(body)") { try Self.read(type, body) } }
  }

  @Test func anyBytesGiveAMessageOrAnErrorAndAMessageGivesItsBytes() {
    var generator = SeededGenerator(seed: 11)
    var messages = 0
    for _ in 0..<20_000 {
      let type = UInt8(generator.pick(0x18...0x1b))
      var body = (0..<generator.pick(0...8)).map { _ in UInt8(generator.pick(0...3)) }
      if generator.chance(1, of: 8), !body.isEmpty { body[0] = UInt8(generator.pick(0...255)) }
      if let message = try? Self.read(type, body) {
        messages += 1
        #expect(message.body == body && message.frameType == type)
      }
    }
    #expect(messages > 100)
  }
}
