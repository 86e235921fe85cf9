import RialtoClient

extension NodeOptions {
  /// As `connectToAny`, for a command that shows the node's state. It warns if that may be out of date.
  package func connectToRead() async throws -> RialtoClient {
    let client = try await connectToAny()
    try await client.warnIfStale()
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

  package func warnOfStaleness(_ cause: String) {
    Output.warning("the answer of \(welcome.nodeName) may be out of date (\(cause)); ask another node with --to")
  }
}

extension CommandError {
  package static func unconfirmedAbsence(of item: String = "the order", because cause: String) -> CommandError {
    CommandError("this node cannot tell whether \(item) exists (\(cause))", advice: "retry, or ask another node")
  }
}
