// For programs written against 0.1.0 and 0.3.0: the members that give and take frozen enums.

/// The values of `RefusalCause` that version 0.3.0 knows.
public enum RequestRefusalCode: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  case notReady = 1
  case tailFull, stampAhead, malformed, busy, shuttingDown, unknownSymbol, notFound, tooMany, unsupported
  case wrongAccount, storage, timedOut, notADemo, rebuilding
}

extension RequestRefusal {
  @_disfavoredOverload public init(_ code: RequestRefusalCode, _ text: String) { self.init(RefusalCause(code), text) }

  public var code: RequestRefusalCode { cause.nearest }
}

extension OrderUpdate {
  public var rejectReason: RejectReason? { rejectCause?.nearest }
  public var cancelReason: CancelReason? { cancelCause?.nearest }
}

extension OrderDetail {
  public var rejectReason: RejectReason? { rejectCause?.nearest }
  public var cancelReason: CancelReason? { cancelCause?.nearest }
}

extension FinalOutcome {
  @_disfavoredOverload public init(acceptance: Acceptance, rejection: RejectReason?) {
    self.init(acceptance: acceptance, rejection: rejection.map(RejectCause.init(_:)))
  }

  /// The `RejectReason` that is closest to `rejectCause`.
  public var rejection: RejectReason? {
    get { rejectCause?.nearest }
    set { rejectCause = newValue.map(RejectCause.init(_:)) }
  }
}

extension TransferOutcome {
  @_disfavoredOverload public init(record: TransferRecord?, isRepeat: Bool, rejection: RejectReason?) {
    self.init(record: record, isRepeat: isRepeat, rejection: rejection.map(RejectCause.init(_:)))
  }

  /// The `RejectReason` that is closest to `rejectCause`.
  public var rejection: RejectReason? {
    get { rejectCause?.nearest }
    set { rejectCause = newValue.map(RejectCause.init(_:)) }
  }
}

extension AccountEntry {
  @_disfavoredOverload public init(
    entry: Dot, stamp: Stamp, events: [AccountEvent] = [], rejection: RejectReason? = nil, target: Dot = .none,
    isTruncated: Bool = false
  ) {
    let cause = rejection.map(RejectCause.init(_:))
    self.init(entry: entry, stamp: stamp, events: events, rejection: cause, target: target, isTruncated: isTruncated)
  }

  /// The `RejectReason` that is closest to `rejectCause`.
  public var rejection: RejectReason? {
    get { rejectCause?.nearest }
    set { rejectCause = newValue.map(RejectCause.init(_:)) }
  }
}

extension SubmitRequest {
  @_disfavoredOverload public init(firstRequest: UInt64, after: Stamp = .zero, commands: [Command]) {
    self.init(firstRequest: firstRequest, after: after, commands: commands.map(EngineCommand.init))
  }

  public var commands: [Command] {
    get { engineCommands.map(\.nearest) }
    set { engineCommands = newValue.map(EngineCommand.init) }
  }
}
