import Membership
import Primitives
import Transport
import Wire

/// Authenticates one connection during its handshake, and remembers its principal.
final class Authenticator: HandshakeGate, @unchecked Sendable {
  private unowned let connection: Connection
  private unowned let access: AccessControl
  private(set) var principal = Principal.anonymous
  private(set) var isDenied = false

  init(_ connection: Connection, _ access: AccessControl) { (self.connection, self.access) = (connection, access) }

  func evidence(for peer: Hello, binding: Hash256) -> [UInt8] {
    peer.sender.role == .member ? access.policy.evidence : []
  }

  func examine(_ peer: Hello, _ evidence: [UInt8], binding: Hash256?) throws(Refusal) -> [UInt8] {
    let (policy, view, now) = (access.policy, access.replica.viewValue, access.driver.timeOfDay)
    var reply: [UInt8] = []
    do throws(Denial) {
      switch peer.sender {
      case .member(let key, _, _):
        principal = try policy.admit(node: key, evidence, overTLS: binding != nil, view, now: now)
      case .client:
        (principal, reply) = try policy.admit(
          client: evidence, of: peer.clusterID, binding: binding, isOnSameHost: connection.isOnSameHost, view)
        if case .account(let key) = principal { try access.checkSockets(of: key.account) }
      }
    } catch {
      isDenied = true
      access.count(error.reason, from: connection)
      throw (error == .plainNode && access.replica.member == nil ? .plainNodeAtNewcomer : error).refusal
    }
    return reply
  }

  func confirm(_ reply: [UInt8], of peer: Hello, binding: Hash256?) throws(Refusal) {}

  /// Checks that the connection may stay, and updates its principal.
  func review(_ view: ViewValue, now: UInt64) throws(Denial) {
    if let key = connection.established?.publicKey, access.policy.expelled.contains(key) { throw .expelled }
    principal = try access.policy.review(principal, view, now: now)
  }
}

extension Connection {
  var authenticator: Authenticator? { gate as? Authenticator }
}
