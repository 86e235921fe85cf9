import OrderBook
import Primitives

/// The bytes before a batch that has protective orders or lists: `0xF1 · length u32 · records`.
///
/// Customers share batches, and released programs must still read and check those of their own orders. So the batch
/// itself has each such command in its nearest form, and a record adds the rest: `place varint · protection`, or
/// `place varint · 0 · list entry` for a tick. Like an `AuthorPrefix`, it is a link of its own in the hash chain.
package struct ProtectionPrefix: Sendable {
  package static let mark: UInt8 = 0xF1
  static let headBytes = 5

  struct Record {
    let place: Int
    let protection: Protection
    let list: ListEntry?

    /// The entry's payload, from its nearest form.
    func completing(_ payload: Payload) throws(CodecError) -> Payload {
      if let list, payload == .command(.tick) { return .command(.list(list)) }
      guard list == nil, case .command(.order(var order)) = payload, order.protection.isNone else {
        throw .invalid(field: "protection")
      }
      order.protection = protection
      return .command(.order(order))
    }
  }

  private var records = ByteWriter()

  /// The size of its records.
  var count: Int { records.count }

  /// Empty if it has no record.
  var bytes: [UInt8] {
    if count == 0 { return [] }
    var out = ByteWriter(reserving: Self.headBytes + count)
    out.write(Self.mark)
    out.writeFixed(UInt32(count))
    out.write(records.bytes)
    return out.bytes
  }

  /// Takes the part of an entry that released programs cannot read.
  /// - Returns: the rest.
  mutating func take(from payload: Payload, at place: Int) -> Payload {
    switch payload {
    case .command(.list(let list)):
      records.writeFields(place, Protection(), list)
      return .command(.tick)
    case .command(.order(var order)) where !order.protection.isNone:
      records.writeFields(place, order.protection)
      order.protection = Protection()
      return .command(.order(order))
    case .command, .fill, .checkpoint: return payload
    }
  }

  /// Reads the bytes after the head.
  static func records(in bytes: UnsafeRawBufferPointer) throws(CodecError) -> [Record] {
    try bytes.decode { (reader) throws(CodecError) in
      var found: [Record] = []
      repeat {
        let place = Int(try reader.readVarint("protection", max: UInt64(Limits.batchEntriesMax - 1)))
        let protection = try Protection(from: &reader)
        let list = protection.isNone ? try ListEntry(from: &reader) : nil
        guard place > found.last?.place ?? -1, list.map({ EngineCommand.list($0).canonical == .list($0) }) ?? true
        else { throw .invalid(field: "protection") }
        found.append(Record(place: place, protection: protection, list: list))
      } while reader.remaining > 0
      return found
    }
  }
}

extension Payload {
  /// Whether a batch must have a record for it in its `ProtectionPrefix`.
  var needsRecord: Bool {
    switch self {
    case .command(.list): true
    case .command(.order(let order)): !order.protection.isNone
    case .command, .fill, .checkpoint: false
    }
  }
}

extension HashChain {
  /// A batch's `AuthorPrefix` or `ProtectionPrefix`, and the rest; nil if it does not begin with a whole one.
  package static func splitPrefix(_ bytes: [UInt8]) -> (prefix: [UInt8], rest: [UInt8])? {
    let length: Int
    switch bytes.first {
    case AuthorPrefix.mark where bytes.count >= 2: length = 2 + Int(bytes[1])
    case ProtectionPrefix.mark where bytes.count >= ProtectionPrefix.headBytes:
      length = ProtectionPrefix.headBytes + bytes[1...4].reversed().reduce(0) { $0 << 8 | Int($1) }
    default: return nil
    }
    return bytes.count > length ? (Array(bytes[..<length]), Array(bytes[length...])) : nil
  }
}
