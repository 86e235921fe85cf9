import Gossip
import NIOCore
import RialtoClient

/// The frames with which secure members share their account keys.
enum KeyFrames {
  static let type: UInt8 = 0x3e
  /// Says that a node takes `type`.
  static let offer = PeerMessage.keysOffer
  static let offerBody = offer.body

  static func contain(_ frame: Frame) -> Bool {
    frame.type == type || frame.type == offer.frameType && frame.body.readableBytesView.elementsEqual(offerBody)
  }
}

/// A message about account keys between two members, sent in a frame of the type `KeyFrames.type`.
enum KeyMessage: Hashable, Sendable, ByteMessage {
  /// 1: the sender trusts the receiver, and wants its records.
  case follow
  /// 2: `is current u8 · page`.
  case page(isCurrent: Bool, KeyPage)
  /// 3: the sender has on disk all that a last page has covered.
  case stored(through: UInt64)
  /// 4: the pages so far were of an intact copy.
  case intact

  func write(to writer: inout ByteWriter) {
    switch self {
    case .follow: writer.write(UInt8(1))
    case .page(let isCurrent, let page): writer.writeKind(2, isCurrent, page)
    case .stored(let through): writer.writeKind(3, through)
    case .intact: writer.write(UInt8(4))
    }
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("kind") {
    case 1: self = .follow
    case 2: self = try .page(isCurrent: reader.readField(), reader.readField())
    case 3: self = .stored(through: try reader.readField())
    case 4: self = .intact
    default: throw .invalid(field: "kind")
    }
  }
}
