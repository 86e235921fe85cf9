import EventLog
import OrderBook
import Primitives

/// Closes and stores checkpoints, and compares them with the attestations of the members.
///
/// The caller passes it every final entry in sort-key order, and the state of the book at each checkpoint boundary.
package struct CheckpointKeeper: ~Copyable {
  /// What is known of one member's attestations.
  struct Member: Hashable, Sendable {
    /// The newest checkpoint of which it said the same as was derived here. Equal hashes mean equal histories, so it
    /// speaks for all before.
    var equalThrough: UInt64 = 0
    /// An attestation of a checkpoint that is not closed here yet; only the newest is kept.
    var early: CheckpointAttestation?
  }

  /// An attestation that disagrees with the checkpoint that this node computed.
  package struct Difference: Equatable, Sendable {
    var number: UInt64
    var origin: OriginIndex
    /// The checkpoint hash, or the book hash if only the books differ. Zero if there is no such checkpoint here.
    var mine: Hash256
    var theirs: Hash256
    var notice: Notice { .attestationDiffers(number: number, origin: origin, mine: mine, theirs: theirs) }
  }

  var list = CheckpointList()
  private(set) var interval = CheckpointInterval()
  /// The newest one that members attest: it holds more than fills and attestations. 0 if there is none.
  var newestAttested: UInt64 = 0
  /// Everything up to here is in a checkpoint, or in no second of its own.
  var closedThrough = Stamp.zero
  /// Attestations that were wrong.
  private(set) var differences: UInt64 = 0
  var fills: UInt64 = 0
  /// By place in the register.
  var members: [Member] = []
  /// Previous of the first checkpoint.
  private let start: Hash256

  /// - Parameter cluster: cluster id.
  init(cluster: Hash256) { start = cluster }

  /// Continues from a snapshot.
  mutating func restore(_ state: borrowing SnapshotContents) {
    list = state.checkpoints
    newestAttested = state.newestAttested
    closedThrough = state.info.lastStamp
    fills = state.finalFills
    members = state.members
  }

  /// Adds the next final entry.
  /// - Precondition: not below what is closed.
  /// - Complexity: O(bytes).
  mutating func addEntry(_ dot: Dot, _ entry: Entry) {
    precondition(entry.stamp > closedThrough, "an entry came after its second was closed")
    interval.addEntry(dot, entry)
  }

  /// As above, for an entry that is packed whole.
  mutating func addEntry(_ entry: UnsafePointer<PackedEntry>) {
    precondition(entry.pointee.entryStamp > closedThrough, "an entry came after its second was closed")
    interval.addEntry(entry)
  }

  /// Adds the events of the entry that was added last.
  mutating func addEvents(_ events: EngineEvents, budgetsSince: Stamp?) {
    interval.addEvents(events, budgetsSince: budgetsSince)
  }

  /// Adds the next fill of the entry that was added last.
  mutating func addFill(_ fill: FillAttestation) { interval.addFill(fill) }

  /// Closes the open interval: everything in it is final, and nothing later was added.
  /// - Parameter bookHash: of the book at the boundary.
  /// - Returns: the checkpoint, whether members attest it, and attestations that came before it and are wrong.
  mutating func close(
    bookHash: Hash256, _ sha: SHA256
  ) -> (checkpoint: Checkpoint, isAttested: Bool, differences: [Difference]) {
    let isAttested = interval.holdsCommands
    if isAttested { newestAttested = interval.number ?? 0 }
    let checkpoint = interval.close(previous: list.newest?.hash ?? start, bookHash: bookHash, fillsBefore: fills, sha)
    fills = checkpoint.fills
    list.append(checkpoint)
    closedThrough = Checkpoint.lastStamp(checkpoint.number)
    var found: [Difference] = []
    for index in members.indices {
      guard let early = members[index].early, early.number <= checkpoint.number else { continue }
      members[index].early = nil
      if let difference = compare(early, by: OriginIndex(UInt32(index))) { found.append(difference) }
    }
    return (checkpoint, isAttested, found)
  }

  // MARK: Attestations

  /// Compares a member's attestation with the checkpoint derived here. A checkpoint that was already dropped cannot be
  /// compared; one that is still open here is compared when it closes.
  /// - Returns: the difference; nil if there is none, or none yet.
  /// - Complexity: O(log kept).
  mutating func compare(_ attestation: CheckpointAttestation, by origin: OriginIndex) -> Difference? {
    if origin.int >= members.count {
      members.append(contentsOf: repeatElement(Member(), count: origin.int + 1 - members.count))
    }
    var mine = Hash256.zero
    var theirs = attestation.checkpointHash
    switch list.find(attestation.number) {
    case .kept(let checkpoint):
      if checkpoint.attestation == attestation {
        members[origin.int].equalThrough = max(members[origin.int].equalThrough, attestation.number)
        return nil
      }
      mine = checkpoint.hash
      if mine == theirs { (mine, theirs) = (checkpoint.bookHash, attestation.bookHash) }
    case .notYet:
      members[origin.int].early = attestation
      return nil
    case .dropped: return nil
    case .never: break
    }
    differences += 1
    return Difference(number: attestation.number, origin: origin, mine: mine, theirs: theirs)
  }

  /// The newest checkpoint that a member is known to agree with; with it, it agrees with all before. 0 if none.
  func attested(by origin: OriginIndex) -> UInt64 { origin.int < members.count ? members[origin.int].equalThrough : 0 }
}

extension FillAttestation {
  /// Takes the published fields of a fill.
  package init(_ fill: Fill) {
    self.init(maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots)
  }
}
