import Gossip
import NIOCore

/// Decides when the orders that wait become a batch, and when its commit begins.
///
/// A batch costs the cluster as much as a hundred orders in it: a signature, a check and a commit at each node, and
/// their messages. So while orders keep coming, a node gathers them and writes one batch in each interval. Waiting
/// gains nothing if orders are rare, or if clients wait for answers before they send more. Then each order leaves at
/// once.
///
/// Members that gather fall into rounds. The first batch makes the others send theirs, and each node commits all of
/// them at once:
/// ```
/// n1  gather ···· send ········· commit, ack
/// n2  gather ········ send ····· commit, ack
/// n3  gather ········· send ···· commit, ack
/// ```
struct BatchPace {
  /// The least time between two attempts to gather, in intervals.
  static let restIntervals: Int64 = 25
  /// Gathering ends after so many waits in a row that gained nothing, at the latest.
  static let creditMax = 8
  /// A commit waits for the batches of peers for at most this part of an interval.
  static let roundsPerInterval: Int64 = 5

  private let interval: Int64
  /// Waits that gained something, less those that did not. The node gathers while it is positive.
  private var credit = 0
  private var restsUntil = NIODeadline.distantPast
  private var lastBatch = NIODeadline.distantPast
  private var lastArrival = NIODeadline.distantPast
  private var arrivals = 0
  /// By peer, when its newest batch came.
  private var peerBatches: [NIODeadline] = []

  /// - Parameter interval: the longest wait of an order; zero never gathers.
  init(interval: TimeAmount) { self.interval = interval.nanoseconds }

  mutating func noteArrival(at now: NIODeadline) {
    lastArrival = now
    arrivals += 1
  }

  mutating func noteBatch(from peer: PeerIndex, at now: NIODeadline) {
    while peerBatches.count <= peer.int { peerBatches.append(.distantPast) }
    peerBatches[peer.int] = now
  }

  /// The orders that waited have left.
  mutating func noteOwnBatch(at now: NIODeadline) {
    defer { (lastBatch, arrivals) = (now, 0) }
    guard credit > 0 else {
      if arrivals > 1, now >= restsUntil { credit = 1 }
      return
    }
    // Clients that wait for answers send in a burst, and are then silent for the rest of the wait.
    let hasGained = arrivals > 1 && (now - lastArrival).nanoseconds <= interval / 3
    credit = hasGained ? min(credit + 1, Self.creditMax) : credit - 1
    if credit == 0 { restsUntil = now + .nanoseconds(Self.restIntervals * interval) }
  }

  /// When the orders that wait must leave.
  var batchDeadline: NIODeadline {
    let half = lastBatch + .nanoseconds(interval / 2)
    guard credit > 0, peerBatches.allSatisfy({ $0 < half }) else { return .distantPast }
    return lastBatch + .nanoseconds(interval)
  }

  /// When the commit of the newest own batch must begin. It waits for the peers that took part in the round before.
  var commitDeadline: NIODeadline {
    let before = { (time: NIODeadline) in (interval / 2..<2 * interval).contains((lastBatch - time).nanoseconds) }
    guard credit > 0, peerBatches.contains(where: before) else { return .distantPast }
    return lastBatch + .nanoseconds(interval / Self.roundsPerInterval)
  }
}
