import Primitives

/// Kind of a payload, in the upper four bits of its first byte. The numbers are part of format 1 for ever.
public enum PayloadKind: UInt8, Sendable, CaseIterable {
  case instrument = 1
  case order = 2
  case cancel = 3
  case amend = 4
  case cancelAll = 5
  case fill = 6
  case checkpoint = 7
  case transfer = 8
  case change = 9
  case cancelAfter = 10
  case tick = 11
}

/// The state after the last payload of a run; the next payload encodes only the differences.
///
/// `docs/internals/formats.md` says every byte of format 1. Canonical: there is one encoding of a run of commands, and
/// the decoder refuses any other. Both move through the same states, so a context belongs to one run in one direction.
/// "Same" must be used where it applies. `Command.canonical` clears fields that the format cannot hold.
public struct CommandContext: Sendable {
  public var instrument = Dot.none
  public var account = AccountID(0)
  public var priceTicks: Int64 = 0
  public var shape: UInt16 = 0
  public var clientInteger: UInt64 = 0
  public var clientTimeMilliseconds: UInt64 = 0
  public var target = Dot.none
  public init() {}

  /// A limit order, immediate or cancel, with no other property; one that rests has shape 0.
  static var immediateShape: UInt16 { UInt16(TimeInForce.immediateOrCancel.rawValue) << 2 }
}

extension Order {
  /// Type, time-in-force, self-trade prevention, post-only; client order id kind, display, first dot, age, quote value:
  /// what two orders of one client usually share.
  @usableFromInline var shape: UInt16 {
    let low =
      UInt16(type.rawValue) | UInt16(timeInForce.rawValue) << 2 | UInt16(selfTradePrevention.rawValue) << 4
      | (postOnly ? 1 << 7 : 0)
    return low | UInt16(clientOrderID.kind.rawValue) << 8 | (displayLots != 0 ? 1 << 10 : 0)
      | (firstWord == 0 ? 0 : voidAge == 0 ? 1 << 11 : 3 << 11) | (quoteValue != 0 ? 1 << 13 : 0)
  }
}

extension Command {
  /// The command as every reader of its bytes sees it: fields that its other fields give no meaning are cleared.
  ///
  /// A writer MUST continue with this form after logging a command, or its book differs from all others.
  public var canonical: Command {
    switch self {
    case .instrument, .transfer, .change, .cancelAfter, .tick: return self
    case .order(var order):
      if order.type == .limit || order.type == .market { order.stopPriceTicks = 0 }
      if order.timeInForce != .goodTillDate { order.expiry = .zero }
      if order.clientOrderID.isNone { order.clientTimeMilliseconds = 0 }
      if order.firstWord == 0 { order.voidAge = 0 }
      return .order(order)
    case .cancel(var cancel):
      cancel.target = cancel.target.canonical
      return .cancel(cancel)
    case .amend(var amend):
      amend.target = amend.target.canonical
      if amend.quantityLots == nil { amend.quantityMeaning = .total }
      return .amend(amend)
    case .cancelAll(var all):
      if all.instrument.isNone { all.instrument = .none }
      return .cancelAll(all)
    }
  }
}

extension OrderReference {
  /// An empty client order id names nothing, and so does the dot that names nothing.
  fileprivate var canonical: OrderReference { self == .client(.none) ? .dot(.none) : self }
}

extension ByteCursor {
  /// The maximum size of an order that is packed whole: head, shape, instrument, account, price and quantity.
  public static var orderBytesMax: Int { 48 }

  /// Writes an order that is packed whole, as `ByteWriter.write(command:_:)` does.
  /// - Precondition: it is one, and there is room for `orderBytesMax`.
  public mutating func write(order entry: UnsafePointer<PackedEntry>, _ context: inout CommandContext) {
    writeStart(
      entry.pointee.side, entry.pointee.kind == .limit ? 0 : CommandContext.immediateShape, entry.pointee.namedDot,
      AccountID(entry.pointee.account), entry.pointee.priceTicks, entry.pointee.lots, &context)
  }

  @inline(__always) fileprivate mutating func writeStart(
    _ side: Side, _ shape: UInt16, _ instrument: Dot, _ account: AccountID, _ priceTicks: Int64,
    _ quantityLots: Int64, _ context: inout CommandContext
  ) {
    let sameInstrument = instrument == context.instrument
    let sameAccount = account == context.account
    let sameShape = shape == context.shape
    write(
      PayloadKind.order.rawValue << 4 | side.rawValue | (sameInstrument ? 2 : 0) | (sameAccount ? 4 : 0)
        | (sameShape ? 8 : 0))
    if !sameShape { writeFixed(shape) }
    if !sameInstrument {
      writeVarint(UInt64(instrument.origin.value))
      writeVarint(instrument.sequence)
    }
    if !sameAccount { writeVarint(account.value) }
    writeSigned(priceTicks &- context.priceTicks)
    writeSigned(quantityLots)
    context.instrument = instrument
    context.account = account
    context.shape = shape
    context.priceTicks = priceTicks
  }
}

extension ByteWriter {
  /// Writes `command.canonical`.
  public mutating func write(command: Command, _ context: inout CommandContext) {
    switch command {
    case .instrument(let instrument):
      write(PayloadKind.instrument.rawValue << 4 | (instrument.funding == nil ? 0 : 1))
      write(instrument)
      instrument.funding?.write(to: &self)
    case .transfer(let transfer): writeKind(PayloadKind.transfer.rawValue << 4, transfer)
    case .change(let change): writeKind(PayloadKind.change.rawValue << 4, change)
    case .cancelAfter(let after): writeKind(PayloadKind.cancelAfter.rawValue << 4, after)
    case .tick: write(PayloadKind.tick.rawValue << 4)
    case .order(let order): write(order, &context)
    case .cancel(let cancel):
      write(.cancel, cancel.target, cancel.targetStamp, cancel.account, &context)
    case .amend(let amend):
      write(.amend, amend.target, amend.targetStamp, amend.account, &context)
      write(
        (amend.priceTicks != nil ? 1 : 0) | (amend.quantityLots != nil ? 2 : 0)
          | (amend.quantityLots != nil && amend.quantityMeaning == .open ? 4 : 0) | (amend.forfeitsPriority ? 8 : 0))
      if let price = amend.priceTicks {
        writeSigned(price &- context.priceTicks)
        context.priceTicks = price
      }
      if let quantity = amend.quantityLots { writeSigned(quantity) }
    case .cancelAll(let all):
      let sameAccount = all.account == context.account
      let flags: UInt8 = (all.firstStamp != .zero ? 1 : 0) | (all.instrument.isNone ? 2 : 0) | (sameAccount ? 4 : 0)
      write(PayloadKind.cancelAll.rawValue << 4 | flags)
      if !sameAccount { writeVarint(all.account.value) }
      context.account = all.account
      if !all.instrument.isNone { write(all.instrument) }
      if all.firstStamp != .zero { writeVarint(all.firstStamp.value) }
    }
  }

  /// Symbol, tick, lot.
  package mutating func write(_ instrument: Instrument) {
    writePrefixed(instrument.symbol.utf8)
    for increment in [instrument.tick, instrument.lot] {
      writeVarint(increment.mantissa)
      write(increment.scale)
    }
  }

  /// Writes what is packed whole, as `write(command:_:)` does.
  /// - Precondition: it is a command.
  public mutating func write(packed entry: UnsafePointer<PackedEntry>, _ context: inout CommandContext) {
    if entry.pointee.isOrder {
      write(atMost: ByteCursor.orderBytesMax) { $0.write(order: entry, &context) }
    } else if entry.pointee.kind == .cancel {
      let cancel = entry.pointee.cancel
      write(.cancel, cancel.target, cancel.targetStamp, cancel.account, &context)
    } else {
      write(command: .amend(entry.pointee.amend), &context)
    }
  }

  private mutating func write(_ order: Order, _ context: inout CommandContext) {
    write(atMost: ByteCursor.orderBytesMax) { out in
      out.writeStart(
        order.side, order.shape, order.instrument, order.account, order.priceTicks, order.quantityLots, &context)
    }
    if order.type == .stop || order.type == .stopLimit { writeSigned(order.stopPriceTicks &- order.priceTicks) }
    if order.displayLots != 0 { writeSigned(order.displayLots) }
    if order.quoteValue != 0 { writeSigned(order.quoteValue) }
    if order.timeInForce == .goodTillDate { writeVarint(order.expiry.value) }
    write(order.clientOrderID, &context)
    if !order.clientOrderID.isNone {
      writeSigned(Int64(bitPattern: order.clientTimeMilliseconds &- context.clientTimeMilliseconds))
      context.clientTimeMilliseconds = order.clientTimeMilliseconds
    }
    if order.firstWord != 0 {
      write(order.firstDot.origin)
      writeSigned(Int64(bitPattern: order.firstDot.sequence &- context.target.sequence))
      context.target = order.firstDot
      if order.voidAge != 0 { writeVarint(order.voidAge) }
    }
  }

  /// The id itself; its kind is written elsewhere.
  private mutating func write(_ id: ClientOrderID, _ context: inout CommandContext) {
    switch id.kind {
    case .none: break
    case .integer:
      let integer = id.integer ?? 0
      writeSigned(Int64(bitPattern: integer &- context.clientInteger))
      context.clientInteger = integer
    case .text: writePrefixed(id.utf8)
    }
  }

  private mutating func write(
    _ kind: PayloadKind, _ target: OrderReference, _ targetStamp: Stamp, _ account: AccountID,
    _ context: inout CommandContext
  ) {
    let sameAccount = account == context.account
    let target = target.canonical
    var head = kind.rawValue << 4 | (targetStamp != .zero ? 2 : 0) | (sameAccount ? 4 : 0)
    if case .client = target { head |= 1 }
    write(head)
    if !sameAccount { writeVarint(account.value) }
    context.account = account
    switch target {
    case .dot(let dot):
      write(dot.origin)
      writeSigned(Int64(bitPattern: dot.sequence &- context.target.sequence))
      context.target = dot
    case .client(let id):
      write(id.kind.rawValue)
      write(id, &context)
    }
    if targetStamp != .zero { writeVarint(targetStamp.value) }
  }
}

extension ByteReader {
  /// Reads the payload whose first byte was `head`; nil if it is of a kind that only the log has.
  public mutating func readCommand(head: UInt8, _ context: inout CommandContext) throws(CodecError) -> Command? {
    guard let kind = PayloadKind(rawValue: head >> 4) else {
      throw .unknown(field: "payload kind", value: UInt64(head >> 4))
    }
    switch kind {
    case .instrument:
      guard head & 14 == 0 else { throw .invalid(field: "instrument flags") }
      var instrument = try readInstrument()
      if head & 1 != 0 { instrument.funding = try Funding(from: &self) }
      return .instrument(instrument)
    case .transfer: return .transfer(try readRecord(head))
    case .change: return .change(try readRecord(head))
    case .cancelAfter: return .cancelAfter(try readRecord(head))
    case .tick:
      guard head & 15 == 0 else { throw .invalid(field: "command flags") }
      return .tick
    case .order: return .order(try readOrder(head, &context))
    case .cancel:
      let (target, stamp) = try readTarget(head, &context)
      return .cancel(Cancel(account: context.account, target: target, targetStamp: stamp))
    case .amend: return .amend(try readAmend(head, &context))
    case .cancelAll: return .cancelAll(try readCancelAll(head, &context))
    case .fill, .checkpoint: return nil
    }
  }

  /// A command that has no flags, and shares nothing with the one before.
  @inline(never) private mutating func readRecord<Record: ByteRecord>(_ head: UInt8) throws(CodecError) -> Record {
    guard head & 15 == 0 else { throw .invalid(field: "command flags") }
    return try Record(from: &self)
  }

  private mutating func readCancelAll(_ head: UInt8, _ context: inout CommandContext) throws(CodecError) -> CancelAll {
    guard head & 8 == 0 else { throw .invalid(field: "cancel-all flags") }
    try readAccount(same: head & 4 != 0, &context)
    var all = CancelAll(account: context.account)
    if head & 2 == 0 {
      all.instrument = try readDot("instrument")
      guard !all.instrument.isNone else { throw .invalid(field: "instrument") }
    }
    if head & 1 != 0 {
      all.firstStamp = Stamp(try readVarint("first stamp"))
      guard all.firstStamp != .zero else { throw .invalid(field: "first stamp") }
    }
    return all
  }

  private mutating func readAccount(same: Bool, _ context: inout CommandContext) throws(CodecError) {
    if same { return }
    let account = AccountID(try readVarint("account"))
    guard account != context.account else { throw .invalid(field: "account") }
    context.account = account
  }

  package mutating func readInstrument() throws(CodecError) -> Instrument {
    Instrument(symbol: try readSymbol(), tick: try readIncrement(), lot: try readIncrement())
  }

  package mutating func readSymbol() throws(CodecError) -> Symbol {
    let utf8 = try readPrefixed("symbol", max: Limits.symbolBytesMax)
    guard let symbol = Symbol(String(decoding: utf8, as: UTF8.self)) else { throw .invalid(field: "symbol") }
    return symbol
  }

  package mutating func readClientOrderID() throws(CodecError) -> ClientOrderID {
    let utf8 = try readPrefixed("client order id", max: Limits.clientOrderIDBytesMax)
    guard let id = ClientOrderID(utf8: utf8) else { throw .invalid(field: "client order id") }
    return id
  }

  private mutating func readIncrement() throws(CodecError) -> Increment {
    guard let increment = Increment(mantissa: try readVarint("increment"), scale: try readByte("scale")) else {
      throw .invalid(field: "increment")
    }
    return increment
  }

  /// Reads an order that is packed whole, whose first byte was `head`; nil, and nothing is read, if it is another
  /// payload.
  @inline(__always) public mutating func readPackedOrder(
    head: UInt8, _ context: inout CommandContext, at dot: Dot, stamp: Stamp
  ) throws(CodecError) -> PackedEntry? {
    guard head >> 4 == PayloadKind.order.rawValue,
      (head & 8 != 0 ? context.shape : nextTwo ?? UInt16.max) & ~CommandContext.immediateShape == 0
    else { return nil }
    try readShape(head, &context)
    try readPlace(head, &context)
    return PackedEntry(
      orderIn: context.instrument, account: context.account, side: head & 1 == 0 ? .buy : .sell,
      isImmediate: context.shape != 0, priceTicks: context.priceTicks, quantityLots: try readSigned("quantity"),
      at: dot, stamp: stamp)
  }

  @inline(__always) private mutating func readShape(
    _ head: UInt8, _ context: inout CommandContext
  ) throws(CodecError) {
    if head & 8 != 0 { return }
    let shape: UInt16 = try readFixed("order shape")
    guard shape != context.shape, shape >> 14 == 0, shape >> 11 & 3 != 2 else { throw .invalid(field: "order shape") }
    context.shape = shape
  }

  @inline(__always) private mutating func readPlace(
    _ head: UInt8, _ context: inout CommandContext
  ) throws(CodecError) {
    if head & 2 == 0 {
      let instrument = try readDot("instrument")
      guard instrument != context.instrument else { throw .invalid(field: "instrument") }
      context.instrument = instrument
    }
    try readAccount(same: head & 4 != 0, &context)
    context.priceTicks = context.priceTicks &+ (try readSigned("price"))
  }

  private mutating func readOrder(_ head: UInt8, _ context: inout CommandContext) throws(CodecError) -> Order {
    try readShape(head, &context)
    let shape = context.shape
    guard let type = OrderType(rawValue: UInt8(shape & 3)),
      let timeInForce = TimeInForce(rawValue: UInt8(shape >> 2 & 3)),
      let selfTrade = SelfTradePrevention(rawValue: UInt8(shape >> 4 & 7)),
      let idKind = ClientOrderID.Kind(rawValue: UInt8(shape >> 8 & 3))
    else { throw .invalid(field: "order shape") }
    try readPlace(head, &context)
    let price = context.priceTicks
    var order = Order(
      instrument: context.instrument, account: context.account, side: head & 1 == 0 ? .buy : .sell, type: type,
      timeInForce: timeInForce, priceTicks: price, quantityLots: try readSigned("quantity"),
      selfTradePrevention: selfTrade, postOnly: shape & (1 << 7) != 0)
    if type == .stop || type == .stopLimit { order.stopPriceTicks = price &+ (try readSigned("stop price")) }
    if shape & (1 << 10) != 0 {
      order.displayLots = try readSigned("display quantity")
      guard order.displayLots != 0 else { throw .invalid(field: "display quantity") }
    }
    if shape & (1 << 13) != 0 {
      order.quoteValue = try readSigned("quote value")
      guard order.quoteValue != 0, shape & (1 << 10) == 0 else { throw .invalid(field: "quote value") }
    }
    if timeInForce == .goodTillDate { order.expiry = Stamp(try readVarint("expiry")) }
    order.clientOrderID = try readClientOrderID(idKind, &context)
    if idKind != .none {
      let delta = UInt64(bitPattern: try readSigned("client time"))
      context.clientTimeMilliseconds &+= delta
      order.clientTimeMilliseconds = context.clientTimeMilliseconds
    }
    if shape & (1 << 11) != 0 { order.firstDot = try readFirstDot(&context) }
    if shape & (1 << 12) != 0 {
      let age = try readVarint("void age")
      guard (1...Order.voidAgeMax).contains(age) else { throw .invalid(field: "void age") }
      order.voidAge = age
    }
    return order
  }

  private mutating func readFirstDot(_ context: inout CommandContext) throws(CodecError) -> Dot {
    let origin = try readOrigin("first dot")
    let sequence = context.target.sequence &+ UInt64(bitPattern: try readSigned("first dot"))
    context.target = Dot(origin: origin, sequence: sequence)
    guard Order.mayBeFirst(context.target) else { throw .invalid(field: "first dot") }
    return context.target
  }

  private mutating func readClientOrderID(
    _ kind: ClientOrderID.Kind, _ context: inout CommandContext
  ) throws(CodecError) -> ClientOrderID {
    switch kind {
    case .none: return .none
    case .integer:
      context.clientInteger &+= UInt64(bitPattern: try readSigned("client order id"))
      return ClientOrderID(context.clientInteger)
    case .text: return try readTextID()
    }
  }

  mutating func readTextID() throws(CodecError) -> ClientOrderID {
    let utf8 = try readPrefixed("client order id", max: Limits.clientOrderIDBytesMax)
    guard let id = ClientOrderID(utf8: utf8), id.kind == .text else { throw .invalid(field: "client order id") }
    return id
  }

  private mutating func readTarget(
    _ head: UInt8, _ context: inout CommandContext
  ) throws(CodecError) -> (OrderReference, Stamp) {
    guard head & 8 == 0 else { throw .invalid(field: "target flags") }
    try readAccount(same: head & 4 != 0, &context)
    let target: OrderReference
    if head & 1 != 0 {
      guard let kind = ClientOrderID.Kind(rawValue: try readByte("client order id kind")), kind != .none else {
        throw .invalid(field: "client order id kind")
      }
      target = .client(try readClientOrderID(kind, &context))
    } else {
      let origin = try readOrigin("target")
      let sequence = context.target.sequence &+ UInt64(bitPattern: try readSigned("target"))
      context.target = Dot(origin: origin, sequence: sequence)
      target = .dot(context.target)
    }
    var stamp = Stamp.zero
    if head & 2 != 0 {
      stamp = Stamp(try readVarint("target stamp"))
      guard stamp != .zero else { throw .invalid(field: "target stamp") }
    }
    return (target, stamp)
  }

  private mutating func readAmend(_ head: UInt8, _ context: inout CommandContext) throws(CodecError) -> Amend {
    let (target, stamp) = try readTarget(head, &context)
    let flags = try readByte("amend flags")
    guard flags >> 4 == 0, flags & 0b0110 != 0b0100 else { throw .invalid(field: "amend flags") }
    var price: Int64?
    if flags & 1 != 0 {
      let value = context.priceTicks &+ (try readSigned("price"))
      context.priceTicks = value
      price = value
    }
    var quantity: Int64?
    if flags & 2 != 0 { quantity = try readSigned("quantity") }
    return Amend(
      account: context.account, target: target, targetStamp: stamp, priceTicks: price, quantityLots: quantity,
      quantityMeaning: flags & 4 != 0 ? .open : .total, forfeitsPriority: flags & 8 != 0)
  }
}
