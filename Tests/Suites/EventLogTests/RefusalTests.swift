import Primitives
import TestSupport
import Testing

@testable import EventLog
@testable import OrderBook

/// Invalid encodings that a careless decoder would accept. `RefusedVectors` provides the same cases for other
/// languages.
@Suite(.takesTurns) struct RefusalTests {
  @Test(arguments: RefusedVectors.all) func isRefused(vector: RefusedVector) {
    #expect(refusal(vector.bytes) == vector.error, "\(vector.bytes.hex)")
  }

  /// Each refused form stands next to the accepted one it is derived from.
  @Test(arguments: RefusedVectors.all.filter { !$0.accepted.isEmpty }) func isAcceptedInItsOneForm(
    vector: RefusedVector
  ) throws {
    let (header, entries) = try decode(vector.accepted).get()
    #expect(encode(header, entries) == vector.accepted)
  }

  @Test func everyUnknownKindAsksForAnUpgrade() {
    for kind in UInt8.min...15 where EntryKind(rawValue: kind) == nil || kind >= 12 {
      // Kinds from 12 on have one head each, rules 5 add three, rules 6 three, rules 7 one, and rules 8 two.
      for flags in UInt8.min...15
      where EntryKind(rawValue: kind)?.fixedFlags != flags
        && ![0xC1, 0xC2, 0xC3, 0xC4, 0xD1, 0xD2, 0xD3, 0xD4, 0xF2].contains(kind << 4 | flags)
      {
        #expect(
          refusal([1, 0, 1, 1, 9, kind << 4 | flags, 0, 0])
            == .unknown(field: "payload kind", value: UInt64(kind)))
      }
    }
  }

  @Test func theLimitOfClientOrderIDsIsKind13() throws {
    let bytes: [UInt8] = [1, 0, 1, 1, 9, 0xD0, 0xE8, 0x07]
    let (header, entries) = try decode(bytes).get()
    #expect(entries.map(\.payload) == [.command(.rememberIDs(atMost: 1_000))] && encode(header, entries) == bytes)
  }

  @Test func everyUnknownVersionAsksForAnUpgrade() {
    let known: [UInt8] = [1, AuthorPrefix.mark, ProtectionPrefix.mark, ProtectionPrefix.replacementsMark]
    for version in UInt8.min...UInt8.max where !known.contains(version) {
      let error = CodecError.unknown(field: "batch version", value: UInt64(version))
      #expect(refusal([version, 0, 1, 1, 9, 0x56]) == error)
      #expect(throws: error) { try BatchHeader(canonicalBytes: [version]) }
    }
  }

  /// All heads of known kinds: flags that the kind does not have are refused whatever follows.
  @Test func unusedFlagsAreRefused() {
    let used: [EntryKind: UInt8] = [
      .instrument: 1, .order: 15, .cancel: 7, .amend: 7, .cancelAll: 7, .fill: 0, .checkpoint: 0, .change: 3,
    ]
    for kind in EntryKind.allCases where kind.rawValue < 12 {
      for flags in UInt8.min...15 where flags & ~(used[kind] ?? 0) != 0 {
        let bytes = [1, 0, 1, 1, 9, kind.rawValue << 4 | flags] + [UInt8](repeating: 1, count: 80)
        guard case .invalid(let field) = refusal(bytes) else {
          Issue.record("\(kind) with flags \(flags) is not invalid")
          continue
        }
        #expect(field.description.hasSuffix("flags"), "\(kind), \(flags): \(field)")
      }
    }
  }

  @Test func everyShapeIsAnOrderOrRefused() {
    var accepted = 0
    for shape in UInt16.min...UInt16.max {
      let type = shape & 3
      let stops = type >= 2
      let dated = shape >> 2 & 3 == 3
      let idKind = shape >> 8 & 3
      let valid = [0, 1, 3, 4, 5, 7].contains(shape >> 11 & ~8) && shape >> 4 & 7 <= 4 && idKind <= 2
      var bytes: [UInt8] = [1, 0, 1, 1, 9]
      bytes += shape == 0 ? [0x2e] : [0x26, UInt8(shape & 255), UInt8(shape >> 8)]
      bytes += [2, 2]
      if stops { bytes.append(2) }
      if shape >> 10 & 1 == 1 { bytes.append(2) }
      if shape >> 13 & 1 == 1 { bytes.append(2) }
      if shape >> 14 & 1 == 1 { bytes.append(2) }
      if dated { bytes.append(2) }
      if idKind == 1 { bytes += [2, 2] }
      if idKind == 2 { bytes += [1, 65, 2] }
      if shape >> 11 & 1 == 1 { bytes += [0, 2] }
      if shape >> 12 & 1 == 1 { bytes.append(2) }
      // No order has both a display quantity and a quote value.
      let both: CodecError? = shape & 0x2400 == 0x2400 ? .invalid(field: "quote value") : nil
      // A batch has an order's protection in its prefix.
      let flaw = both ?? (shape >> 14 == 1 ? .invalid(field: "protection") : nil)
      #expect(refusal(bytes) == (valid ? flaw : .invalid(field: "order shape")), "shape \(shape)")
      accepted += valid && flaw == nil ? 1 : 0
    }
    #expect(accepted == 4 * 4 * 5 * 2 * 3 * 3 * 3)
  }
}
