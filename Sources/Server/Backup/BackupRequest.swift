import Primitives
import RialtoClient

/// Asks a node for one slice of a backup. Slice 0 begins a new one; the answer is the slice's bytes.
package struct BackupRequest: Equatable, Sendable {
  /// Requests that a client may have under way.
  package static let windowMax = 8

  package let slice: UInt64

  package init(slice: UInt64) { self.slice = slice }

  package init(bytes: [UInt8]) throws(CodecError) {
    slice = try bytes.decode { (reader) throws(CodecError) in
      guard try reader.readByte("mark") == TunnelledProtocol.backup.rawValue else { throw .invalid(field: "mark") }
      return try reader.readVarint("slice")
    }
  }

  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(TunnelledProtocol.backup.rawValue)
    writer.writeVarint(slice)
    return writer.bytes
  }
}

extension RialtoClient {
  /// Fetches a backup of the node, and checks it as it arrives.
  /// - Parameter write: gets its bytes, in order.
  /// - Throws: `ClientError`; `BackupError`; the error of `write`.
  package func backup(_ write: ([UInt8]) throws -> Void) async throws -> BackupSummary {
    func ask(_ slice: UInt64) -> Task<[UInt8], any Error> {
      Task { try await inspect(BackupRequest(slice: slice).bytes) }
    }
    var decoder = BackupDecoder(name: "the backup that \(welcome.nodeName) sent")
    var (asked, next) = ([ask(0)], UInt64(1))
    defer { for task in asked { task.cancel() } }
    while true {
      let bytes = try await asked.removeFirst().value
      try decoder.feed(bytes)
      try write(bytes)
      if let summary = decoder.summary { return summary }
      while asked.count < BackupRequest.windowMax {
        asked.append(ask(next))
        next += 1
      }
    }
  }
}
