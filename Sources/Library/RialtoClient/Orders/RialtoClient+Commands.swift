/// The commands that programs can send.
extension RialtoClient {
  /// Submits commands, in this order, and waits until all are answered.
  ///
  /// May be called by many tasks at once. The commands of one call may reach the log with others' in between.
  /// - Parameters:
  ///   - commands: any number; more than one frame's worth is sent in several frames.
  ///   - after: the node gives them stamps later than this; zero asks for nothing.
  /// - Returns: one outcome per command, in their order; never `unknown`.
  /// - Throws: `connectionLost`, `goodbye`, `closed`, `timedOut`, `cancelled`: then some may have taken effect;
  ///   `tooManyWaiting`: none has.
  @_disfavoredOverload
  public func submit(_ commands: [Command], after: Stamp = .zero) async throws(ClientError) -> [Outcome] {
    try await submit(commands.map(EngineCommand.init), after: after)
  }

  /// Submits commands without waiting, for load generators: no task per request, and many requests share a frame.
  /// - Parameter onOutcome: told the position of each command and its outcome, once each, on the event loop, in the
  ///   order in which answers come; must not block. Where nothing can be sent it is called before this returns.
  @_disfavoredOverload
  public func submit(
    _ commands: [Command], after: Stamp = .zero, onOutcome: @escaping @Sendable (Int, Outcome) -> Void
  ) {
    submit(commands.map(EngineCommand.init), after: after, onOutcome: onOutcome)
  }

  /// Submits a command that is no order, and waits until its outcome is final.
  /// - Throws: `requestRefused` with `timedOut` if it is not final in time: it may still take effect; with any other
  ///   code it has none. `void` if its node was dropped before enough others had it: it has no effect, and may be sent
  ///   again. Otherwise as `submit`.
  @_disfavoredOverload
  public func execute(
    _ command: Command, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    try await execute(EngineCommand(command), timeoutMilliseconds: timeoutMilliseconds)
  }

  /// Sets how many client order ids the cluster remembers, and waits until that is final. It needs the scope `admin`.
  /// - Parameter count: 1 to 10,000,000. The book rejects any other as `invalidQuantity`.
  /// - Throws: as `execute`.
  public func rememberClientOrderIDs(
    atMost count: UInt64, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    try await execute(.rememberIDs(atMost: count), timeoutMilliseconds: timeoutMilliseconds)
  }
}
