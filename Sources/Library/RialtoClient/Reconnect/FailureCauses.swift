extension RequestRefusalCode {
  /// What must change for a retry of the request to be accepted: the node, the time, or the request itself.
  fileprivate enum Cause { case node, moment, request }

  fileprivate var cause: Cause {
    switch self {
    case .notReady, .tailFull, .shuttingDown, .storage, .rebuilding: .node
    // `busy` also answers an account that exceeds its limits.
    case .busy, .stampAhead, .timedOut: .moment
    case .malformed, .unknownSymbol, .notFound, .tooMany, .unsupported, .wrongAccount, .notADemo: .request
    }
  }

  /// Whether the same request may well be accepted a little later, or elsewhere.
  package var isPassing: Bool { cause != .request }
}

extension RequestRefusal {
  /// Whether the reason is this node's condition, so that another node may take the request.
  var blamesNode: Bool { code.cause == .node }
}

extension ClientError {
  package var endsConnection: Bool {
    switch self {
    case .connectFailed, .connectTimedOut, .refused, .connectionLost, .goodbye, .closed, .protocolViolation: true
    case .timedOut, .requestRefused, .void, .tooManyWaiting, .cancelled: false
    }
  }
}
