import Membership

extension PeerMessage {
  /// The category of a frame between members. Metrics and benchmarks count frames by category.
  package enum Kind: Int, CaseIterable, Sendable {
    case batch, heartbeat, tally, word, announce
    /// The messages that change the gossip mesh or its broadcast trees: `prune`, `graft` and `release`.
    case prune
    /// Requests for batches, and the `served` messages that end their responses. Also the `version` message that opens
    /// a connection, because it has the same frame type as `served`.
    case request
    /// Anti-entropy messages: digests, version vectors and lists of logs.
    case digest
    case detector, view, snapshot, other

    package init(frameType: UInt8) {
      switch frameType {
      case FrameType.batch: self = .batch
      case FrameType.heartbeat: self = .heartbeat
      case FrameType.tally: self = .tally
      case FrameType.word: self = .word
      case FrameType.announce: self = .announce
      case FrameType.prune, FrameType.graft, FrameType.release: self = .prune
      case FrameType.request, FrameType.served: self = .request
      case FrameType.digest, FrameType.vector, FrameType.logs: self = .digest
      case _ where DetectorMessage.FrameType(rawValue: frameType) != nil: self = .detector
      case _ where ViewMessage.FrameType(rawValue: frameType) != nil: self = .view
      case _ where SnapshotMessage.FrameType(rawValue: frameType) != nil: self = .snapshot
      default: self = .other
      }
    }

    /// The name of the case. Metrics use it as a label, so cases must not be renamed.
    package var name: String { "\(self)" }
  }

  package var kind: Kind { Kind(frameType: frameType) }
}
