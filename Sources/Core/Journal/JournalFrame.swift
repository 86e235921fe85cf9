import EventLog
import Primitives

/// The position of a commit in the journal.
package struct JournalPosition: Equatable, Sendable {
  /// Commits count from 1.
  package let number: UInt64
  package let segment: Int
  package let offset: Int
  package let byteCount: Int
}

/// The checksummed encoding of a commit: the journal's id, the commit's number, the content's length, the content, and
/// the first eight bytes of the SHA-256 of all those fields.
///
/// The journal gets a new id at each start. The id marks where frames begin, and invalidates the frames of earlier
/// starts.
package enum JournalFrame {
  private static let headerBytes = 20
  private static let checkBytes = 8
  /// The bytes of a frame besides its content.
  static let overheadBytes = headerBytes + checkBytes

  /// - Parameter spareBytes: capacity for the caller to append to.
  static func bytes(_ commit: JournalCommit, id: UInt64, number: UInt64, _ sha: SHA256, spareBytes: Int) -> [UInt8] {
    var writer = ByteWriter(reserving: commit.rows.reduce(256 + spareBytes) { $0 + $1.bytes.count + 160 })
    writer.writeFixed(id)
    writer.writeFixed(number)
    writer.writeFixed(UInt32(0))
    commit.write(to: &writer)
    let length = UInt32(writer.count - headerBytes).littleEndian
    writer.bytes.withUnsafeMutableBytes { $0.storeBytes(of: length, toByteOffset: headerBytes - 4, as: UInt32.self) }
    writer.writeFixed(sha.hash(writer.bytes).word0)
    return writer.bytes
  }

  /// The sound frame of a journal that these bytes begin with, if it has a number above `filed`.
  static func find(
    in bytes: UnsafeRawBufferPointer, id: UInt64, after filed: UInt64, _ sha: SHA256
  ) -> (number: UInt64, byteCount: Int)? {
    var header = ByteReader(bytes)
    guard (try? header.readFixed("id", as: UInt64.self)) == id,
      let number = try? header.readFixed("number", as: UInt64.self),
      number > filed, let length = try? header.readFixed("length", as: UInt32.self),
      Int(length) <= bytes.count - overheadBytes
    else { return nil }
    let end = headerBytes + Int(length)
    var check = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[end...]))
    let hash = sha.hash(UnsafeRawBufferPointer(rebasing: bytes[..<end]))
    return (try? check.readFixed("check", as: UInt64.self)) == hash.word0 ? (number, end + checkBytes) : nil
  }

  /// - Parameter bytes: what is at the place.
  /// - Returns: nil if that is not what was written.
  package static func commit(
    in bytes: ArraySlice<UInt8>, at place: JournalPosition, id: UInt64, _ sha: SHA256
  ) -> JournalCommit? {
    bytes.withUnsafeBytes { raw in
      guard let frame = find(in: raw, id: id, after: place.number - 1, sha), frame.number == place.number else {
        return nil
      }
      var reader = ByteReader(UnsafeRawBufferPointer(rebasing: raw[headerBytes..<frame.byteCount - checkBytes]))
      return try? JournalCommit(from: &reader, sha)
    }
  }
}
