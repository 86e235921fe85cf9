import NIOCore

/// Serves `/rialto/v1/statement`. A download holds one page at a time, and sums and formats it off the event loop.
actor StatementDownloads: LoopActor {
  private static let downloadsMax = 256
  /// The quota of downloads for one account.
  private static let quota = 4

  private let sessions: AccountSessions
  private let freshness: Freshness
  private var places = SharedLimit<AccountID>(0, quota: quota, reserve: downloadsMax)
  private var tasks: [UInt64: Task<Void, Never>] = [:]
  private var lastNumber: UInt64 = 0

  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness) { (self.sessions, self.freshness) = (sessions, freshness) }

  /// - Parameter refuse: gets an error that comes before the first byte. A later one cuts the connection.
  func start(_ call: Call, _ responder: Responder, refuse: @escaping @Sendable (APIError) -> Void) {
    let request: StatementRequest
    do { request = try StatementRequest(call) } catch { return refuse(error) }
    guard places.acquire(for: request.signer) else {
      return refuse(.tooManyStatements)
    }
    lastNumber += 1
    let number = lastNumber
    tasks[number] = Task {
      defer {
        places.release(request.signer)
        tasks[number] = nil
      }
      do throws(APIError) { try await freshness.requireAnswer() } catch { return refuse(error) }
      do throws(ClientError) { try await send(request, responder) } catch { refuse(APIError(ofStatement: error)) }
    }
  }

  /// Returns once no download runs any more.
  func stop() async {
    for task in tasks.values { task.cancel() }
    for task in tasks.values { await task.value }
  }

  private func send(_ request: StatementRequest, _ responder: Responder) async throws(ClientError) {
    let statement = try await AccountStatement(of: request.account, since: request.since, until: request.until) {
      (query) async throws(ClientError) in try await self.ask(query, as: request.signer)
    }
    // People ask with curl, which shows no headers. The body has the caveats in fields of their own.
    let warnings = responder.parameters.warnings().texts
    for text in statement.caveats(askedUntil: request.until) { responder.parameters.warn(text) }
    if responder.unit != .millisecond {
      responder.parameters.warn(ignoring: TimeUnit.header, because: "a statement has its times as text")
    }
    var response = HTTPResponse(type: request.format == .csv ? "text/csv; charset=utf-8" : "application/json", [])
    response["Content-Disposition"] = "attachment; filename=\"statement-\(request.account).\(request.format)\""
    response["Cache-Control"] = "no-store"
    responder.readers.allow(&response)
    response.add(warningsOf: responder.parameters)
    guard let body = responder.connection.beginDownload(response) else { return }
    do {
      try await StatementText.write(statement, as: request.format, warnings: warnings) { @Sendable in
        try await body.write($0)
      }
      try await body.write([])
      responder.connection.end()
    } catch {
      body.channel.close(promise: nil)
    }
  }

  /// Takes the account's session for each query, since a statement may outlast an idle session.
  private func ask(_ query: MoneyQuery, as account: AccountID) async throws(ClientError) -> MoneyAnswer {
    guard !Task.isCancelled else { throw .cancelled }
    let client: RialtoClient
    do { client = try await sessions.client(of: account) } catch { throw .connectionLost(reason: error.message) }
    return try await client.askAboutMovements(query)
  }
}

private struct StatementRequest: Sendable {
  let signer: AccountID
  let account: AccountID
  let since: UInt64
  let until: UInt64?
  let format: StatementText.Format

  init(_ call: Call) throws(APIError) {
    let parameters = call.parameters
    func time(_ name: String) throws(APIError) -> UInt64? {
      guard let text = parameters[name] else { return nil }
      if UInt64(text) != nil { return try parameters.time(name, roundsUp: true) }
      guard let time = UTCTime(text) else { throw .invalid(name, because: "Send milliseconds, or \(UTCTime.forms).") }
      return time.milliseconds
    }
    try call.operation.check(parameters)
    (signer, account) = (try call.signer(), try call.subject())
    call.warnOfDefaultAccount()
    (since, until) = (try time("since") ?? 0, try time("until"))
    let formats: [String: StatementText.Format] = ["csv": .csv, "json": .json]
    format = try parameters.word("format", formats, else: .invalid("format", because: "Send csv or json.")) ?? .json
    guard since < until ?? .max else { throw .invalid("until", because: "It must be later than 'since'.") }
  }
}

extension APIError {
  fileprivate init(ofStatement error: ClientError) {
    let isOfPeriod = error.refusalCode == .notFound || error.refusalCode == .malformed
    let sentence = error.cause.prefix(1).uppercased() + error.cause.dropFirst()
    self = isOfPeriod ? .invalid("since", because: sentence) : APIError(reading: error)
  }
}
