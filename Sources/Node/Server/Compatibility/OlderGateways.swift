import Wire

// Serves gateways of earlier releases.

extension Features {
  /// A gateway of 0.3.0 has a connection for each account, and names no caller. That release's reconnecting clients
  /// look the same.
  var mayBeOfReleasedGateway: Bool { contains(.reroutes) && !contains(.shares) }
}

extension ClientSession {
  /// The client names under which gateways up to 0.5.0 ask for a node's status and findings.
  private static let publishingNames = ["gateway", Hello.reroutingName, "survey"]

  /// Whether the client may be a gateway that logs in as an admin, and passes status and findings on to anybody.
  ///
  /// `rialto top` of those releases looks the same, and so does their reconnecting client of account 0.
  var mayPublishAnswers: Bool {
    !features.contains(.version6) && account.value == 0 && Self.publishingNames.contains(name)
  }
}
