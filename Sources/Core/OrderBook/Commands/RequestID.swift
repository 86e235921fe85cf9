extension EngineCommand {
  /// Identifies the signed request that a gateway has made into this command; 0 if there is none. Of all commands with
  /// one id, the book applies only the first.
  ///
  /// Orders and transfers have none: their own ids make them idempotent.
  package var requestID: UInt64 {
    switch self {
    case .cancelAll(let all): all.requestID
    case .cancelAfter(let after): after.requestID
    case .instrument(let instrument): UInt64(instrument.requestHigh) << 32 | UInt64(instrument.requestLow)
    case .change(let change): change.requestID
    case .account(let change): change.requestID
    default: 0
    }
  }

  /// The command with this request id; unchanged if its kind has none.
  package func with(requestID id: UInt64) -> EngineCommand {
    switch self {
    case .cancelAll(var all):
      all.requestID = id
      return .cancelAll(all)
    case .cancelAfter(var after):
      after.requestID = id
      return .cancelAfter(after)
    case .instrument(var instrument):
      (instrument.requestHigh, instrument.requestLow) = (UInt32(id >> 32), UInt32(truncatingIfNeeded: id))
      return .instrument(instrument)
    case .change(var change):
      change.requestID = id
      return .change(change)
    case .account(var change):
      change.requestID = id
      return .account(change)
    default: return self
    }
  }
}
