import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

/// The fast paths for short numbers and for texts agree with the plain ones.
@Suite(.takesTurns) struct ShortFieldTests {
  @Test func shortVarintsAreReadAsAnyOthers() {
    func read(_ bytes: [UInt8], isShort: Bool) -> [UInt64]? {
      bytes.withUnsafeBytes { bytes in
        var reader = ByteReader(bytes)
        let value = try? isShort ? reader.readShortVarint("number") : reader.readVarint("number")
        return value.map { [$0, UInt64(reader.offset)] }
      }
    }
    for first in 0...UInt8.max {
      for rest in [[], [0], [1], [0x7F], [0x80], [0x80, 1], [0xFF, 0]] as [[UInt8]] {
        #expect(read([first] + rest, isShort: true) == read([first] + rest, isShort: false))
      }
    }
    let wrong = (0...0x4001 as ClosedRange<UInt64>).filter { value in
      var writer = ByteWriter()
      writer.write(atMost: 3) { $0.writeVarint(value) }
      return read(writer.bytes, isShort: false) != [value, UInt64(writer.count)]
    }
    #expect(wrong.isEmpty)
  }

  @Test(arguments: 1...36) func textsOfEveryLengthComeBack(length: Int) throws {
    for source in ["ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", "184467440737095516151234567890123456"] {
      let text = String(source.prefix(length))
      let id = try #require(ClientOrderID(text))
      #expect(id.description == text && id.integer == UInt64(text))
      #expect(Symbol(text)?.description == (length <= 16 ? text : nil))
      var builder = BatchBuilder(origin: OriginIndex(0), firstSequence: 1)
      builder.append(EngineCommand.cancel(Cancel(account: AccountID(1), target: .client(id))), stamp: Stamp(1))
      let read = try builder.canonicalBytes().withReader { (reader) throws(CodecError) in try reader.readBatch().1 }
      #expect(read == builder.entries)
    }
  }
}
