import Primitives

/// The features that one side of a client connection supports. Each side announces them once, right after the
/// handshake.
///
/// The frame's body is the feature bits as a varint. A side ignores bits that it does not know.
package struct Features: OptionSet, Hashable, Sendable, ByteMessage {
  package static let frameType: UInt8 = 0x05

  /// The client moves to another node by itself. So a node that is not ready refuses its orders at once.
  package static let reroutes = Features(rawValue: 1 << 2)
  /// The sender supports protocol version 7. Each side requires it of the other.
  package static let version7 = Features(rawValue: 1 << 17)
  /// The sender can read what protocol version 8 adds: its adoption, its file mark, and request ids.
  package static let version8 = Features(rawValue: 1 << 19)

  /// The features of every client. Release 0.7.0 also requires bit 16.
  package static let client: Features = [.version7, .version8, Features(rawValue: 1 << 16)]
  /// The features of every node. A client of 0.7.0 sends blocks of commands only to a node with bit 18.
  static let node: Features = [.client, Features(rawValue: 1 << 18)]

  package let rawValue: UInt64

  package init(rawValue: UInt64) { self.rawValue = rawValue }
  package init(from reader: inout ByteReader) throws(CodecError) { rawValue = try reader.readVarint("features") }
  package func write(to writer: inout ByteWriter) { writer.writeVarint(rawValue) }
}
