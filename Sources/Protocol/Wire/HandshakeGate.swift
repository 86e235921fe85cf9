import Primitives

/// Authenticates a handshake: it supplies this side's proof, and verifies the other side's.
///
/// Proofs are sent only over TLS, and every proof of a secret covers the TLS session's channel binding. So a proof
/// cannot be replayed on another connection.
package protocol HandshakeGate: Sendable {
  func evidence(for peer: Hello, binding: Hash256) -> [UInt8]

  /// Called once the other side has proved the key in its hello, if it has one.
  /// - Parameter binding: nil on a plain connection; there is no evidence then.
  /// - Returns: what a responder replies in its welcome.
  func examine(_ peer: Hello, _ evidence: [UInt8], binding: Hash256?) throws(Refusal) -> [UInt8]

  /// The initiator's last word.
  func confirm(_ reply: [UInt8], of peer: Hello, binding: Hash256?) throws(Refusal)
}
