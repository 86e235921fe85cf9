import Primitives

/// The transfers that a snapshot holds: the remembered ones, and a few before them. It shares the book's memory.
package struct SavedTransfers: Sendable {
  /// How many earlier transfers there have been.
  package let start: Int
  private let blocks: [[UInt8]]

  package init(_ book: borrowing MatchingEngine) {
    (start, blocks) = (TransferLog.savedStart(first: book.transfers.first), book.transfers.savedBlocks)
  }

  package var isEmpty: Bool { blocks.isEmpty }

  /// Passes each record with its number, from 0, in order. It skips the rest of a block that is damaged.
  package func forEach<Failure: Error>(_ body: (Int, TransferRecord) throws(Failure) -> Void) throws(Failure) {
    for (index, block) in blocks.enumerated() {
      let records = block.withUnsafeBytes { bytes in
        var (reader, records) = (ByteReader(bytes), [TransferRecord]())
        while reader.remaining > 0, let record = try? TransferRecord(from: &reader) { records.append(record) }
        return records
      }
      for (offset, record) in records.enumerated() {
        try body(start + index * TransferLog.blockRecords + offset, record)
      }
    }
  }
}
