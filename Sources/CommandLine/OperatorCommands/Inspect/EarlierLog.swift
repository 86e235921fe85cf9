import EventLog
import Inspect
import RialtoClient
import Storage

/// The entries of a log that precede `--from`.
///
/// A printed entry may need an earlier one for its symbol and its decimals. This type reads earlier entries only then,
/// the newest first, so that the cost of `--from` does not grow with the log.
final class EarlierLog {
  /// Reads some batches of one origin, beginning with the batch that holds the range's first entry.
  /// - Returns: nothing if that batch is not available.
  typealias Read = (OriginIndex, ClosedRange<UInt64>) async throws -> [Batch]

  /// The skipped batches of one origin.
  private struct Part {
    let origin: OriginIndex
    /// The part has the entries after `base`, through `last`.
    let base: UInt64
    let last: UInt64
    /// The orders after this sequence number are in `orders`.
    var unread: UInt64
    /// No unread entry has a higher key.
    var bound: OrderKey
  }

  /// As many as `RecentOrders` holds at most.
  private static let namesMax = 2 * RecentOrders.generationNamesMax
  private static let entriesPerRead: UInt64 = 1_024
  private static let askedInstrumentsMax = 65_536

  private let end: OrderKey
  private let chosen: OriginIndex?
  private let read: Read
  private var parts: [Part] = []
  /// The newest order of each name, among those that have been read.
  private var orders: [RecentOrders.Name: (key: OrderKey, instrument: Dot)] = [:]
  private var askedInstruments: Set<Dot> = []

  /// - Parameter chosen: the only origin whose entries count; nil for all.
  private init(before end: OrderKey, chosen: OriginIndex?, read: @escaping Read) {
    self.end = end
    self.chosen = chosen
    self.read = read
  }

  /// A damaged batch counts as missing. `skip` stops before it, so that the reading of the rest reports it.
  convenience init(before end: OrderKey, chosen: OriginIndex?, in file: NodeFile) {
    file.store.setChainStarts(file.chainStarts())
    self.init(before: end, chosen: chosen) { origin, range in
      let stored = try? file.store.soundBatches(
        of: origin, from: range.lowerBound, through: range.upperBound, bytesMax: Limits.batchBytesMax)
      return (try? (stored ?? []).map { try Batch.decode($0, previous: .zero, SHA256()) }) ?? []
    }
  }

  convenience init(before end: OrderKey, chosen: OriginIndex?, at client: RialtoClient) {
    self.init(before: end, chosen: chosen) { origin, range in
      do {
        let stored = try await client.log(of: origin, from: range.lowerBound, through: range.upperBound)
        return try stored.batches.map { try $0.decoded() }
      } catch {
        // The node may have pruned its log meanwhile.
        guard (error as? ClientError)?.refusalCode == .notFound else { throw error }
        return []
      }
    }
  }

  /// Finds the batches of one origin that lie wholly before `--from`, by binary search.
  /// - Returns: the last of them; nil if there is none.
  func skip(_ origin: OriginIndex, after base: UInt64, through head: UInt64) async throws -> Batch? {
    var (low, high) = (base, head)
    var last: Batch?
    // Most logs of an old cluster have ended, and need only this first probe.
    var probe = head
    while low < high {
      let found = try await batch(holding: Dot(origin: origin, sequence: probe))
      if let found, found.lastKey < end {
        (low, last) = (found.lastSequence, found)
      } else {
        high = max(found?.firstSequence ?? probe, 1) - 1
      }
      if low < high { probe = high - (high - low) / 2 }
    }
    if let last, chosen == nil || chosen == origin {
      parts.append(Part(origin: origin, base: base, last: low, unread: low, bound: last.lastKey))
    }
    return last
  }

  /// Remembers an order if it precedes `--from`, and there is room.
  /// - Returns: whether it did.
  @discardableResult
  func add(_ order: Order, at dot: Dot, key: OrderKey) -> Bool {
    guard key < end, orders.count < Self.namesMax else { return false }
    orders[.dot(dot)] = (key, order.instrument)
    guard !order.clientOrderID.isNone else { return true }
    let name = RecentOrders.Name.client(order.account, order.clientOrderID)
    if let known = orders.updateValue((key, order.instrument), forKey: name), known.key > key { orders[name] = known }
    return true
  }

  /// The instrument of the newest earlier order with this name; nil if none is within reach.
  func instrument(of name: RecentOrders.Name) async throws -> Dot? {
    while orders.count < Self.namesMax, let place = newestUnreadPart {
      if let known = orders[name], known.key >= parts[place].bound { break }
      try await readBack(place)
    }
    return orders[name]?.instrument
  }

  /// The skipped entry that should define an instrument; nil if there is none, or if it was returned before.
  func newDefinition(of instrument: Dot) async throws -> Entry? {
    if askedInstruments.count >= Self.askedInstrumentsMax { askedInstruments = [] }
    guard askedInstruments.insert(instrument).inserted,
      let part = parts.first(where: { $0.origin == instrument.origin }),
      instrument.sequence > part.base, instrument.sequence <= part.last
    else { return nil }
    return try await batch(holding: instrument)?.entry(at: instrument.sequence)
  }

  private var newestUnreadPart: Int? {
    parts.indices.filter { parts[$0].unread > parts[$0].base }.max { parts[$0].bound < parts[$1].bound }
  }

  private func batch(holding dot: Dot) async throws -> Batch? {
    guard let batch = try await read(dot.origin, dot.sequence...dot.sequence).first, batch.origin == dot.origin,
      batch.firstSequence <= dot.sequence, dot.sequence <= batch.lastSequence
    else { return nil }
    return batch
  }

  /// Reads the newest unread entries of a part, and passes over those that are not available.
  private func readBack(_ place: Int) async throws {
    let part = parts[place]
    var next = part.unread - min(part.unread - part.base, Self.entriesPerRead) + 1
    parts[place].unread = next - 1
    while next <= part.unread {
      let batches = try await read(part.origin, next...part.unread)
      guard let first = batches.first, let last = batches.last, last.lastSequence >= next else { return }
      parts[place].unread = min(parts[place].unread, max(first.firstSequence, 1) - 1)
      parts[place].bound = min(parts[place].bound, first.firstKey)
      for batch in batches.reversed() { addOrders(of: batch) }
      next = last.lastSequence + 1
    }
  }

  private func addOrders(of batch: Batch) {
    var dot = Dot(origin: batch.origin, sequence: batch.firstSequence)
    for entry in batch.entries {
      if case .command(.order(let order)) = entry.payload {
        add(order, at: dot, key: OrderKey(stamp: entry.stamp, origin: dot.origin))
      }
      dot.sequence += 1
    }
  }
}
