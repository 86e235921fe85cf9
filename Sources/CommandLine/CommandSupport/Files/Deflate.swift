import CZlib

/// Decompresses the DEFLATE streams of gzip and zip files.
enum Deflate {
  private static let chunkBytes = 1 << 20

  static func isGzip(_ bytes: [UInt8]) -> Bool { bytes.starts(with: [0x1f, 0x8b]) }

  static func damaged(_ name: String, isGzip: Bool) -> CommandError {
    CommandError(
      "\(name) is compressed with \(isGzip ? "gzip" : "zip"), and damaged or truncated",
      advice: "check it with `\(isGzip ? "gzip" : "unzip") -t`, and get it again")
  }

  /// Unpacks a gzip file, or one member of a zip file. `cat a.gz b.gz` makes one file of two.
  /// - Parameter next: gives the packed bytes piece by piece; empty at their end.
  /// - Throws: if they are damaged or end early.
  static func unpack(
    _ name: String, isGzip: Bool, next: () throws -> [UInt8], take: (ArraySlice<UInt8>) throws -> Void
  ) throws {
    var stream = z_stream()
    // The largest window, with a gzip header or with none.
    guard inflateInit2_(&stream, isGzip ? 15 + 16 : -15, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
    else { throw CommandError("\(name) cannot be unpacked: there is not enough memory") }
    defer { inflateEnd(&stream) }
    var chunk = [UInt8](repeating: 0, count: chunkBytes)
    var (input, status) = (try next()[...], Z_OK)
    while !input.isEmpty {
      if status == Z_STREAM_END {
        guard isGzip else { return }
        // Some tools fill the last block with zeros.
        if input.allSatisfy({ $0 == 0 }) {
          input = try next()[...]
          continue
        }
        guard inflateReset(&stream) == Z_OK else { throw damaged(name, isGzip: isGzip) }
      }
      repeat {
        input.withUnsafeBufferPointer { packed in
          chunk.withUnsafeMutableBufferPointer { room in
            // zlib reads there only.
            (stream.next_in, stream.avail_in) = (UnsafeMutablePointer(mutating: packed.baseAddress), uInt(packed.count))
            (stream.next_out, stream.avail_out) = (room.baseAddress, uInt(room.count))
            status = inflate(&stream, Z_NO_FLUSH)
          }
        }
        // Z_BUF_ERROR: it needs more than was left of this piece.
        guard [Z_OK, Z_STREAM_END, Z_BUF_ERROR].contains(status) else { throw damaged(name, isGzip: isGzip) }
        input = input.suffix(Int(stream.avail_in))
        try take(chunk.dropLast(Int(stream.avail_out)))
      } while status == Z_OK && stream.avail_out == 0
      if input.isEmpty { input = try next()[...] }
    }
    guard status == Z_STREAM_END else { throw damaged(name, isGzip: isGzip) }
  }
}
