import CZlib
import Primitives

enum Gzip {
  /// Automatic window size, and a gzip header.
  private static let windowBits: Int32 = 15 + 16
  private static let chunkBytes = 1 << 20

  static func isPacked(_ bytes: [UInt8]) -> Bool { bytes.starts(with: [0x1f, 0x8b]) }

  /// All that is in the file; `cat a.gz b.gz` makes one file of two.
  /// - Throws: if it is damaged, ends early, unpacks to more than `bytesMax`, or does not fit into memory.
  static func unpack(_ bytes: [UInt8], name: String, bytesMax: Int) throws -> [UInt8] {
    let damaged = CommandError(
      "\(name) is packed with gzip, and damaged or cut off", advice: "check it with `gzip -t`, and get it again")
    var stream = z_stream()
    guard inflateInit2_(&stream, windowBits, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
      throw CommandError("\(name) cannot be unpacked: there is not enough memory")
    }
    defer { inflateEnd(&stream) }
    var out: [UInt8] = []
    let chunk = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: chunkBytes)
    defer { chunk.deallocate() }
    var position = 0
    var status = Z_OK
    while position < bytes.count {
      if status == Z_STREAM_END {
        // Some tools fill the last block with zeros.
        if bytes[position...].allSatisfy({ $0 == 0 }) { break }
        guard inflateReset(&stream) == Z_OK else { throw damaged }
      }
      let taken = min(bytes.count - position, chunkBytes)
      try bytes.withUnsafeBufferPointer { input in
        // zlib reads there only.
        stream.next_in = UnsafeMutablePointer(mutating: input.baseAddress?.advanced(by: position))
        stream.avail_in = UInt32(taken)
        repeat {
          stream.next_out = chunk.baseAddress
          stream.avail_out = UInt32(chunkBytes)
          status = inflate(&stream, Z_NO_FLUSH)
          let (before, count) = (out.count, chunkBytes - Int(stream.avail_out))
          guard before + count <= bytesMax else { throw Files.tooLong(name, bytesMax: bytesMax) }
          try AvailableMemory.reserve(before + count, in: &out, "\(name) unpacks to more than \(before.byteText)")
          out.append(contentsOf: chunk[..<count])
        } while status == Z_OK && stream.avail_out == 0
      }
      position += taken - Int(stream.avail_in)
      // Z_BUF_ERROR: it needs more than was left of this piece.
      guard status == Z_OK || status == Z_STREAM_END || status == Z_BUF_ERROR else { throw damaged }
    }
    guard status == Z_STREAM_END else { throw damaged }
    return out
  }
}
