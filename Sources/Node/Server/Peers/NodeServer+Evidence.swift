import Gossip
import NIOCore
import Primitives
import Transport
import Wire

/// Routes the evidence of lost entries, lost disks and expelled nodes.
extension NodeServer {
  func sendEvidence(to peer: PeerIndex) {
    sendExtent(to: peer)
    sendIncidents(to: peer)
  }

  func receiveEvidence(_ frame: Frame, from peer: PeerIndex, over link: Connection) throws(CodecError) {
    switch frame.type {
    case PartedPeers.frameType: try receiveExtent(frame, from: peer, over: link)
    case KnownIncidents.frameType: try receiveIncident(frame, from: peer)
    case AccessControl.expelledFrameType:
      expelOrLog(try access.credibleKeys(in: frame, from: link, replica.viewValue))
    case LostDisks.frameType: if let key = link.established?.publicKey { try receiveLostDisk(frame.body, from: key) }
    default: throw .invalid(field: "frame type")
    }
  }

  func reviewPeers(at now: NIODeadline) {
    replaceAbsentNamesake()
    rememberAddresses()
    repeatExtent(at: now)
    tendIncidents()
    repeatIncidents()
    watchForLostDisks(at: now)
  }
}
