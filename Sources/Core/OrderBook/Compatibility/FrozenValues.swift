import Primitives

// For programs written against 0.1.0 and 0.3.0, which may switch over these enums without a `default`.

/// The values of `RejectCause` that version 0.3.0 knows.
public enum RejectReason: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  case unknownInstrument = 1
  case invalidPrice, invalidQuantity, duplicateID, repeated, stale, unknownOrder, notOwner, notOpen, wouldTrade
  case invalidExpiry, invalidDisplay, invalidStop, invalidCombination, instrumentExists, tooManyInstruments, sealed
  case unsupported, clientTimeAhead, notionalOverflow, insufficientFunds, belowMinimum, notTrading, invalidAmount
  case invalidTransfer, invalidInstrument, notFunded, tooManyAssets, tooManyTransfers, tooManyCancelAfters
}

/// The values of `CancelCause` that version 0.3.0 knows.
public enum CancelReason: UInt8, Hashable, Sendable, CaseIterable {
  case requested = 1
  case immediateOrCancel, fillOrKill, market, selfTrade, cancelAll, tombstone, insufficientFunds, delisted, cancelAfter
}

/// The values of `TradingStatus` that version 0.3.0 knows.
public enum InstrumentStatus: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  case trading = 0
  case cancelOnly, delisted
}

extension TransferRecord {
  @_disfavoredOverload public init(_ transfer: Transfer, entry: Dot, stamp: Stamp, rejection: RejectReason?) {
    self.init(transfer, entry: entry, stamp: stamp, rejection: rejection.map(RejectCause.init(_:)))
  }

  /// The nearest case to `rejectCause`.
  public var rejection: RejectReason? {
    get { rejectCause?.nearest }
    set { rejectCause = newValue.map(RejectCause.init(_:)) }
  }
}

extension InstrumentChange {
  @_disfavoredOverload public init(
    instrument: Dot, status: InstrumentStatus? = nil, makerFee: FeeRate? = nil, takerFee: FeeRate? = nil,
    minNotional: Amount? = nil
  ) {
    let status = status.map(TradingStatus.init(_:))
    self.init(instrument: instrument, status: status, makerFee: makerFee, takerFee: takerFee, minNotional: minNotional)
  }

  /// The nearest case to `tradingStatus`.
  public var status: InstrumentStatus? {
    get { tradingStatus?.nearest }
    set { tradingStatus = newValue.map(TradingStatus.init(_:)) }
  }
}

extension Listing {
  @_disfavoredOverload public init(dot: Dot, instrument: Instrument, status: InstrumentStatus = .trading) {
    self.init(dot: dot, instrument: instrument, status: TradingStatus(status))
  }

  /// The nearest case to `tradingStatus`.
  public var status: InstrumentStatus {
    get { tradingStatus.nearest }
    set { tradingStatus = TradingStatus(newValue) }
  }
}
