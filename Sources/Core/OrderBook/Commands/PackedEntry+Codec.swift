import Primitives

// The bytes of the commands that fit a `PackedEntry`. Every node reads them once and writes them again for its
// checkpoint.

extension ByteCursor {
  /// The maximum size of a command that is packed whole: an order with head, shape, instrument, account, price,
  /// quantity, client order id and client time.
  @inlinable public static var orderBytesMax: Int { 96 }

  /// Writes a command that is packed whole, as `ByteWriter.write(command:_:)` does.
  /// - Precondition: it is one, and there is room for `orderBytesMax`.
  package mutating func write(packed entry: UnsafePointer<PackedEntry>, _ context: inout CommandContext) {
    // A local copy stays in registers: a byte that is written might be any field of `self`.
    var out = self
    defer { self = out }
    if entry.pointee.isOrder {
      out.writeStart(
        entry.pointee.side, entry.pointee.flags.shape | UInt16(entry.pointee.name.kind.rawValue) &<< 8,
        entry.pointee.namedDot, AccountID(entry.pointee.account), entry.pointee.priceTicks, entry.pointee.lots, &context
      )
      return out.write(entry.pointee.name, madeAt: entry.pointee.time, &context)
    }
    out.writeTarget(of: entry, &context)
    guard entry.pointee.kind == .amend else { return }
    out.write(UInt8(truncatingIfNeeded: entry.pointee.traits &>> PackedEntry.Trait.shift))
    if entry.pointee.givesPrice {
      out.writeSigned(entry.pointee.priceTicks &- context.priceTicks)
      context.priceTicks = entry.pointee.priceTicks
    }
    if entry.pointee.givesQuantity { out.writeSigned(entry.pointee.lots) }
  }

  /// Writes what every order begins with.
  @inline(__always) mutating func writeStart(
    _ side: Side, _ shape: UInt16, _ instrument: Dot, _ account: AccountID, _ priceTicks: Int64,
    _ quantityLots: Int64, _ context: inout CommandContext
  ) {
    let sameInstrument = instrument == context.instrument
    let sameAccount = account == context.account
    let sameShape = shape == context.shape
    write(
      EntryKind.order.rawValue << 4 | side.rawValue | (sameInstrument ? 2 : 0) | (sameAccount ? 4 : 0)
        | (sameShape ? 8 : 0))
    if !sameShape { writeFixed(shape) }
    if !sameInstrument { writeNumbers(of: instrument) }
    if !sameAccount { writeVarint(account.value) }
    writeSigned(priceTicks &- context.priceTicks)
    writeSigned(quantityLots)
    context.instrument = instrument
    context.account = account
    context.shape = shape
    context.priceTicks = priceTicks
  }

  /// Writes what a cancel is, and what an amend begins with.
  @inline(__always) private mutating func writeTarget(
    of entry: UnsafePointer<PackedEntry>, _ context: inout CommandContext
  ) {
    let kind: EntryKind = entry.pointee.kind == .cancel ? .cancel : .amend
    let (account, stamp, byDot) = (entry.pointee.account, entry.pointee.time, entry.pointee.name.isNone)
    let sameAccount = account == context.account.value
    write(kind.rawValue << 4 | (byDot ? 0 : 1) | (stamp != 0 ? 2 : 0) | (sameAccount ? 4 : 0))
    if !sameAccount { writeVarint(account) }
    context.account = AccountID(account)
    if byDot {
      write(target: entry.pointee.namedDot, &context)
    } else {
      write(entry.pointee.name.kind.rawValue)
      write(entry.pointee.name, &context)
    }
    if stamp != 0 { writeVarint(stamp) }
  }

  @inline(__always) mutating func writeNumbers(of dot: Dot) {
    writeVarint(UInt64(dot.origin.value))
    writeVarint(dot.sequence)
  }

  @inline(__always) mutating func write(target dot: Dot, _ context: inout CommandContext) {
    writeVarint(UInt64(dot.origin.value))
    writeSigned(Int64(bitPattern: dot.sequence &- context.target.sequence))
    context.target = dot
  }

  /// An order's id and its client's time, or nothing.
  @inline(__always) mutating func write(
    _ id: ClientOrderID, madeAt milliseconds: UInt64, _ context: inout CommandContext
  ) {
    if id.isNone { return }
    write(id, &context)
    writeSigned(Int64(bitPattern: milliseconds &- context.clientTimeMilliseconds))
    context.clientTimeMilliseconds = milliseconds
  }

  /// The id itself; its kind is written elsewhere.
  @inline(__always) private mutating func write(_ id: ClientOrderID, _ context: inout CommandContext) {
    guard id.kind == .integer else { return write(text: id) }
    writeSigned(Int64(bitPattern: id.word0 &- context.clientInteger))
    context.clientInteger = id.word0
  }

  /// Length and bytes.
  @inline(__always) mutating func write(text id: ClientOrderID) {
    write(id.length)
    var (left, words) = (id.length, (id.word0, id.word1, id.word2, id.word3, UInt64(id.tail)))
    while left >= 8 {
      writeFixed(words.0)
      (left, words) = (left &- 8, (words.1, words.2, words.3, words.4, 0))
    }
    for byte in 0..<left { write(UInt8(truncatingIfNeeded: words.0 &>> UInt64(8 &* byte))) }
  }
}

extension ByteReader {
  /// Reads a command that is packed whole, whose first byte was `head`.
  /// - Parameter entry: `blank`. It is filled where it lies: a copy would wait for every field that was just written.
  /// - Returns: false, and nothing is read, if it is another payload.
  package mutating func readPacked(
    head: UInt8, into entry: inout PackedEntry, _ context: inout CommandContext, at dot: Dot, stamp: Stamp
  ) throws(CodecError) -> Bool {
    switch head >> 4 {
    case EntryKind.order.rawValue:
      guard Self.fitsPacked(head & 8 != 0 ? context.shape : nextTwo ?? .max) else { return false }
      try readOrder(head, into: &entry, &context)
    case EntryKind.cancel.rawValue:
      entry.traits = UInt32(PackedEntry.Kind.cancel.rawValue)
      try readTarget(head, into: &entry, &context)
    case EntryKind.amend.rawValue:
      guard head & 8 == 0 else { return false }
      try readTarget(head, into: &entry, &context)
      try readChanges(into: &entry, &context)
    default: return false
    }
    (entry.stamp, entry.sequence, entry.origin) = (stamp.value, dot.sequence, dot.origin.value)
    entry.account = context.account.value
    return true
  }

  /// Whether a shape is valid, and describes an order without stop, expiry, display, `firstDot` or quote value.
  @inline(__always) private static func fitsPacked(_ shape: UInt16) -> Bool {
    shape & 2 == 0 && shape & 12 != 12 && shape &>> 4 & 7 <= SelfTradePrevention.decrement.rawValue
      && shape &>> 8 <= ClientOrderID.Kind.text.rawValue
  }

  @inline(__always) private mutating func readOrder(
    _ head: UInt8, into entry: inout PackedEntry, _ context: inout CommandContext
  ) throws(CodecError) {
    try readShape(head, &context)
    try readPlace(head, &context)
    entry.traits = UInt32(PackedEntry.Kind.order.rawValue) | OrderFlags(shape: context.shape, head: head).bits &<< 8
    (entry.named, entry.namedOrigin) = (context.instrument.sequence, context.instrument.origin.value)
    entry.priceTicks = context.priceTicks
    entry.lots = try readSigned("quantity")
    let kind = context.shape &>> 8
    if kind == ClientOrderID.Kind.none.rawValue { return }
    entry.name = try readClientOrderID(kind == ClientOrderID.Kind.integer.rawValue ? .integer : .text, &context)
    entry.time = try readClientTime(&context)
  }

  @inline(__always) private mutating func readTarget(
    _ head: UInt8, into entry: inout PackedEntry, _ context: inout CommandContext
  ) throws(CodecError) {
    guard head & 8 == 0 else { throw .invalid(field: "target flags") }
    try readAccount(same: head & 4 != 0, &context)
    if head & 1 != 0 {
      guard let kind = ClientOrderID.Kind(rawValue: try readByte("client order id kind")), kind != .none else {
        throw .invalid(field: "client order id kind")
      }
      entry.name = try readClientOrderID(kind, &context)
    } else {
      let target = try readTarget("target", &context)
      (entry.named, entry.namedOrigin) = (target.sequence, target.origin.value)
    }
    if head & 2 != 0 {
      entry.time = try readVarint("target stamp")
      guard entry.time != 0 else { throw .invalid(field: "target stamp") }
    }
  }

  /// The rest of an amend.
  @inline(__always) private mutating func readChanges(
    into entry: inout PackedEntry, _ context: inout CommandContext
  ) throws(CodecError) {
    let flags = try readByte("amend flags")
    guard flags >> 4 == 0, flags & 0b0110 != 0b0100 else { throw .invalid(field: "amend flags") }
    entry.traits = UInt32(PackedEntry.Kind.amend.rawValue) | UInt32(flags) &<< PackedEntry.Trait.shift
    if entry.givesPrice {
      context.priceTicks &+= try readSigned("price")
      entry.priceTicks = context.priceTicks
    }
    if entry.givesQuantity { entry.lots = try readSigned("quantity") }
  }
}
