import RialtoClient

extension NodeOptions {
  /// As `connectToAny`, for a command that shows the node's state. It warns if that may be out of date.
  func connectToRead() async throws -> RialtoClient {
    let client = try await connectToAny()
    try await client.warnIfStale()
    return client
  }
}

extension RialtoClient {
  /// - Returns: whether it has warned.
  @discardableResult
  func warnIfStale(askingMajority: Bool = false) async throws -> Bool {
    var cause: String?
    do throws(ClientError) {
      cause = try await staleness(askingMajority: askingMajority)
    } catch .requestRefused(let refusal) {
      cause = refusal.text
    }
    guard let cause else { return false }
    Output.warning("the answer of \(welcome.nodeName) may be out of date (\(cause)); ask another node with --to")
    return true
  }
}
