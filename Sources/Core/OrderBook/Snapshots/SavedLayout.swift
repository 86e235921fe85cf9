import Primitives

/// Flags for the optional sections of an encoded book. The book's first byte is the sum of these flags plus 2. From
/// protocol version 8 on that byte is 0, and the sum follows as a varint.
struct SavedLayout: OptionSet {
  /// A ledger, and each book's status, funding and terms.
  static var money: Self { Self(rawValue: 1) }
  /// An operator has set the limit of client order ids.
  static var setLimit: Self { Self(rawValue: 2) }
  /// Protocol version 4.
  static var shares: Self { Self(rawValue: 4) }
  /// A tracking stop, a held order or a pending entry.
  static var protection: Self { Self(rawValue: 8) }
  /// Protocol version 5.
  static var budgets: Self { Self(rawValue: 16) }
  /// A lock of payouts, or a reconciliation.
  static var incidents: Self { Self(rawValue: 32) }
  /// Protocol version 6.
  static var version6: Self { Self(rawValue: 64) }
  /// Protocol version 7. It implies `version6`, whose flag a first byte leaves out.
  static var version7: Self { Self(rawValue: 128) }
  /// Protocol version 8.
  static var version8: Self { Self(rawValue: 256) }

  let rawValue: UInt64

  var bytes: [UInt8] {
    guard contains(.version8) else {
      return [UInt8((contains(.version7) ? subtracting(.version6) : self).rawValue + 2)]
    }
    var out = ByteWriter()
    out.write(UInt8(0))
    out.writeVarint(rawValue)
    return out.bytes
  }
}

extension SavedLayout {
  /// Exactly the sections that a state needs.
  init(of engine: borrowing MatchingEngine) {
    self = []
    if engine.hasMoney { insert(.money) }
    if engine.hasSetIDLimit { insert(.setLimit) }
    if engine.hasQuotas { insert(.shares) }
    if engine.hasProtection { insert(.protection) }
    if engine.hasBudgets { insert(.budgets) }
    if !engine.incidents.isEmpty { insert(.incidents) }
    if engine.hasVersion6 { insert(.version6) }
    if engine.hasVersion7 { insert(.version7) }
    if engine.hasVersion8 { insert(.version8) }
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    let version = try reader.readByte("book version")
    self.init(rawValue: version == 0 ? try reader.readVarint("book version") : UInt64(version &- 2))
    let isKnown =
      version == 0 ? rawValue < 512 && contains([.version6, .version7, .version8]) : !contains([.version6, .version7])
    guard isKnown else { throw .unknown(field: "book version", value: version == 0 ? rawValue : UInt64(version)) }
    if contains(.version7) { insert(.version6) }
  }
}
