import Wire

/// Why access is denied. The text never echoes data that the other side has sent.
package struct Denial: Error, Hashable {
  /// The reason, under the name that appears in metrics and log messages.
  package enum Reason: String, CaseIterable {
    case plain, tls, proof, scope, expelled, sockets
    case noKey = "no_key"
    case wrongKey = "wrong_key"
    case staleKeys = "stale_keys"
    case noInvitation = "no_invitation"
    case falseInvitation = "false_invitation"
    case expiredInvitation = "expired_invitation"
    case usedInvitation = "used_invitation"
    case otherName = "other_name"
    case ordersPerSecond = "orders_per_second"
    case openOrders = "open_orders"
  }

  package let reason: Reason
  package let refusal: Refusal

  package init(_ reason: Reason, _ code: RefusalCode, _ text: String) {
    (self.reason, refusal) = (reason, Refusal(code, text))
  }
}

extension Denial {
  private static let invite = "get one with `rialto invite` at a member, and give it to --join"
  private static let key =
    "an admin makes one with `rialto account add NAME --account N --out FILE`; set RIALTO_KEY_FILE to that file. "
    + "Or give --cluster-secret, or on the node's host set RIALTO_DATA and leave out --to"

  /// Nodes of all versions recognise this refusal and `expelled` by their texts, which must not change.
  package static let plainNode = Denial(
    .plain, .notAMember,
    "this cluster is secure: start a member with --secure; a new node needs an invitation: \(invite)")
  package static let plainNodeInTransition = Denial(
    .plain, .notAMember, "this member is secure and takes only TLS; it dials the other members until they are secure")
  /// An open node stops at `plainNode`. A node that is no member must not cause that, since it may be the wrong one.
  package static let plainNodeAtNewcomer = Denial(
    .plain, .notReady, "that node is secure, and this one is not; to join an open cluster, it needs --insecure")
  package static let noInvitation = Denial(
    .noInvitation, .notAMember, "only members and invited nodes are admitted: \(invite)")
  package static let departed = Denial(
    .noInvitation, .notAMember,
    "the node with this key has left or was replaced, and needs the cluster secret or a new invitation: \(invite)")
  package static let falseInvitation = Denial(
    .falseInvitation, .notAMember, "the invitation is not from a member of this cluster, or not for this node's key")
  package static let expiredInvitation = Denial(
    .expiredInvitation, .notAMember, "the invitation has expired: \(invite)")
  package static let usedInvitation = Denial(
    .usedInvitation, .notAMember, "another node has used the invitation: \(invite)")
  package static let otherName = Denial(.otherName, .notAMember, "the invitation is for another name")
  package static let expelled = Denial(
    .expelled, .notAMember, "the node with this key was expelled; only an empty directory and an invitation let it in")

  /// Whether a node that gets or gives this refusal may fare better with a new invitation.
  package static func isCuredByInvitation(_ refusal: Refusal) -> Bool {
    [noInvitation, departed, falseInvitation, expiredInvitation, usedInvitation].contains { $0.refusal == refusal }
  }

  package static let plainClient = Denial(.plain, .version, "this node is secure, and needs TLS and a key: \(key)")
  package static let noKey = Denial(.noKey, .badProof, "this node needs a key: \(key)")
  package static let wrongKey = Denial(.wrongKey, .badProof, "this node does not know the key, or the secret is wrong")
  package static let unconfirmedKey = Denial(
    .wrongKey, .badProof,
    "the cluster was restored, so this admin key has no rights until somebody with a node's key or the cluster secret "
      + "has run `rialto account confirm` for it")
  package static let formerMemberKey = Denial(
    .wrongKey, .badProof, "a former member's key has no rights; use an account key: \(key)")
  package static let publicKey = Denial(
    .wrongKey, .badProof,
    "this is a public key, which works only over HTTP and WebSocket; the native protocol needs a key with a secret")
  package static let wrongSecret = Denial(.wrongKey, .badProof, "this node has another cluster secret")
  package static let withdrawnSecret = Denial(
    .wrongKey, .badProof,
    "this cluster secret was deleted from the cluster; use the current one, or see `rialto status` on a member's host")
  package static let noSecret = Denial(.wrongKey, .badProof, "this node runs without --cluster-secret")
  package static let staleKeys = Denial(
    .staleKeys, .notReady,
    "this node has not reached a majority since its start, so its account keys may be out of date "
      + "(a member that has lost its file `accounts` does not count); "
      + "a node's key and the cluster secret still connect")
  package static let noKeys = Denial(
    .wrongKey, .badProof, "this node has no key file: start it with --keys, or connect without a key")
}
