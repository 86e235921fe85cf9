import EventLog
import OrderBook
import Primitives
import Replica
import Storage

/// Replays a node's stored log up to a given sort key. It can continue past the end of that log, with batches from
/// another node.
struct DerivedHistory {
  private let file: NodeFile
  /// The file is trusted up to here. Its later entries may never have become final.
  private let end: Stamp
  /// Batches after those of the file, each origin's in order.
  private var later: [Batch] = []
  private let sha = SHA256()

  /// Collects up to `fillsMax` fills from a replay, starting at fill number `fillsFrom`.
  struct FillCollector: HistoryObserver {
    var fillsFrom: UInt64 = .max
    var fillsMax = 0
    fileprivate(set) var fills: [StoredFill] = []
    fileprivate var fillsSoFar: UInt64 = 0

    mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) {
      guard fillsMax > 0 else { return }
      for case .filled(let fill) in events {
        fillsSoFar += 1
        guard fillsSoFar >= fillsFrom, fills.count < fillsMax else { continue }
        fills.append(StoredFill(fill, number: fillsSoFar, stamp: entry.stamp))
      }
    }
  }

  init(_ file: NodeFile, through end: Stamp) {
    self.file = file
    self.end = end
  }

  // MARK: Beyond the end

  /// The last trusted sequence number of each log, by index in the register.
  func held() throws(StoreError) -> VersionVector {
    var held = VersionVector()
    for origin in file.store.origins() {
      held[origin] = try file.store.run(of: origin, after: .zero, through: end, isDerived: false)?.lastSequence ?? 0
    }
    for (index, base) in file.bases.enumerated() {
      let origin = OriginIndex(UInt32(index))
      held[origin] = max(held[origin], base.head.sequence)
    }
    for batch in later { held[batch.origin] = batch.lastSequence }
    return held
  }

  /// Appends batches from another node.
  /// - Parameter more: each origin's in order, the first after `held`.
  /// - Throws: `Inconclusive` if they do not follow.
  mutating func append(_ more: [SealedBatch]) throws {
    var held = try held()
    for sealed in more {
      let batch = try Batch.decode(sealed, previous: .zero, sha)
      guard batch.firstSequence == held[batch.origin] + 1 else {
        throw Inconclusive(
          "the batch received for origin \(batch.origin) does not follow its entry \(held[batch.origin])")
      }
      held[batch.origin] = batch.lastSequence
      later.append(batch)
    }
  }

  /// Whether a known entry beyond the end of the file has a timestamp in (after, through].
  func hasLater(after: Stamp, through: Stamp) -> Bool {
    later.contains { $0.firstStamp <= through && $0.lastStamp > after }
  }

  // MARK: Deriving

  /// Derives everything through a key, then calls `body`.
  /// - Returns: nil if the log is not kept from so early on, nor a snapshot.
  /// - Complexity: O(entries), from the oldest snapshot on if the log does not begin at its start.
  func replay<Result>(
    through key: OrderKey, _ collector: FillCollector = FillCollector(),
    _ body: (inout HistoryReplay, _ fills: [StoredFill]) throws -> Result
  ) throws -> Result? {
    let start = try file.start()
    if let start, key.stamp < start.info.lastStamp { return nil }
    var replay = try file.replay(from: start, finalThrough: key.stamp, until: key)
    var collector = collector
    collector.fillsSoFar = replay.fills
    guard collector.fillsMax == 0 || collector.fillsFrom > collector.fillsSoFar else { return nil }
    var rest = later.sorted { $0.firstKey < $1.firstKey }[...]
    let damages = try file.readLog(from: replay.bases) { batch in
      // Beyond the end of the file, the other node's batches count.
      if key.stamp > end, batch.lastStamp > end { return batch.firstStamp <= end }
      while let first = rest.first, first.firstKey < batch.firstKey { try replay.add(rest.removeFirst(), &collector) }
      try replay.add(batch, &collector)
      return !replay.isDone
    }
    if let damage = damages.first { throw Inconclusive("the log is damaged: \(damage)") }
    for batch in rest { try replay.add(batch, &collector) }
    try replay.finish(&collector)
    return try body(&replay, collector.fills)
  }
}
