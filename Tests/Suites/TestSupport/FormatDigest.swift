import Primitives

/// Pins a format: the bytes of many messages, and which altered copies of them the decoder accepts.
///
/// If an expected digest changes, old and new nodes no longer understand each other.
public struct FormatDigest {
  /// Numbers on either side of the decoders' limits.
  private static let edges: [UInt64] =
    [0, 1, 2, 3, 4, 5, 8, 16, 17, 32, 64, 127, 128, 256, 257, 1_000, 1_001, 1_024, 1_025, 60_000, 60_001]
    + [12, 16, 31, 32, 48, 62, 63].flatMap { (bits: UInt64) -> [UInt64] in [1 << bits - 1, 1 << bits, 1 << bits + 1] }

  private var written = ByteWriter()
  private var verdicts = ByteWriter()
  private var trials = 0

  public init() {}

  /// Adds a message. If it has at most `alteredBytesMax` bytes, the varint at each offset is also replaced with a third
  /// of the edge values in turn, and the decoder's verdicts are added.
  public mutating func add(_ bytes: [UInt8], alteredBytesMax: Int = 160, decode: ([UInt8]) throws -> Any) {
    written.writePrefixed(bytes)
    guard bytes.count <= alteredBytesMax else { return }
    for start in bytes.indices {
      let end = bytes[start...].firstIndex { $0 < 0x80 }.map { $0 + 1 } ?? bytes.count
      trials += 1
      for edge in stride(from: trials % 3, to: Self.edges.count, by: 3) {
        var altered = ByteWriter()
        altered.bytes += bytes[..<start]
        altered.writeVarint(Self.edges[edge])
        altered.bytes += bytes[end...]
        verdicts.write((try? decode(altered.bytes)) != nil)
      }
    }
  }

  public var text: String {
    "bytes \(SHA256().hash(written.bytes).prefix(12)), verdicts \(SHA256().hash(verdicts.bytes).prefix(12))"
  }
}
