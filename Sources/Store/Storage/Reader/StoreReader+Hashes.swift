import EventLog
import OrderBook
import Primitives

/// Hashes runs of batches and of fills, to compare this file with another.
extension StoreReader {
  /// The same with hashes that are worked out from the stored rows: their bytes and what stands beside them. Sequences
  /// are those that the bytes name.
  /// - Parameter hash: of the chain at `after`; nil for the stored one.
  /// - Complexity: O(bytes between).
  public func derivedPlaces(
    of origin: OriginIndex, after: UInt64, hash: Hash256?, at sequences: [UInt64]
  ) throws(StoreError) -> [LogPosition?] {
    guard let last = sequences.last else { return [] }
    let rows = try database.statement(
      "SELECT \(LogRow.columns) FROM log WHERE origin = ? AND first_sequence > ? AND first_sequence <= ? "
        + "ORDER BY first_sequence", [origin, Int64(clamping: after), Int64(clamping: last)])
    defer { rows.reset() }
    var chain = hash ?? .zero
    if hash == nil, let stored = try hashBefore(origin, after + 1) { chain = stored }
    var places = [LogPosition?](repeating: nil, count: sequences.count)
    var next = 0
    var batches: UInt64 = 0
    var writer = ByteWriter(reserving: 256)
    while try rows.step() {
      batches += 1
      let bytes = rows.bytes(8)
      writer.bytes.removeAll(keepingCapacity: true)
      writer.write(HashChain.link(previous: chain, bytes: bytes, sha))
      for column in [2, 3, 4, 5] as [CInt] { writer.writeFixed(rows.int(column)) }
      for column in [6, 7] as [CInt] { writer.writePrefixed(rows.bytes(column)) }
      chain = sha.hash(writer.bytes)
      let place = LogPosition(
        origin: origin, firstSequence: rows.bits(1), lastSequence: Self.lastSequence(bytes) ?? rows.bits(2),
        batches: batches,
        hash: chain)
      while next < sequences.count, sequences[next] < place.firstSequence { next += 1 }
      while next < sequences.count, sequences[next] <= place.lastSequence {
        places[next] = place
        next += 1
      }
    }
    return places
  }

  /// As the bytes of a batch have it; nil if they cannot be read.
  static func lastSequence(_ bytes: [UInt8]) -> UInt64? {
    guard let header = try? BatchHeader(canonicalBytes: bytes), header.count > 0 else { return nil }
    return header.lastSequence
  }

  /// Hashes over the content of the fills after `after`, up to each of certain numbers; nil beyond the last fill.
  /// - Complexity: O(fills between).
  public func fillHashes(after: UInt64, at numbers: [UInt64]) throws(StoreError) -> [Hash256?] {
    guard let last = numbers.last else { return [] }
    let row = try database.statement(
      "SELECT \(StoredFill.columns) FROM fills WHERE number > ? AND number <= ? ORDER BY number",
      [Int64(clamping: after), Int64(clamping: last)])
    defer { row.reset() }
    var hashes = [Hash256?](repeating: nil, count: numbers.count)
    var running = Hash256.zero
    var next = 0
    var writer = ByteWriter(reserving: 96)
    while try row.step() {
      writer.bytes.removeAll(keepingCapacity: true)
      writer.write(running)
      // Every version hashes the instrument first.
      writer.writeFixed(row.int(7))
      for column in 1...6 { writer.writeFixed(row.int(CInt(column))) }
      running = sha.hash(writer.bytes)
      while next < numbers.count, numbers[next] <= row.bits(0) {
        if numbers[next] == row.bits(0) { hashes[next] = running }
        next += 1
      }
    }
    return hashes
  }
}
