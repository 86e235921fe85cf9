import RialtoClient

extension NodeOptions {
  /// As `connectToAny`, for a command that shows the node's state. It warns if that may be out of date.
  package func connectToRead() async throws -> RialtoClient {
    let client = try await connectToAny()
    try await client.warnIfStale()
    return client
  }

  /// As `connectToAny`, for a command that shows accounts. See `requireCurrent`.
  package func connectToCurrent(unless isOldAccepted: Bool = false) async throws -> RialtoClient {
    let client = try await connectToAny()
    try await client.requireCurrent(unless: isOldAccepted)
    return client
  }
}

extension RialtoClient {
  /// As `staleness`, but a refusal is a cause too.
  package func doubt(askingMajority: Bool) async throws -> String? {
    do throws(ClientError) {
      return try await staleness(askingMajority: askingMajority)
    } catch .requestRefused(let refusal) {
      return refusal.text
    }
  }

  /// - Returns: whether it has warned.
  @discardableResult
  package func warnIfStale(askingMajority: Bool = false) async throws -> Bool {
    guard let cause = try await doubt(askingMajority: askingMajority) else { return false }
    warnOfStaleness(cause)
    return true
  }

  /// Fails at a stale node, as a gateway does for the data of accounts.
  /// - Parameter isOldAccepted: the user has chosen how old the answer may be, so a warning is enough.
  /// - Returns: whether it has warned.
  @discardableResult
  package func requireCurrent(unless isOldAccepted: Bool = false) async throws -> Bool {
    guard !isOldAccepted else { return try await warnIfStale() }
    var cause: String?
    // A node that has just started, or entered a view, is current in a moment.
    _ = try await poll(seconds: 1, everyMilliseconds: 50) {
      cause = try await doubt(askingMajority: false)
      return cause == nil ? true : nil
    }
    guard let cause else { return false }
    throw CommandError("\(welcome.nodeName) may be out of date (\(cause))", advice: "Ask another node with --to.")
  }

  package func warnOfStaleness(_ cause: String) {
    Output.warning("the answer of \(welcome.nodeName) may be out of date (\(cause)); ask another node with --to")
  }
}

extension CommandError {
  package static func unconfirmedAbsence(of item: String = "the order", because cause: String) -> CommandError {
    CommandError("this node cannot tell whether \(item) exists (\(cause))", advice: "retry, or ask another node")
  }
}
