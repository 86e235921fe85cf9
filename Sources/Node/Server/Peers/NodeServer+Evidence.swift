import Gossip
import NIOCore
import Primitives
import Transport
import Wire

/// Routes the evidence of lost entries, lost disks and expelled nodes.
extension NodeServer {
  func sendEvidence(to peer: PeerIndex) {
    extents.send(to: peer)
    payouts.sendIncidents(to: peer)
  }

  func receiveEvidence(_ frame: Frame, from peer: PeerIndex, over link: Connection) throws(CodecError) {
    switch frame.type {
    case PartedPeers.frameType: try extents.receive(frame, from: peer, over: link)
    case KnownIncidents.frameType: try payouts.receiveIncident(frame, from: peer)
    case AccessControl.expelledFrameType:
      members.expelOrLog(try access.credibleKeys(in: frame, from: link, replica.viewValue))
    case LostDisks.frameType: if let key = link.established?.publicKey { try lostDisks.receive(frame.body, from: key) }
    default: throw .invalid(field: "frame type")
    }
  }

  func reviewPeers(at now: NIODeadline) {
    members.replaceAbsentNamesake()
    members.rememberAddresses()
    extents.resend(at: now)
    payouts.tendIncidents()
    payouts.repeatIncidents()
    lostDisks.watch(setBack: extents.setBack, at: now)
  }
}
