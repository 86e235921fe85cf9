import RialtoClient

/// An encoded `AccountUpdate`.
struct EncodedUpdate {
  private static let eventsMax = AccountUpdate.eventsMax
  static let usualEventBytes = 112

  let bytes: [UInt8]
  /// The weight of its entries; nil for open orders.
  let weight: Int?

  /// Entries in as many updates as it takes: none has more than `eventsMax` entries and events in all.
  static func parts(of entries: consuming [EncodedEntry]) -> [EncodedUpdate] {
    var updates: [EncodedUpdate] = []
    addParts(of: &entries, to: &updates)
    return updates
  }

  /// As `parts`. It leaves no entries.
  static func addParts(of entries: inout [EncodedEntry], to updates: inout [EncodedUpdate]) {
    var (start, weight) = (0, 0)
    for index in entries.indices {
      if weight > 0, weight + entries[index].weight > eventsMax {
        updates.append(update(entries[start..<index], weight: weight))
        (start, weight) = (index, 0)
      }
      while entries[index].events.count > eventsMax {
        var piece = entries[index]
        piece.head = AccountEntry(entry: piece.head.entry, stamp: piece.head.stamp, isTruncated: true)
        (piece.events, entries[index].events) = (piece.events.prefix(eventsMax), piece.events.dropFirst(eventsMax))
        updates.append(update([piece], weight: eventsMax))
      }
      weight += entries[index].weight
    }
    if weight > 0 { updates.append(update(entries[start...], weight: weight)) }
    // There may be thousands of subscriptions.
    entries.removeAll(keepingCapacity: entries.capacity <= 4)
  }

  private static func update(_ entries: ArraySlice<EncodedEntry>, weight: Int) -> EncodedUpdate {
    var writer = ByteWriter(reserving: (weight + 1) * usualEventBytes)
    AccountUpdate.writeHead(entries: entries.count, to: &writer)
    for entry in entries { entry.write(to: &writer) }
    return EncodedUpdate(bytes: writer.bytes, weight: weight)
  }
}
