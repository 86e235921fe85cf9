import Primitives
import TestSupport
import Testing

@Suite(.takesTurns) struct ByteRecordTests {
  private struct Sample: Equatable {
    var count = 2
    var stamp: Stamp? = Stamp(300)
    var extra: UInt64? = 7
    var name = "ab"
    var prices: [Int64] = [-1, 1]
  }

  private struct Message: Equatable, ByteRecord, ByteMessage {
    var sample = Sample()

    init(_ sample: Sample) { self.sample = sample }

    init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      sample.count = try field.varint(\.sample.count, "count", in: 1...3)
      sample.stamp = try field(\.sample.stamp)
      let flags = try field.flags("flags", known: 1) { $0.sample.extra == nil ? 0 : 1 }
      sample.extra = try field.optional(\.sample.extra, if: flags == 1)
      sample.name = try field.text(\.sample.name, "name", max: 2)
      sample.prices = try field.list(\.sample.prices, "prices", max: 2)
      try field.require(!sample.prices.contains(0), "zero price")
    }
  }

  @Test(arguments: [(true, "0201ac020107026162020102"), (false, "020000026162020102")])
  func oneListOfFieldsWritesAndReads(hasOptionals: Bool, hex: String) throws {
    let message = Message(hasOptionals ? Sample() : Sample(stamp: nil, extra: nil))
    #expect(message.bytes.hex == hex)
    #expect(try Message(bytes: message.bytes) == message)
    #expect(throws: CodecError.trailing(count: 1)) { try Message(bytes: message.bytes + [0]) }
  }

  @Test func limitsApplyOnlyToReading() {
    let samples: [(Sample, StaticName)] = [
      (Sample(count: 0), "count"), (Sample(count: 4), "count"), (Sample(name: "abc"), "name"),
      (Sample(prices: [1, 2, 3]), "prices"), (Sample(prices: [0]), "zero price"),
    ]
    for (sample, field) in samples {
      let bytes = Message(sample).bytes
      #expect(throws: CodecError.invalid(field: field)) { try Message(bytes: bytes) }
    }
  }
}
