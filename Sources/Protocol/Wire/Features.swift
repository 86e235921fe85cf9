import Primitives

/// The features that one side of a client connection supports. Each side announces them once, right after the
/// handshake.
///
/// The frame's body is the feature bits as a varint. A side ignores bits that it does not know.
package struct Features: OptionSet, Hashable, Sendable, ByteMessage {
  package static let frameType: UInt8 = 0x05

  /// It sends and reads this frame, and keeps the connection at a request or a message that it does not know.
  package static let namesFeatures = Features(rawValue: 1 << 0)
  /// It knows the commands, reasons and fields of money.
  package static let money = Features(rawValue: 1 << 1)
  /// The client moves to another node by itself. So a node that is not ready refuses its orders at once.
  package static let reroutes = Features(rawValue: 1 << 2)
  /// The node can report a connection's final rejections without its other updates.
  package static let rejections = Features(rawValue: 1 << 3)
  /// The node serves the history and the final updates of an account, and the tape.
  package static let accounts = Features(rawValue: 1 << 4)
  package static let briefStatus = Features(rawValue: 1 << 5)
  /// The node lists an account's orders from a timestamp on.
  package static let ordersByTime = Features(rawValue: 1 << 6)
  package static let candles = Features(rawValue: 1 << 7)
  /// The node knows requests about the cluster's account keys.
  package static let sharedKeys = Features(rawValue: 1 << 8)
  /// The node serves many accounts on one connection, and resumes their streams.
  package static let lanes = Features(rawValue: 1 << 9)
  /// The sender supports the entries, reasons and exact fee rates of protocol version 4.
  package static let shares = Features(rawValue: 1 << 10)
  /// The node judges whether its state is current, and answers "not found" for a transfer only if a majority confirms
  /// that.
  package static let freshness = Features(rawValue: 1 << 11)
  package static let progress = Features(rawValue: 1 << 12)
  /// It knows take-profits, trailing stops, order lists and amends with a new client order id.
  package static let lists = Features(rawValue: 1 << 13)
  /// The sender supports the entry, the reasons and the queued orders of protocol version 5.
  package static let budgets = Features(rawValue: 1 << 14)
  /// The node previews what its book would do with an order.
  package static let previews = Features(rawValue: 1 << 15)
  /// The sender supports the entries and reasons of protocol version 6.
  package static let version6 = Features(rawValue: 1 << 16)
  /// The sender supports the entry of protocol version 7.
  package static let version7 = Features(rawValue: 1 << 17)

  /// Every client of this program names these.
  package static let client: Features = [.namesFeatures, .money, .shares, .lists, .budgets, .version6, .version7]
  /// Every node of this program names these.
  static let node: Features = [
    .namesFeatures, .money, .rejections, .accounts, .briefStatus, .ordersByTime, .candles, .sharedKeys, .lanes, .shares,
    .freshness, .progress, .lists, .budgets, .previews, .version6, .version7,
  ]

  package let rawValue: UInt64

  package init(rawValue: UInt64) { self.rawValue = rawValue }
  package init(from reader: inout ByteReader) throws(CodecError) { rawValue = try reader.readVarint("features") }
  package func write(to writer: inout ByteWriter) { writer.writeVarint(rawValue) }
}
