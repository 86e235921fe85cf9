import Gossip
import NIOCore
import Wire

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
