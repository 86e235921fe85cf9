import Wire

// Serves gateways of 0.3.0, which have a connection for each account and name no caller.

extension Features {
  /// That release's reconnecting clients look the same.
  var mayBeOfReleasedGateway: Bool { contains(.reroutes) && !contains(.shares) }
}
