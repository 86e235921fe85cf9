extension RefusalCause {
  /// Whether the reason is this node's condition, so that another node may accept the request.
  fileprivate var isOfNode: Bool {
    switch self {
    case .notReady, .tailFull, .shuttingDown, .storage, .rebuilding: true
    default: false
    }
  }

  /// Whether the same request may well be accepted a little later, or elsewhere. `busy` also answers an account that
  /// exceeds its limits.
  package var isPassing: Bool { isOfNode || self == .busy || self == .stampAhead || self == .timedOut }
}

extension RequestRefusal {
  var blamesNode: Bool { cause.isOfNode }
}

extension ClientError {
  package var endsConnection: Bool {
    switch self {
    case .connectFailed, .connectTimedOut, .refused, .connectionLost, .goodbye, .closed, .protocolViolation: true
    case .timedOut, .requestRefused, .void, .tooManyWaiting, .cancelled: false
    }
  }
}
