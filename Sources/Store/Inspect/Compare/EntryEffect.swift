import OrderBook
import Primitives

/// The part of an entry's outcome that `OrderOutcome` does not cover, according to one node's history tables.
package struct EntryEffect: Hashable, Sendable, ByteRecord {
  /// Whether it is a definition, transfer, change or cancel-after that took effect.
  package var isDone = false
  /// Set for a rejected command that is no order.
  package var rejection: RejectCause?
  /// With `rejection`: the order, instrument or first transfer concerned, if one is known.
  package var target = Dot.none
  /// The instrument of an order, or of an amend outside its band, with its present terms.
  package var listing: Listing?
  /// The money that an order locks now, together with the other leg of its OCO; nil if its instrument is not funded.
  package var locked: Amount?
  /// The order's own fee rate in each of its oldest fills.
  package var rates: [FeeRate] = []
  /// Its fees in all its fills; nil if its instrument is not funded.
  package var fees: Amount?
  /// Nil if it would be empty.
  package var controls: Controls?

  /// How an operator's controls affected the entry: its rebates, and the changes of terms that rejected or cancelled
  /// it.
  package struct Controls: Hashable, Sendable, ByteRecord {
    /// An order's rebates in all its fills.
    package var rebates: Amount?
    /// The changes whose terms rejected or cancelled it, oldest first. A band may have one for each end.
    package var changes: [AdminEntry] = []
    /// The price around which that band lay.
    package var lastTradeTicks: Int64?

    init() {}

    package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      (rebates, lastTradeTicks) = try (field(\.rebates), field(\.lastTradeTicks))
      changes = try field.list(\.changes, "changes", max: ComparisonQuery.partsMax)
    }
  }

  init() {}

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (isDone, rejection, target) = try (field(\.isDone), field(\.rejection), field(\.target))
    (listing, locked, fees) = try (field(\.listing), field(\.locked), field(\.fees))
    rates = try field.list(\.rates, "rates", max: OrderOutcome.fillsMax)
    controls = try field.optional(\.controls, if: field.reader.remaining > 0)
  }
}

extension Instrument {
  /// The money that an order with this many open lots locks; nil if the instrument is not funded, or if no account can
  /// hold that much.
  package func lock(_ side: Side, priceTicks: Int64, lots: Int64) -> Amount? {
    guard funding != nil else { return nil }
    let lots = UInt128(lots.magnitude)
    return side == .buy ? amount(ofValue: lots * UInt128(priceTicks.magnitude)) : Amount(lots: lots, of: lot)
  }
}
