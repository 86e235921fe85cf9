import Primitives

/// The type of an entry's payload, stored in the upper four bits of its first byte. Format 1 fixes these numbers for
/// ever.
@usableFromInline package enum EntryKind: UInt8, Sendable, CaseIterable {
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
  /// From here on, kinds occur only with `fixedFlags`, as `0xC1` to `0xC4`, or as one of the heads below.
  case adoptRules = 12
  case rememberIDs = 13
  case account = 14
  case list = 15

  static var lockPayoutsHead: UInt8 { 0xD1 }
  static var reconcileHead: UInt8 { 0xD2 }
  static var rememberTransfersHead: UInt8 { 0xD3 }
  static var requestHead: UInt8 { 0xD4 }
  static var replaceHead: UInt8 { 0xF2 }

  /// The flags that every head of a kind from 12 on has. A list has one, because `0xF0` begins an author.
  var fixedFlags: UInt8 { self == .list ? 1 : 0 }
}

/// The state after the last payload of a run; the next payload encodes only the differences.
///
/// `docs/internals/formats.md` says every byte of format 1. Canonical: there is one encoding of a run of commands, and
/// the decoder refuses any other. Both move through the same states, so a context belongs to one run in one direction.
/// "Same" must be used where it applies. `EngineCommand.canonical` clears fields that the format cannot hold.
@usableFromInline package struct CommandContext: Sendable {
  public var instrument = Dot.none
  public var account = AccountID(0)
  public var priceTicks: Int64 = 0
  public var shape: UInt16 = 0
  public var clientInteger: UInt64 = 0
  public var clientTimeMilliseconds: UInt64 = 0
  public var target = Dot.none
  public init() {}
}

extension Order {
  /// The properties that two orders of one client usually share: type, time-in-force, self-trade prevention, post-only;
  /// client order id kind, display, `firstDot`, age, quote value and protection.
  @usableFromInline var shape: UInt16 {
    OrderFlags(self).shape | UInt16(clientOrderID.kind.rawValue) << 8 | (displayLots != 0 ? 1 << 10 : 0)
      | (firstWord == 0 ? 0 : voidAge == 0 ? 1 << 11 : 3 << 11) | (quoteValue != 0 ? 1 << 13 : 0)
      | (protection.isNone ? 0 : 1 << 14)
  }
}

extension OrderFlags {
  /// The low byte of an order's shape.
  @inline(__always) var shape: UInt16 {
    UInt16(truncatingIfNeeded: bits &>> 4 & 3 | bits & 12 | bits &>> 2 & 0x70 | (bits & 2) &<< 6)
  }

  /// - Parameter head: the order's first byte, which has its side.
  @inline(__always) init(shape: UInt16, head: UInt8) {
    let shape = UInt32(shape)
    bits = UInt32(head & 1) | (shape & 3) &<< 4 | shape & 12 | (shape & 0x70) &<< 2 | shape &>> 6 & 2
  }
}

extension EngineCommand {
  /// The command as every reader of its bytes sees it: fields that its other fields give no meaning are cleared.
  ///
  /// A writer MUST continue with this form after logging a command, or its book differs from all others.
  package var canonical: EngineCommand {
    switch self {
    case .instrument, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers, .adoptRules, .account,
      .lockPayouts,
      .reconcile:
      return self
    case .list(var list):
      if list.clientID.isNone { list.clientTimeMilliseconds = 0 }
      if list.firstDot.isNone { list.firstDot = .none }
      return .list(list)
    case .replace(var replacement):
      replacement.cancel.target = replacement.cancel.target.canonical
      if replacement.firstDot.isNone { replacement.firstDot = .none }
      return .replace(replacement)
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
  /// An empty client order id refers to no order, so it is equivalent to the empty order id.
  fileprivate var canonical: OrderReference { self == .client(.none) ? .dot(.none) : self }
}

extension ByteWriter {
  /// Writes `command.canonical`.
  package mutating func write(command: EngineCommand, _ context: inout CommandContext) {
    if case let id = command.requestID, id != 0 {
      write(EntryKind.requestHead)
      writeFixed(id)
    }
    switch command {
    case .instrument(let instrument):
      write(EntryKind.instrument.rawValue << 4 | (instrument.funding == nil ? 0 : 1))
      write(instrument)
      instrument.withExactFees(false).funding?.write(to: &self)
    case .transfer(let transfer): writeKind(EntryKind.transfer.rawValue << 4, transfer)
    case .change(let change):
      let flags: UInt8 = (change.makesFeesExact ? 1 : 0) | (change.terms.isEmpty ? 0 : 2)
      writeKind(EntryKind.change.rawValue << 4 | flags, change)
      if !change.terms.isEmpty { change.terms.write(to: &self) }
    case .rememberIDs(let count): writeKind(EntryKind.rememberIDs.rawValue << 4, count)
    case .rememberTransfers(let seconds): writeKind(EntryKind.rememberTransfersHead, seconds)
    case .lockPayouts(let incident): writeKind(EntryKind.lockPayoutsHead, incident)
    case .reconcile(let incident): writeKind(EntryKind.reconcileHead, incident)
    case .cancelAfter(let after): writeKind(EntryKind.cancelAfter.rawValue << 4, after)
    case .account(let change): writeKind(EntryKind.account.rawValue << 4, change)
    case .list:
      if case .list(let list) = command.canonical { writeKind(EntryKind.list.rawValue << 4 | 1, list) }
    case .replace(let replacement): writeKind(EntryKind.replaceHead, replacement)
    case .tick: write(EntryKind.tick.rawValue << 4)
    case .adoptRules(let rules):
      write(EntryKind.adoptRules.rawValue << 4 | (rules.version - 4))
      rules.budget?.write(to: &self)
    case .order(let order): write(order, &context)
    case .cancel(let cancel): write(PackedEntry(cancel, .none, .zero), &context)
    case .amend(let amend):
      if amend.renames { writeKind(EntryKind.amend.rawValue << 4 | 8, amend.newClientOrderID) }
      write(PackedEntry(amend, .none, .zero), &context)
    case .cancelAll(let all):
      let sameAccount = all.account == context.account
      let flags: UInt8 = (all.firstStamp != .zero ? 1 : 0) | (all.instrument.isNone ? 2 : 0) | (sameAccount ? 4 : 0)
      write(EntryKind.cancelAll.rawValue << 4 | flags)
      if !sameAccount { writeVarint(all.account.value) }
      context.account = all.account
      if !all.instrument.isNone { write(all.instrument) }
      if all.firstStamp != .zero { writeVarint(all.firstStamp.value) }
    }
  }

  /// Symbol, tick, lot.
  mutating func write(_ instrument: Instrument) {
    instrument.symbol.write(to: &self)
    for increment in [instrument.tick, instrument.lot] {
      writeVarint(increment.mantissa)
      write(increment.scale)
    }
  }

  /// Writes what is packed whole, as `write(command:_:)` does.
  /// - Precondition: it is a command.
  @usableFromInline package mutating func write(
    packed entry: UnsafePointer<PackedEntry>, _ context: inout CommandContext
  ) {
    write(atMost: ByteCursor.orderBytesMax) { $0.write(packed: entry, &context) }
  }

  private mutating func write(_ entry: PackedEntry, _ context: inout CommandContext) {
    withUnsafePointer(to: entry) { write(packed: $0, &context) }
  }

  private mutating func write(_ order: Order, _ context: inout CommandContext) {
    write(atMost: 2 * ByteCursor.orderBytesMax) { out in
      out.writeStart(
        order.side, order.shape, order.instrument, order.account, order.priceTicks, order.quantityLots, &context)
      if order.type == .stop || order.type == .stopLimit { out.writeSigned(order.stopPriceTicks &- order.priceTicks) }
      if order.displayLots != 0 { out.writeSigned(order.displayLots) }
      if order.quoteValue != 0 { out.writeSigned(order.quoteValue) }
      if !order.protection.isNone { out.writeVarint(UInt64(order.protection.word)) }
      if order.timeInForce == .goodTillDate { out.writeVarint(order.expiry.value) }
      out.write(order.clientOrderID, madeAt: order.clientTimeMilliseconds, &context)
      guard order.firstWord != 0 else { return }
      out.write(target: order.firstDot, &context)
      if order.voidAge != 0 { out.writeVarint(order.voidAge) }
    }
  }
}

extension ByteReader {
  /// Reads the payload whose first byte was `head`; nil if it is of a kind that only the log has.
  package mutating func readCommand(head: UInt8, _ context: inout CommandContext) throws(CodecError) -> EngineCommand? {
    var packed = PackedEntry.blank
    if try readPacked(head: head, into: &packed, &context, at: .none, stamp: .zero) { return packed.unpacked }
    if head == EntryKind.adoptRules.rawValue << 4 | 1 { return .adoptRules(.budgets(try StepBudget(from: &self))) }
    if head == EntryKind.adoptRules.rawValue << 4 | 2 { return .adoptRules(.version6(try StepBudget(from: &self))) }
    if head == EntryKind.adoptRules.rawValue << 4 | 3 { return .adoptRules(.version7(try StepBudget(from: &self))) }
    if head == EntryKind.adoptRules.rawValue << 4 | 4 { return .adoptRules(.version8(try StepBudget(from: &self))) }
    if head == EntryKind.requestHead { return try readRequest(&context) }
    if head == EntryKind.replaceHead { return .replace(try Replacement(from: &self)) }
    if head == EntryKind.rememberTransfersHead { return .rememberTransfers(seconds: try readVarint("retention")) }
    if head == EntryKind.lockPayoutsHead { return .lockPayouts(try Incident(from: &self)) }
    if head == EntryKind.reconcileHead { return .reconcile(try Incident(from: &self)) }
    guard let kind = EntryKind(rawValue: head >> 4),
      kind.rawValue < EntryKind.adoptRules.rawValue || head & 15 == kind.fixedFlags
    else {
      throw .unknown(field: "payload kind", value: UInt64(head >> 4))
    }
    switch kind {
    case .instrument:
      guard head & 14 == 0 else { throw .invalid(field: "instrument flags") }
      var instrument = try readInstrument()
      if head & 1 != 0 { instrument.funding = try Funding(from: &self) }
      guard !instrument.hasExactFees else { throw .invalid(field: "fee rate") }
      return .instrument(instrument)
    case .transfer: return .transfer(try readRecord(head))
    case .change:
      var change: InstrumentChange = try readRecord(head & ~3)
      change.makesFeesExact = head & 1 != 0
      if head & 2 != 0 { change.terms = try TradingTermsChange(from: &self) }
      guard change.terms.isEmpty == (head & 2 == 0) else { throw .invalid(field: "command flags") }
      return .change(change)
    case .cancelAfter: return .cancelAfter(try readRecord(head))
    case .rememberIDs: return .rememberIDs(atMost: try readRecord(head))
    case .account: return .account(try readRecord(head))
    case .list:
      let list: ListEntry = try readRecord(head & ~1)
      guard EngineCommand.list(list).canonical == .list(list) else { throw .invalid(field: "list") }
      return .list(list)
    case .tick, .adoptRules:
      guard head & 15 == 0 else { throw .invalid(field: "command flags") }
      return kind == .tick ? .tick : .adoptRules(.shares)
    case .order: return .order(try readOrder(head, &context))
    case .amend: return .amend(try readRenaming(head, &context))
    case .cancel: preconditionFailure("a cancel is always packed")
    case .cancelAll: return .cancelAll(try readCancelAll(head, &context))
    case .fill, .checkpoint: return nil
    }
  }

  /// A command that has no flags, and shares nothing with the one before.
  @inline(never) private mutating func readRecord<Record: ByteCodable>(_ head: UInt8) throws(CodecError) -> Record {
    guard head & 15 == 0 else { throw .invalid(field: "command flags") }
    return try Record(from: &self)
  }

  /// A request id, and then its command.
  private mutating func readRequest(_ context: inout CommandContext) throws(CodecError) -> EngineCommand {
    let id: UInt64 = try readFixed("request id")
    let head = try readByte("payload kind")
    guard id != 0, head != EntryKind.requestHead,
      let command = try readCommand(head: head, &context)?.with(requestID: id),
      command.requestID == id
    else { throw .invalid(field: "request id") }
    return command
  }

  /// A new client order id, and then the rest of its amend as a command of its own.
  private mutating func readRenaming(_ head: UInt8, _ context: inout CommandContext) throws(CodecError) -> Amend {
    let id: ClientOrderID = try readRecord(head & ~8)
    let next = try readByte("payload kind")
    var packed = PackedEntry.blank
    guard !id.isNone, try readPacked(head: next, into: &packed, &context, at: .none, stamp: .zero),
      packed.kind == .amend
    else { throw .invalid(field: "amend flags") }
    var amend = packed.amend
    amend.newClientOrderID = id
    return amend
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

  @inline(__always) mutating func readAccount(same: Bool, _ context: inout CommandContext) throws(CodecError) {
    if same { return }
    let account = AccountID(try readShortVarint("account"))
    guard account != context.account else { throw .invalid(field: "account") }
    context.account = account
  }

  mutating func readInstrument() throws(CodecError) -> Instrument {
    Instrument(symbol: try readSymbol(), tick: try readIncrement(), lot: try readIncrement())
  }

  package mutating func readSymbol() throws(CodecError) -> Symbol {
    let count = Int(try readVarint("symbol", max: UInt64(Limits.symbolBytesMax)))
    guard let symbol = Symbol(bytes: try readRaw(count, "symbol")) else { throw .invalid(field: "symbol") }
    return symbol
  }

  package mutating func readClientOrderID() throws(CodecError) -> ClientOrderID {
    let count = Int(try readVarint("client order id", max: UInt64(Limits.clientOrderIDBytesMax)))
    guard let id = ClientOrderID(bytes: try readRaw(count, "client order id")) else {
      throw .invalid(field: "client order id")
    }
    return id
  }

  private mutating func readIncrement() throws(CodecError) -> Increment {
    guard let increment = Increment(mantissa: try readVarint("increment"), scale: try readByte("scale")) else {
      throw .invalid(field: "increment")
    }
    return increment
  }

  @inline(__always) mutating func readShape(
    _ head: UInt8, _ context: inout CommandContext
  ) throws(CodecError) {
    if head & 8 != 0 { return }
    let shape: UInt16 = try readFixed("order shape")
    guard shape != context.shape, shape >> 15 == 0, shape >> 11 & 3 != 2 else { throw .invalid(field: "order shape") }
    context.shape = shape
  }

  @inline(__always) mutating func readPlace(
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
    if shape & (1 << 14) != 0 {
      order.protection = try Protection(from: &self)
      guard !order.protection.isNone else { throw .invalid(field: "protection") }
    }
    if timeInForce == .goodTillDate { order.expiry = Stamp(try readVarint("expiry")) }
    order.clientOrderID = try readClientOrderID(idKind, &context)
    if idKind != .none { order.clientTimeMilliseconds = try readClientTime(&context) }
    if shape & (1 << 11) != 0 { order.firstDot = try readFirstDot(&context) }
    if shape & (1 << 12) != 0 {
      let age = try readVarint("void age")
      guard (1...Order.voidAgeMax).contains(age) else { throw .invalid(field: "void age") }
      order.voidAge = age
    }
    return order
  }

  private mutating func readFirstDot(_ context: inout CommandContext) throws(CodecError) -> Dot {
    let dot = try readTarget("first dot", &context)
    guard Order.mayBeFirst(dot) else { throw .invalid(field: "first dot") }
    return dot
  }

  @inline(__always) mutating func readTarget(
    _ field: StaticName, _ context: inout CommandContext
  ) throws(CodecError) -> Dot {
    let origin = try readOrigin(field)
    let sequence = context.target.sequence &+ UInt64(bitPattern: try readSigned(field))
    context.target = Dot(origin: origin, sequence: sequence)
    return context.target
  }

  @inline(__always) mutating func readClientTime(_ context: inout CommandContext) throws(CodecError) -> UInt64 {
    context.clientTimeMilliseconds &+= UInt64(bitPattern: try readSigned("client time"))
    return context.clientTimeMilliseconds
  }

  @inline(__always) mutating func readClientOrderID(
    _ kind: ClientOrderID.Kind, _ context: inout CommandContext
  ) throws(CodecError) -> ClientOrderID {
    switch kind {
    case .none: return .none
    case .integer:
      context.clientInteger &+= UInt64(bitPattern: try readSigned("client order id"))
      return ClientOrderID(context.clientInteger)
    case .text:
      // Bots send long ids. These go from the buffer to their place without a call.
      guard let two = nextTwo, ClientOrderID.isLong(Int(two & 0xFF)) else { return try readTextID() }
      let count = Int(try readByte("client order id"))
      return ClientOrderID(text: try readRaw(count, "client order id"))
    }
  }

  @inline(never) mutating func readTextID() throws(CodecError) -> ClientOrderID {
    let id = try readClientOrderID()
    guard id.kind == .text else { throw .invalid(field: "client order id") }
    return id
  }
}
