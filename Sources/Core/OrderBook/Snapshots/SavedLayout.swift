import Primitives

/// Flags for the optional sections of an encoded book. The book's first byte is the sum of these flags plus 2.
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
  /// Protocol version 7. It implies `version6`, whose flag the sum leaves out so that it fits into a byte.
  static var version7: Self { Self(rawValue: 128) }

  let rawValue: UInt8

  var version: UInt8 { (contains(.version7) ? subtracting(.version6) : self).rawValue + 2 }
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
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    let version = try reader.readByte("book version")
    self.init(rawValue: version &- 2)
    guard !contains([.version6, .version7]) else { throw .unknown(field: "book version", value: UInt64(version)) }
    if contains(.version7) { insert(.version6) }
  }
}
