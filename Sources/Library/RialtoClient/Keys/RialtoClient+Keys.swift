/// An account key as it appears in a listing, without its secret.
public struct ListedKey: Hashable, Sendable {
  public let key: String
  /// The key's label. Nil for a key whose name was written into a key file.
  public let label: String?
  /// Identifies the key in logs and in the audit trail of admin commands.
  public let fingerprint: String
  public let account: AccountID
  public let scopes: AccountKey.Scopes
  /// `hmac`, `ed25519` or `rsa`.
  public let kind: String
  /// The limits of the key's account.
  public let limits: AccountLimits
  public let comment: String?
  /// When the key was added, in milliseconds since 1970.
  public let addedMilliseconds: UInt64
  /// False for an admin key from before a restore. It has no rights until `rialto account confirm`.
  public private(set) var isConfirmed = true

  package init(_ whole: AccountKey, comment: String = "", addedMilliseconds: UInt64 = 0) {
    (key, label, fingerprint) = (whole.key, whole.label, whole.fingerprint)
    (account, scopes, limits) = (whole.account, whole.scopes, whole.limits)
    kind = whole.publicKey?.algorithm.rawValue ?? "hmac"
    (self.comment, self.addedMilliseconds) = (comment.isEmpty ? nil : comment, addedMilliseconds)
  }

  init?(_ record: KeyRecord, limits: (AccountID) -> AccountLimits) {
    switch record {
    case .key(var key, let comment, let version), .unconfirmed(var key, let comment, let version):
      key.limits = limits(key.account)
      self.init(key, comment: comment, addedMilliseconds: version)
      isConfirmed = record.isKey
    case .removal, .limit: return nil
    }
  }
}

/// Reports which members have stored a key change.
///
/// The change is in force at those members, and they forward it to the others.
public struct KeyReceipt: Hashable, Sendable {
  /// The names of the members that have the change on disk.
  public let storedBy: [String]
  public let lacking: [String]
  /// Whether a majority of the members has stored the change. If not, the loss of a minority can undo it.
  public let isStoredByMajority: Bool

  package init(_ outcome: KeyOutcome) {
    storedBy = outcome.members.filter { $0.progress == .stored }.map(\.name)
    lacking = outcome.members.filter { $0.progress != .stored }.map(\.name)
    isStoredByMajority = outcome.isStoredByMajority
  }
}

/// The account keys that a secure cluster keeps. These calls need the scope `admin`, and a connection to one
/// member, without a reconnect policy.
extension RialtoClient {
  /// Adds a key. The call is not idempotent: each call creates a new key, so check `keys()` after a lost connection.
  /// - Parameters:
  ///   - label: the key's name is this label plus random digits.
  ///   - publicKey: nil creates a key with a secret, which the node generates.
  ///   - limits: each limit that is not nil replaces the account's limit.
  /// - Throws: `requestRefused`: with `malformed` for a bad value, with `notReady` if no majority could store the key.
  public func addKey(
    label: String, account: AccountID, scopes: AccountKey.Scopes, publicKey: AccountPublicKey? = nil,
    comment: String = "", limits: AccountLimits = AccountLimits()
  ) async throws(ClientError) -> (key: AccountKey, receipt: KeyReceipt) {
    let outcome = try await changeKeys(
      .add(label: label, account, scopes.canonical, comment: comment, LimitChange.setting(limits), publicKey: publicKey)
    )
    guard let key = outcome.key else { throw .mismatchedAnswer }
    return (key, KeyReceipt(outcome))
  }

  /// Removes a key, even if no majority is reachable. Call it again to see which members have stored the removal.
  /// - Throws: `requestRefused` with `notFound`, among others.
  public func removeKey(_ key: String) async throws(ClientError) -> KeyReceipt {
    KeyReceipt(try await changeKeys(.remove(key: key)))
  }

  /// Returns the cluster's keys as this member knows them, sorted by account and name. Keys from key files are omitted.
  public func keys() async throws(ClientError) -> [ListedKey] { try await keysInForce().listed }

  package func changeKeys(_ request: KeyRequest) async throws(ClientError) -> KeyOutcome {
    if let (field, rule) = request.flaw { throw .requestRefused(RequestRefusal(.malformed, "\(field) \(rule)")) }
    return try KeyOutcome(received: try await record(.keys(request.bytes)))
  }

  package func keyChanges(after serial: UInt64, waits: Bool) async throws(ClientError) -> KeyPage {
    try KeyPage(received: try await record(.keys(KeyRequest.changes(after: serial, waits: waits).bytes)))
  }

  /// The keys of one account, sorted by name.
  package func keys(of account: AccountID) async throws(ClientError) -> [ListedKey] {
    do throws(ClientError) {
      return try await keysInForce(of: account).listed
    } catch {
      // A node of 0.7.0 lists only all keys.
      guard error.refusalCode == .unsupported else { throw error }
    }
    return try await keys().filter { $0.account == account }
  }

  /// The valid keys and the limits, of one account or of all.
  package func keysInForce(of account: AccountID? = nil) async throws(ClientError) -> SharedKeys {
    var (keys, serial): (SharedKeys, UInt64) = (SharedKeys(), 0)
    while true {
      let page = try KeyPage(received: try await record(.keys(KeyRequest.inForce(after: serial, of: account).bytes)))
      keys.merge(page.records)
      if page.isLast { return keys }
      serial = page.through
    }
  }
}
