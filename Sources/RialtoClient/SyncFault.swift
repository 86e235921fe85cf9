/// A slow disk for a demo cluster's node: each sync of its journal takes this much longer, until it stops.
///
/// `0 u8 · 0 u8 · milliseconds varint`, as the bytes of an `inspect` query. No `LogFault` has 0 as its second byte.
package struct SyncFault: Hashable, Sendable, ByteRecord, ByteMessage {
  package static let prefix: [UInt8] = [TunnelledProtocol.fault.rawValue, 0]
  package static let millisecondsMax: UInt64 = 60_000

  /// 0 ends the fault.
  package var milliseconds: UInt64

  package init(milliseconds: UInt64) { self.milliseconds = milliseconds }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    for byte in Self.prefix { _ = try field { _ in byte } }
    milliseconds = try field.varint({ $0.milliseconds }, "milliseconds", in: 0...Self.millisecondsMax)
  }
}
