import Gossip

/// Counts the frames that nodes have sent to each other in an interval of virtual time.
package struct SentFrames: Sendable {
  /// A frame begins with its length and its type.
  package static let headerBytes = 5

  package struct Count: Sendable {
    package private(set) var frames = 0
    package private(set) var bytes = 0

    fileprivate mutating func add(bodyBytes: Int) {
      frames += 1
      bytes += SentFrames.headerBytes + bodyBytes
    }
  }

  package private(set) var total = Count()
  package private(set) var bySender: [Count]
  private(set) var batchesBySender: [Int]
  private var byKind = PeerMessage.Kind.allCases.map { _ in Count() }

  package init(nodes: Int) {
    bySender = Array(repeating: Count(), count: nodes)
    batchesBySender = Array(repeating: 0, count: nodes)
  }

  package subscript(kind: PeerMessage.Kind) -> Count { byKind[kind.rawValue] }

  package mutating func add(type: UInt8, bodyBytes: Int, from node: Int) {
    total.add(bodyBytes: bodyBytes)
    bySender[node].add(bodyBytes: bodyBytes)
    if type == PeerMessage.FrameType.batch { batchesBySender[node] += 1 }
    byKind[PeerMessage.Kind(frameType: type).rawValue].add(bodyBytes: bodyBytes)
  }
}
