import Primitives

/// The features that one side of a client connection supports. Each side announces them once, right after the
/// handshake.
///
/// The frame's body is the feature bits as a varint. A side ignores bits that it does not know.
package struct Features: OptionSet, Hashable, Sendable, ByteMessage {
  package static let frameType: UInt8 = 0x05

  /// The client moves to another node by itself. So a node that is not ready refuses its orders at once.
  package static let reroutes = Features(rawValue: 1 << 2)
  /// The sender supports the entries and reasons of protocol version 6. Each side requires it of the other.
  package static let version6 = Features(rawValue: 1 << 16)
  /// The sender supports the entry of protocol version 7.
  package static let version7 = Features(rawValue: 1 << 17)
  /// The node accepts blocks of commands.
  package static let blocks = Features(rawValue: 1 << 18)

  // Release 0.6.0 tests the other bits below 16 one by one; docs/internals/wire.md lists them.

  /// Every client of this program names these.
  package static let client: Features = [Features(rawValue: 0b0110_0100_0000_0011), .version6, .version7]
  /// Every node of this program names these.
  static let node: Features = [Features(rawValue: 0b1111_1111_1111_1011), .version6, .version7, .blocks]

  package let rawValue: UInt64

  package init(rawValue: UInt64) { self.rawValue = rawValue }
  package init(from reader: inout ByteReader) throws(CodecError) { rawValue = try reader.readVarint("features") }
  package func write(to writer: inout ByteWriter) { writer.writeVarint(rawValue) }
}
