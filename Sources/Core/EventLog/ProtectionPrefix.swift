import OrderBook
import Primitives

/// The prefix of a batch that contains protective orders, order lists, or amends with a new client order id: `0xF1 ·
/// length u32 · records`.
///
/// Stored batches fix this layout. The batch itself encodes each such command as the closest plain command, and a
/// record in the prefix adds the missing fields: `index varint · protection`, `index varint · 0 · list entry` for a
/// tick, or `index varint · 16 · id` for an amend. Like an `AuthorPrefix`, this prefix is a separate link in the hash
/// chain.
///
/// Replacements have a prefix of their own, which comes first:
/// `0xF2 · length u32 · (index varint · first entry id)…`. The batch itself encodes each as its cancel.
struct ProtectionPrefix: Sendable {
  static let mark: UInt8 = 0xF1
  static let replacementsMark: UInt8 = 0xF2
  static let headBytes = 5

  /// Begins the record of a new id. No protection has this bit.
  private static let newIDMark: UInt8 = 16

  enum Addition {
    case protection(Protection)
    case list(ListEntry)
    case newID(ClientOrderID)
    case replacement(firstDot: Dot)
  }

  struct Record {
    let place: Int
    let addition: Addition

    /// The entry's payload, from its nearest form.
    func completing(_ payload: Payload) throws(CodecError) -> Payload {
      switch (addition, payload) {
      case (.list(let list), .command(.tick)): return .command(.list(list))
      case (.replacement(let firstDot), .command(.cancel(let cancel))):
        var replacement = Replacement(cancel)
        replacement.firstDot = firstDot
        return .command(.replace(replacement))
      case (.protection(let protection), .command(.order(var order))) where order.protection.isNone:
        order.protection = protection
        return .command(.order(order))
      case (.newID(let id), .command(.amend(var amend))) where !amend.renames:
        amend.newClientOrderID = id
        return .command(.amend(amend))
      default: throw .invalid(field: "protection")
      }
    }
  }

  private var records = ByteWriter()
  private var replacements = ByteWriter()

  /// The size of its records.
  var count: Int { records.count + replacements.count }

  /// Empty if it has no record.
  var bytes: [UInt8] {
    if count == 0 { return [] }
    var out = ByteWriter(reserving: 2 * Self.headBytes + count)
    for (mark, part) in [(Self.replacementsMark, replacements.bytes), (Self.mark, records.bytes)] where !part.isEmpty {
      out.write(mark)
      out.writeFixed(UInt32(part.count))
      out.write(part)
    }
    return out.bytes
  }

  /// Moves the fields that the batch itself cannot encode into this prefix.
  /// - Returns: the rest.
  mutating func strip(from payload: Payload, at index: Int) -> Payload {
    switch payload {
    case .command(.list(let list)):
      records.writeFields(index, Protection(), list)
      return .command(.tick)
    case .command(.replace(let replacement)):
      replacements.writeVarint(UInt64(index))
      replacements.write(replacement.firstDot)
      return .command(.cancel(replacement.cancel))
    case .command(.order(var order)) where !order.protection.isNone:
      records.writeFields(index, order.protection)
      order.protection = Protection()
      return .command(.order(order))
    case .command(.amend(var amend)) where amend.renames:
      records.writeVarint(UInt64(index))
      records.writeKind(Self.newIDMark, amend.newClientOrderID)
      amend.newClientOrderID = .none
      return .command(.amend(amend))
    case .command, .fill, .checkpoint: return payload
    }
  }

  /// Reads the bytes after the heads of a batch's two prefixes.
  /// - Returns: the records of both, by index.
  static func records(
    in bytes: UnsafeRawBufferPointer?, replacements: UnsafeRawBufferPointer?
  ) throws(CodecError)
    -> [Record]
  {
    let others = try records(in: bytes, readAddition)
    if replacements == nil { return others }
    let more = try records(in: replacements) { (reader) throws(CodecError) in
      .replacement(firstDot: try Replacement.readFirstDot(&reader))
    }
    let all = (others + more).sorted { $0.place < $1.place }
    guard zip(all, all.dropFirst()).allSatisfy({ $0.place < $1.place }) else { throw .invalid(field: "protection") }
    return all
  }

  private static func records(
    in bytes: UnsafeRawBufferPointer?, _ readAddition: (inout ByteReader) throws(CodecError) -> Addition
  ) throws(CodecError) -> [Record] {
    guard let bytes else { return [] }
    return try bytes.decode { (reader) throws(CodecError) in
      var found: [Record] = []
      repeat {
        let place = Int(try reader.readVarint("protection", max: UInt64(Limits.batchEntriesMax - 1)))
        let addition = try readAddition(&reader)
        guard place > found.last?.place ?? -1 else { throw .invalid(field: "protection") }
        found.append(Record(place: place, addition: addition))
      } while reader.remaining > 0
      return found
    }
  }

  private static func readAddition(_ reader: inout ByteReader) throws(CodecError) -> Addition {
    if reader.nextTwo.map(UInt8.init(truncatingIfNeeded:)) == newIDMark {
      _ = try reader.readByte("protection")
      let id = try reader.readClientOrderID()
      guard !id.isNone else { throw .invalid(field: "protection") }
      return .newID(id)
    }
    let protection = try Protection(from: &reader)
    guard protection.isNone else { return .protection(protection) }
    let list = try ListEntry(from: &reader)
    guard EngineCommand.list(list).canonical == .list(list) else { throw .invalid(field: "protection") }
    return .list(list)
  }
}

extension Payload {
  /// Whether a batch must have a record for it in its `ProtectionPrefix`.
  var needsRecord: Bool {
    switch self {
    case .command(.list), .command(.replace): true
    case .command(.order(let order)): !order.protection.isNone
    case .command(.amend(let amend)): amend.renames
    case .command, .fill, .checkpoint: false
    }
  }
}

extension HashChain {
  /// A batch's first prefix, and the rest; nil if it does not begin with a whole one.
  package static func splitPrefix(_ bytes: [UInt8]) -> (prefix: [UInt8], rest: [UInt8])? {
    let length: Int
    switch bytes.first {
    case AuthorPrefix.mark where bytes.count >= 2: length = 2 + Int(bytes[1])
    case ProtectionPrefix.mark, ProtectionPrefix.replacementsMark:
      guard bytes.count >= ProtectionPrefix.headBytes else { return nil }
      length = ProtectionPrefix.headBytes + bytes[1...4].reversed().reduce(0) { $0 << 8 | Int($1) }
    default: return nil
    }
    return bytes.count > length ? (Array(bytes[..<length]), Array(bytes[length...])) : nil
  }
}
