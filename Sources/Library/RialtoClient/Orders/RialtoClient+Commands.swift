import Synchronization

/// The commands that programs can send.
extension RialtoClient {
  /// Submits commands in the given order, and waits until the node has accepted or refused each of them.
  ///
  /// Many tasks may call it concurrently. In the log, the commands of one call may be interleaved with those of other
  /// calls.
  /// - Parameters:
  ///   - commands: any number of commands; they are split across frames as needed.
  ///   - after: the node assigns timestamps later than this; zero imposes no constraint.
  /// - Returns: one outcome per command, in the same order; never `unknown`.
  /// - Throws: `connectionLost`, `goodbye`, `closed`, `timedOut` or `cancelled`, after which some commands may have
  ///   taken effect; `tooManyWaiting`, after which none has.
  @_disfavoredOverload
  public func submit(_ commands: [Command], after: Stamp = .zero) async throws(ClientError) -> [Outcome] {
    if let refusal = refusal(of: commands) { return commands.map { _ in .refused(refusal) } }
    return try await submit(commands.map(EngineCommand.init), after: after)
  }

  /// Submits commands without waiting, for load generators. It needs no task per request, and many requests share a
  /// frame.
  /// - Parameter onOutcome: called once for each command with its index and outcome, on the event loop, in the order in
  ///   which answers arrive; must not block. If nothing can be sent, it is called before this method returns.
  @_disfavoredOverload
  public func submit(
    _ commands: [Command], after: Stamp = .zero, onOutcome: @escaping @Sendable (Int, Outcome) -> Void
  ) {
    if let refusal = refusal(of: commands) {
      return commands.indices.forEach { onOutcome($0, .refused(refusal)) }
    }
    submit(commands.map(EngineCommand.init), after: after, onOutcome: onOutcome)
  }

  /// Submits a command other than an order, and waits until its outcome is final.
  ///
  /// A withdrawal also waits until a majority of the members has attested the same book, as in `transfer`.
  /// - Throws: `requestRefused` with `timedOut` if the command is not final in time; it may still take effect. With any
  ///   other refusal code, the command has no effect. `void` if the node was dropped as a writer before enough other
  ///   members had stored the command; it has no effect, and may be sent again. Otherwise the same errors as `submit`.
  @_disfavoredOverload
  public func execute(
    _ command: Command, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    if let refusal = refusal(of: [command]) { throw .requestRefused(refusal) }
    return try await execute(EngineCommand(command), timeoutMilliseconds: timeoutMilliseconds)
  }

  /// Lets this client define instruments without `funding`, whose trades move no money. A client that has logged in
  /// with a credential refuses to do so otherwise.
  public func allowUnfundedInstruments() { allowsUnfunded.store(true, ordering: .relaxed) }

  private func refusal(of commands: [Command]) -> RequestRefusal? {
    for case .order(let order) in commands { if let refusal = order.refusalOfUnusedTerms { return refusal } }
    for case .instrument(let instrument) in commands where instrument.funding == nil {
      guard link.hasKey, !allowsUnfunded.load(ordering: .relaxed) else { return nil }
      return RequestRefusal(
        .malformed,
        "trades in \(instrument.symbol) would move no money; set its `funding`, or call `allowUnfundedInstruments()`")
    }
    return nil
  }

  /// Sets how many client order ids the cluster remembers, and waits until the change is final. Requires the scope
  /// `admin`.
  /// - Parameter count: 1 to 10,000,000. The book rejects any other value as `invalidQuantity`.
  /// - Throws: the same errors as `execute`.
  public func rememberClientOrderIDs(
    atMost count: UInt64, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    try await execute(.rememberIDs(atMost: count), timeoutMilliseconds: timeoutMilliseconds)
  }
}

extension Order {
  /// The encoding has no room for these terms, so the book would place the order without them.
  var refusalOfUnusedTerms: RequestRefusal? {
    if stopPriceTicks != 0, !isStop {
      return RequestRefusal(.malformed, "an order with `stopPriceTicks` needs the type `stop` or `stopLimit`")
    }
    guard expiry != .zero, timeInForce != .goodTillDate else { return nil }
    return RequestRefusal(.malformed, "an order with an `expiry` needs the time in force `goodTillDate`")
  }
}
