extension OrderFill {

  func write(to writer: inout ByteWriter) {
    writer.writeSigned(priceTicks)
    writer.writeLots(quantityLots)
    writer.write(counterparty)
    writer.write(isMaker)
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(
      priceTicks: try reader.readSigned("fill price"), quantityLots: try reader.readLots("fill quantity"),
      counterparty: try reader.readSomeEntry("counterparty"), isMaker: try reader.readFlag("maker flag"))
  }
}

/// The new state of an entry that was submitted over this connection.
///
/// Frame `0x42`, node to client, is a list of at most `ClientLimits.updatesMax` updates, in the order in which they
/// happened. The node pushes them unless the client turns them off (frame `0x25`).
///
/// ```
/// entry id · state u8 · reason u8 · other entry id (or none) · open · filled · fills standing
/// · new fills: list of (price signed · quantity · counterparty order id · u8 1 = maker) · flags u8
/// ```
///
/// To maintain an order's list of fills, keep the first `fillsStanding` of the fills reported so far, and append
/// `newFills`. If `fillsStanding` is less than the number reported so far, a rollback has undone the other fills:
/// earlier entries arrived from another node, and the tentative results were recomputed.
public struct OrderUpdate: Hashable, Sendable {
  /// The id of the entry: an order, cancel, amend, cancel-all or instrument definition.
  public var entry: Dot
  /// The entry's state. A state from a later version appears as `pending`.
  public var state: EntryState {
    get { EntryState(rawValue: stateByte) ?? .pending }
    set { stateByte = newValue.rawValue }
  }
  var stateByte: UInt8
  /// Raw value of a `RejectCause` (rejected) or a `CancelCause` (cancelled); 0 for none.
  public var reason: UInt8
  /// The related order, if any: the original of a duplicate, or the target of a cancel or amend. Otherwise none.
  public var other: Dot
  public var openLots: Int64
  /// The total quantity of all fills that have not been rolled back, including the new fills.
  public var filledLots: Int64
  /// How many of the previously reported fills are still valid.
  public var fillsStanding: UInt64
  /// At most `ClientLimits.fillsMax`.
  public var newFills: [OrderFill]
  public var flags: Flags

  public struct Flags: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }
    /// A rollback has undone something that was reported before.
    public static let correction = Flags(rawValue: 1)
    /// Everything in this update is final.
    public static let final = Flags(rawValue: 2)
  }

  public init(
    entry: Dot, state: EntryState, reason: UInt8 = 0, other: Dot = .none, openLots: Int64 = 0, filledLots: Int64 = 0,
    fillsStanding: UInt64 = 0, newFills: [OrderFill] = [], flags: Flags = []
  ) {
    self.entry = entry
    stateByte = state.rawValue
    self.reason = reason
    self.other = other
    self.openLots = openLots
    self.filledLots = filledLots
    self.fillsStanding = fillsStanding
    self.newFills = newFills
    self.flags = flags
  }

  public var rejectCause: RejectCause? { state == .rejected && reason != 0 ? RejectCause(rawValue: reason) : nil }
  public var cancelCause: CancelCause? { state == .cancelled && reason != 0 ? CancelCause(rawValue: reason) : nil }

  func write(to writer: inout ByteWriter) {
    writer.write(entry)
    writer.write(stateByte)
    writer.write(reason)
    writer.write(other)
    writer.writeLots(openLots)
    writer.writeLots(filledLots)
    writer.writeVarint(fillsStanding)
    writer.writeList(newFills) { $1.write(to: &$0) }
    writer.write(flags.rawValue)
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    entry = try reader.readSomeEntry("entry")
    stateByte = try reader.readByte("state")
    reason = try reader.readByte("reason")
    other = try reader.readEntry("other order")
    openLots = try reader.readLots("open quantity")
    filledLots = try reader.readLots("filled quantity")
    fillsStanding = try reader.readVarint("fills standing")
    newFills = try reader.readList("new fills", max: ClientLimits.fillsMax, OrderFill.init)
    flags = Flags(rawValue: try reader.readByte("update flags"))
  }
}

extension ByteWriter {
  /// Appends as many update frames as are needed to keep each near `ClientLimits.updatesFrameBytesTarget`.
  ///
  /// An update with too many new fills is split into several updates, each with the same state and a part of the fills.
  public mutating func write(updates: [OrderUpdate]) {
    var body = ByteWriter()
    var count = 0
    func close(_ writer: inout ByteWriter) {
      guard count > 0 else { return }
      writer.writeFrame(type: Response.Kind.updates.rawValue) { writer in
        writer.writeVarint(UInt64(count))
        writer.write(body.bytes)
      }
      body.bytes.removeAll(keepingCapacity: true)
      count = 0
    }
    for update in updates {
      var part = update
      var rest = update.newFills[...]
      repeat {
        part.newFills = Array(rest.prefix(ClientLimits.fillsMax))
        rest = rest.dropFirst(ClientLimits.fillsMax)
        part.write(to: &body)
        count += 1
        part.fillsStanding += UInt64(part.newFills.count)
        if count == ClientLimits.updatesMax || body.count > ClientLimits.updatesFrameBytesTarget { close(&self) }
      } while !rest.isEmpty
    }
    close(&self)
  }
}
