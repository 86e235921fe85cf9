import RialtoClient

extension Trading {
  func execute(_ command: EngineCommand, for call: Call) async throws(APIError) -> FinalOutcome {
    try await execute(as: try call.signer()) { (client) throws(ClientError) in
      try await client.execute(command, for: call.caller)
    }
  }
}

extension Call {
  var isAdmin: Bool { account?.scopes.contains(.admin) == true }

  /// Only an admin could have meant another account.
  func warnOfDefaultAccount() {
    guard isAdmin, let own = account?.account, parameters["account"] == nil else { return }
    parameters.warn("Parameter 'account' was not sent, so the key's own account \(own) was assumed.")
  }

  /// The account that the parameter `account` names, or else the signer's.
  /// - Throws: -2015 if it is another one, and the key is no admin's.
  func subject() throws(APIError) -> AccountID {
    let own = try signer()
    guard let named = try parameters.account("account"), named != own else { return own }
    guard isAdmin else { throw .permission }
    return named
  }

  /// The name of its key, if that is an admin's. The node logs it with the command.
  var caller: KeyName? { isAdmin ? account?.name : nil }
}
