import EventLog
import Primitives

/// A set of changes that become durable atomically.
package struct JournalCommit: Equatable, Sendable {
  /// Each follows its origin's log, or the row of that origin before it here.
  package var rows: [LogRow]
  /// After the rows: here logs end for ever.
  package var ends: [(origin: OriginIndex, sequence: UInt64)]
  /// A key's newest value replaces the one before.
  package var records: [(key: String, value: [UInt8])]
  /// The checkpoints to keep from this commit on; nil leaves them unchanged.
  package var checkpoints: CheckpointList?

  package init(
    batches: [Batch], ends: [(origin: OriginIndex, sequence: UInt64)] = [],
    records: [(key: String, value: [UInt8])] = [], checkpoints: CheckpointList? = nil
  ) {
    rows = batches.map { LogRow($0) }
    self.ends = ends
    self.records = records
    self.checkpoints = checkpoints
  }

  package var isEmpty: Bool { rows.isEmpty && ends.isEmpty && records.isEmpty && checkpoints == nil }

  package static func == (left: Self, right: Self) -> Bool {
    left.rows == right.rows && left.ends.elementsEqual(right.ends, by: ==)
      && left.records.elementsEqual(right.records, by: ==) && left.checkpoints == right.checkpoints
  }

  func write(to writer: inout ByteWriter) {
    writer.writeVarint(UInt64(rows.count))
    for row in rows {
      guard let hash = row.hash, let signature = row.signature else { preconditionFailure("a batch has both") }
      for number in [UInt64(row.origin), row.firstSequence, row.lastSequence, row.view] { writer.writeVarint(number) }
      writer.writeFixed(row.firstStamp.value)
      writer.writeFixed(row.lastStamp.value)
      writer.write(hash)
      signature.write(to: &writer)
      writer.writePrefixed(row.bytes)
    }
    writer.writeVarint(UInt64(ends.count))
    for end in ends {
      writer.writeVarint(UInt64(end.origin.value))
      writer.writeVarint(end.sequence)
    }
    writer.writeVarint(UInt64(records.count))
    for record in records {
      writer.writePrefixed(Array(record.key.utf8))
      writer.writePrefixed(record.value)
    }
    writer.write(checkpoints == nil ? 0 as UInt8 : 1)
    checkpoints?.write(to: &writer)
  }

  init(from reader: inout ByteReader, _ sha: SHA256) throws(CodecError) {
    self.init(batches: [])
    for _ in 0..<(try reader.readVarint("batches", max: UInt64(reader.remaining))) {
      let origin = try reader.readVarint("origin", max: UInt64(UInt32.max))
      let (first, last) = (try reader.readVarint("first sequence"), try reader.readVarint("last sequence"))
      let view = try reader.readVarint("view")
      rows.append(
        LogRow(
          origin: Int64(origin), firstSequence: first, lastSequence: last,
          firstStamp: Stamp(try reader.readFixed("first stamp", as: UInt64.self)),
          lastStamp: Stamp(try reader.readFixed("last stamp", as: UInt64.self)), view: view,
          hash: try reader.readHash("hash"),
          signature: try reader.readSignature(),
          bytes: try reader.readPrefixed("batch", max: reader.remaining)))
    }
    for _ in 0..<(try reader.readVarint("ends", max: UInt64(reader.remaining))) {
      let origin = OriginIndex(UInt32(try reader.readVarint("origin", max: UInt64(UInt32.max))))
      ends.append((origin, try reader.readVarint("end")))
    }
    for _ in 0..<(try reader.readVarint("records", max: UInt64(reader.remaining))) {
      let key = String(decoding: try reader.readPrefixed("key", max: reader.remaining), as: UTF8.self)
      records.append((key, try reader.readPrefixed("value", max: reader.remaining)))
    }
    if try reader.readVarint("checkpoints", max: 1) == 1 { checkpoints = try CheckpointList(from: &reader, sha) }
  }
}
