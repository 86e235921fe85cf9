import Primitives

// For programs written against 0.1.0 and 0.3.0 that read an engine's tape.

/// The cases of `EngineEvent` that version 0.3.0 knows.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum OrderEvent: Hashable, Sendable {
  case accepted(order: Dot)
  case waiting(order: Dot, openLots: Int64)
  case triggered(order: Dot)
  case rested(order: Dot, openLots: Int64)
  case refreshed(order: Dot, visibleLots: Int64)
  case filled(Fill)
  case cancelled(order: Dot, reason: CancelReason, openLots: Int64)
  case expired(order: Dot, openLots: Int64)
  case reduced(order: Dot, lots: Int64, openLots: Int64)
  case amended(order: Dot, by: Dot, priceTicks: Int64, openLots: Int64, reducedLots: Int64)
  case rejected(entry: Dot, reason: RejectReason, order: Dot)
  case instrumentDefined(entry: Dot)
  case sized(order: Dot, quantityLots: Int64)
  case done(entry: Dot)

  fileprivate var engineEvent: EngineEvent {
    switch self {
    case .accepted(let order): .accepted(order: order)
    case .waiting(let order, let open): .waiting(order: order, openLots: open)
    case .triggered(let order): .triggered(order: order)
    case .rested(let order, let open): .rested(order: order, openLots: open)
    case .refreshed(let order, let visible): .refreshed(order: order, visibleLots: visible)
    case .filled(let fill): .filled(fill)
    case .cancelled(let order, let reason, let open):
      .cancelled(order: order, reason: CancelCause(reason), openLots: open)
    case .expired(let order, let open): .expired(order: order, openLots: open)
    case .reduced(let order, let lots, let open): .reduced(order: order, lots: lots, openLots: open)
    case .amended(let order, let by, let price, let open, let reduced):
      .amended(order: order, by: by, priceTicks: price, openLots: open, reducedLots: reduced)
    case .rejected(let entry, let reason, let order): .rejected(entry: entry, reason: RejectCause(reason), order: order)
    case .instrumentDefined(let entry): .instrumentDefined(entry: entry)
    case .sized(let order, let quantity): .sized(order: order, quantityLots: quantity)
    case .done(let entry): .done(entry: entry)
    }
  }
}

extension EngineEvent {
  /// Nil for an event that changes nothing that version 0.3.0 knows.
  fileprivate var nearest: OrderEvent? {
    switch self {
    case .tracking, .held, .released: nil
    case .adjusted(let order, let price, let open, let reduced):
      .amended(order: order, by: order, priceTicks: price, openLots: open, reducedLots: reduced)
    case .accepted(let order): .accepted(order: order)
    case .waiting(let order, let open): .waiting(order: order, openLots: open)
    case .triggered(let order): .triggered(order: order)
    case .rested(let order, let open): .rested(order: order, openLots: open)
    case .refreshed(let order, let visible): .refreshed(order: order, visibleLots: visible)
    case .filled(let fill): .filled(fill)
    case .cancelled(let order, let reason, let open): .cancelled(order: order, reason: reason.nearest, openLots: open)
    case .expired(let order, let open): .expired(order: order, openLots: open)
    case .reduced(let order, let lots, let open): .reduced(order: order, lots: lots, openLots: open)
    case .amended(let order, let by, let price, let open, let reduced):
      .amended(order: order, by: by, priceTicks: price, openLots: open, reducedLots: reduced)
    case .rejected(let entry, let reason, let order): .rejected(entry: entry, reason: reason.nearest, order: order)
    case .instrumentDefined(let entry, _): .instrumentDefined(entry: entry)
    case .sized(let order, let quantity): .sized(order: order, quantityLots: quantity)
    case .done(let entry): .done(entry: entry)
    }
  }
}

/// A slice of an `EventTape`. It must not be used after the tape has changed.
public struct EventRun: Sequence, IteratorProtocol {
  fileprivate var events: EngineEvents

  public mutating func next() -> OrderEvent? {
    while let event = events.next() { if let nearest = event.nearest { return nearest } }
    return nil
  }

  public mutating func nextFill() -> Fill? { events.nextFill() }
}

extension EventTape {
  public var first: OrderEvent? { EventRun(events: run(from: start, to: end)).first { _ in true } }
  public var events: [OrderEvent] { all.compactMap(\.nearest) }

  @_disfavoredOverload public mutating func append(_ event: OrderEvent) { append(event.engineEvent) }

  @_disfavoredOverload public func run(from first: UInt64, to last: UInt64) -> EventRun {
    EventRun(events: run(from: first, to: last))
  }
}
