/// Why a call to the client library failed, and what to do next.
public enum ClientError: Error, Equatable, Sendable {
  /// The connection could not be established.
  case connectFailed(Address, reason: String)
  case connectTimedOut(Address, milliseconds: Int64)
  /// The node or this client aborted the handshake.
  case refused(Refusal)
  /// The connection ended while the call was in flight. The node may or may not have received the request.
  case connectionLost(reason: String)
  /// The node closed the connection and gave this reason. It may or may not have received the request.
  case goodbye(String)
  /// `close` was called on this client. The node may or may not have received the request.
  case closed
  /// No answer arrived in time. The node may or may not have received the request.
  case timedOut(milliseconds: Int64)
  /// The node refused a query or a subscription.
  case requestRefused(RequestRefusal)
  /// The entry is void and in no log: its node was dropped as a writer before enough other members had stored it. That
  /// node itself resubmits resting limit orders, under a new entry id.
  case void(Dot)
  /// The node sent a message that violates the protocol.
  case protocolViolation(String)
  /// Too many requests are already queued behind those in flight. This request was not sent.
  case tooManyWaiting
  /// The calling task was cancelled. The node may or may not have received the request.
  case cancelled
}

extension ClientError {
  static let mismatchedAnswer = protocolViolation("the answer does not match the query")

  /// Whether the connection has ended, and a new one may do better.
  package var isLoss: Bool {
    switch self {
    case .connectionLost, .goodbye: true
    case .connectFailed, .connectTimedOut, .refused, .closed, .timedOut, .requestRefused, .void, .protocolViolation,
      .tooManyWaiting, .cancelled:
      false
    }
  }

  /// Nil unless the node has refused the request.
  package var refusalCode: RefusalCause? {
    if case .requestRefused(let refusal) = self { refusal.cause } else { nil }
  }

  /// The cause without advice, for callers that retry by themselves.
  package var cause: String {
    switch self {
    case .connectFailed(let address, let reason): "cannot connect to \(address): \(reason)"
    case .connectTimedOut(let address, let milliseconds): "no connection to \(address) within \(milliseconds) ms"
    case .connectionLost(let reason): "the connection was lost: \(reason)"
    case .goodbye(let text): text
    case .timedOut(let milliseconds): "no answer within \(milliseconds) ms"
    case .requestRefused(let refusal): refusal.text
    case .refused, .closed, .void, .protocolViolation, .tooManyWaiting, .cancelled: "\(self)"
    }
  }
}

extension ByteMessage {
  /// Decodes bytes that a node has sent.
  init(received bytes: [UInt8]) throws(ClientError) {
    do throws(CodecError) { try self.init(bytes: bytes) } catch { throw .protocolViolation("\(error)") }
  }
}

extension ClientError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .connectFailed(let address, let reason):
      "cannot connect to \(address): \(reason). Check that the node runs and listens there."
    case .connectTimedOut(let address, let milliseconds):
      "no connection to \(address) within \(milliseconds) ms. Check address and network, or try another node."
    case .refused(let refusal): "the handshake was refused: \(refusal)"
    case .connectionLost(let reason): "the connection was lost: \(reason). \(Self.fateUnknown)"
    case .goodbye(let text): "the node ended the connection: \(text). \(Self.fateUnknown)"
    case .closed: "the connection was closed on this side. \(Self.fateUnknown)"
    case .timedOut(let milliseconds): "no answer within \(milliseconds) ms. \(Self.fateUnknown)"
    case .requestRefused(let refusal): "the node refused: \(refusal)"
    case .void(let dot):
      "entry \(dot) is void: its node was sealed before enough others had it. That node sends cancels and resting "
        + "limit orders again, but no transfer. Submitting it again with the same id is safe."
    case .protocolViolation(let text):
      "the node broke the protocol: \(text). Client and node may be of different versions. \(Self.fateUnknown)"
    case .tooManyWaiting: "too many requests wait already; this one was not sent. Submit again when some are answered."
    case .cancelled: "the call was cancelled. \(Self.fateUnknown)"
    }
  }

  private static let fateUnknown = """
    An unanswered command may or may not have taken effect; submitting it again with the same client order id, to \
    any node, is safe.
    """
}

/// The outcome of one submitted command.
public enum Outcome: Equatable, Sendable {
  /// The command is durable on the node's disk.
  case accepted(Acceptance)
  /// The command had no effect.
  case refused(RequestRefusal)
  /// The outcome is unknown: the connection ended, or no answer arrived in time. Only callbacks receive this case; the
  /// async calls throw instead.
  case unknown(ClientError)
}

extension ClientError {
  /// A node's goodbye to subscribers whose updates may have been false. Gateways compare the text.
  package static let wrongBookGoodbye =
    "this node's book failed verification and is being rebuilt; connect to another node"
}
