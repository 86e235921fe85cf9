import EventLog
import Primitives

// The limits of the view change on fields that several messages and records share.

extension FieldCoder {
  /// An origin that a view may name.
  mutating func viewOrigin(_ get: (Record) -> OriginIndex) throws(CodecError) -> OriginIndex {
    OriginIndex(try varint({ get($0).value }, "origin", in: 0...UInt32(ViewLimits.admissionsMax - 1)))
  }

  /// The number of a view or a round.
  mutating func viewNumber(_ get: (Record) -> UInt64, _ name: StaticName) throws(CodecError) -> UInt64 {
    try varint(get, name, in: 0...ViewLimits.numberMax)
  }
}

extension ByteReader {
  mutating func readViewNumber() throws(CodecError) -> UInt64 { try readVarint("view", max: ViewLimits.numberMax) }
}

/// A `Head` as it is encoded in a view. The hash is omitted for an empty log.
struct ViewHead: ByteRecord {
  let head: Head

  init(_ head: Head) { self.head = head }

  init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let sequence = try field.varint(\.head.sequence, "head sequence", in: 0...UInt64.max >> 1)
    head = Head(sequence: sequence, hash: sequence == 0 ? .zero : try field(\.head.hash))
  }
}
