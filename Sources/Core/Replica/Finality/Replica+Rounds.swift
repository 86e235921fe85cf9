import Primitives

/// The writers' progress on the batches that are not final yet. The host uses it to time its next batch and commit.
package struct RoundState: Equatable, Sendable {
  /// The timestamp of this node's newest entry.
  package var newest = Stamp.zero
  /// Everything up to here is final.
  package var final = Stamp.zero
  /// And in the book.
  package var applied = Stamp.zero
  /// The number of writers; nil in a small cluster, or if this node is not one of them.
  package var gossipingWriters: Int?
  /// Some entry is on this disk, and not final.
  package var awaitsFinality = false
  /// A batch of another writer waits for this disk.
  package var hasOthersBatch = false
  /// An own batch waits for this disk, and some writer has answered it neither with a batch nor with a promise.
  package var awaitsWriters = false

  init() {}
}

extension Replica {
  /// - Complexity: O(writers²) in a small cluster, else O(writers).
  package var round: RoundState {
    var round = RoundState()
    guard let me else { return round }
    (round.newest, round.final, round.applied) = (orderedLog[me].heldStamp, gossip.frontier.final, viewStamp)
    round.awaitsFinality = round.final < round.newest
    guard gossip.hasFewMembers, gossip.authorReachesAll else {
      if isWriter { round.gossipingWriters = view.writers.count }
      return round
    }
    let hasOwnBatch = orderedLog[me].durable < orderedLog[me].held.sequence
    for writer in view.writers where writer != me {
      let durable = orderedLog[writer].durable
      if orderedLog[writer].final < durable { round.awaitsFinality = true }
      if durable < orderedLog[writer].held.sequence {
        round.hasOthersBatch = true
      } else if hasOwnBatch, gossip.frontier.promise(of: writer) < round.newest {
        round.awaitsWriters = true
      }
    }
    return round
  }
}
