import Primitives
import Storage

@testable import Backups
@testable import Provisioning
@testable import RialtoClient
@testable import Server

/// Fuzz checks for a backup, as it is read from a file or received from a node.
enum BackupChecks {
  /// First byte: which part.
  @Sendable static func part(_ input: [UInt8]) throws(Finding) -> Bool {
    let bytes = Array(input.dropFirst())
    switch input.first {
    case 0?:
      guard case .backup(let slice) = Query(enveloped: bytes) else { return false }
      try expect(Query.backup(slice: slice).enveloped == bytes, "encodes to other bytes")
    case 1?:
      // No fuzzer would find a checksum, so the encoder adds it.
      guard let piece = try? bytes.withReader(BackupPiece.init(from:)) else { return false }
      let begin = BackupPiece.begin(cluster: .zero, node: NodeID(.zero), mark: .plain)
      let pieces = if case .begin = piece { [piece] } else { [begin, piece] }
      var encoder = BackupEncoder()
      for piece in pieces { try? encoder.add(piece) }
      try expect(decode(encoder.take(atMost: .max), step: 7) == pieces, "what is encoded decodes to something else")
    default:
      let whole = decode(bytes, step: .max)
      try expect(decode(bytes, step: 1) == whole, "the size of the slices matters")
      return whole != nil
    }
    return true
  }

  private static func decode(_ bytes: [UInt8], step: Int) -> [BackupPiece]? {
    var (decoder, rest, pieces) = (BackupDecoder(name: "input"), bytes[...], [BackupPiece]())
    while !rest.isEmpty {
      do { try decoder.feed(Array(rest.prefix(step))) { pieces.append($0) } } catch { return nil }
      rest = rest.dropFirst(min(step, rest.count))
    }
    return pieces
  }
}
