import NIOCore
import RialtoClient

/// The sockets that use each key, the signatures that were spent, and the counts of refusals.
struct GatewayTrust {
  var tls: TLSContext?
  /// The last fault of the certificate that was logged.
  fileprivate var loggedCertificateFault: String?
  /// Looked up only.
  var limits: [AccountID: AccountLimits]
  fileprivate var awaitsKeys: Bool
  var refusals = RefusalTally(reasons: APIError.reasons.values.sorted())
  /// Sockets and streams that have used a key.
  private var sockets: [ObjectIdentifier: (keys: [AccountKey], close: () -> Void)] = [:]
  private var socketCounts: [AccountID: Int] = [:]
  fileprivate var signatures = SpentSignatures()

  init(_ configuration: GatewayConfiguration) {
    (tls, awaitsKeys) = (configuration.tls, configuration.awaitsKeys)
    limits = AccountLimits.of(configuration.keys ?? [])
  }

  /// - Throws: -1015 if the account has all the sockets that it may have.
  fileprivate mutating func attach(
    _ key: AccountKey, to socket: AnyObject, close: @escaping () -> Void
  ) throws(APIError) {
    let keys = sockets[ObjectIdentifier(socket)]?.keys ?? []
    if keys.contains(where: { $0.key == key.key }) { return }
    if !keys.contains(where: { $0.account == key.account }) {
      if let limit = limits[key.account]?.sockets, socketCounts[key.account, default: 0] >= limit {
        throw .refused(
          RequestRefusal(.busy, limitOf: key.account, "\(limit.counted("socket")); close one and retry"))
      }
      socketCounts[key.account, default: 0] += 1
    }
    sockets[ObjectIdentifier(socket)] = (keys + [key], close)
  }

  mutating func detach(_ socket: AnyObject) {
    for account in Set(sockets.removeValue(forKey: ObjectIdentifier(socket))?.keys.map(\.account) ?? []) {
      socketCounts[account] = socketCounts[account].flatMap { $0 > 1 ? $0 - 1 : nil }
    }
  }

  /// How to close those that have used a key which is not valid any more.
  fileprivate func closers(outside ring: KeyRing) -> [() -> Void] {
    sockets.values.filter { !$0.keys.allSatisfy(ring.isValid) }.map(\.close)
  }
}

extension Gateway {
  /// Replaces the keys. Sockets and listen keys of one that is gone or has changed end.
  public func setKeys(_ new: [AccountKey]) { setKeys(table: GatewayKeyTable(new)) }

  package func setKeys(table: GatewayKeyTable) {
    keys = KeyRing(table: table)
    trust.limits = table.limits
    listenKeys.keep(where: keys.isValid)
    for close in trust.closers(outside: keys) { close() }
  }

  package func noteKeysArrived() { trust.awaitsKeys = false }

  /// Why this gateway cannot tell yet which keys are valid; nil if it can.
  var keysObstacle: String? {
    trust.awaitsKeys ? chooser.fault?.text ?? "This gateway has not got the cluster's account keys yet." : nil
  }

  /// - Throws: as `KeyRing.key`; but 503 while no keys have arrived, so that a client retries and keeps its key.
  func key(_ name: String?, for scopes: AccountKey.Scopes) throws(APIError) -> AccountKey {
    if let keysObstacle, keys.isEmpty, name?.isEmpty == false { throw .notReady(keysObstacle) }
    return try keys.key(name, for: scopes)
  }

  /// A connection to the node that this gateway uses. It ends when the gateway moves to another.
  package func connectToNode() async throws -> RialtoClient {
    try await chooser.connect(account: AccountID(0)).client
  }

  /// For connections from now on.
  package func setTLS(_ tls: TLSContext) {
    trust.tls = tls
    checkCertificate()
  }

  /// Why clients refuse the certificate at a time, in seconds since 1970; nil if they do not, or there is none.
  func certificateFault(at now: Int = Int(NodeClock.machine.nowMilliseconds / 1_000)) -> String? {
    guard let (from, until) = trust.tls?.validity else { return nil }
    let subject = "the certificate in --tls-cert (or its issuer's)"
    if now > until {
      return "\(subject) expired on \(HTTPDate.text(seconds: until)); clients refuse it until you renew it"
    }
    if now < from {
      return "\(subject) is not valid before \(HTTPDate.text(seconds: from)); clients refuse it until then"
    }
    return nil
  }

  /// Logs when the certificate stops or starts being valid.
  func checkCertificate() {
    let fault = certificateFault()
    guard fault != trust.loggedCertificateFault else { return }
    trust.loggedCertificateFault = fault
    if let fault { logger.error("\(fault)") } else { logger.warning("the certificate is valid now") }
  }

  /// Notes that a socket uses a key, until `trust.detach`. Demo keys have no limits, and never change.
  func attach(_ key: AccountKey, to socket: AnyObject, close: @escaping () -> Void) throws(APIError) {
    if !keys.takesDemoKeys { try trust.attach(key, to: socket, close: close) }
  }

  /// The signature of a request; nil with demo keys.
  func signature(_ parameters: Parameters) -> Hash256? {
    keys.takesDemoKeys ? nil : parameters.signature.flatMap { Hash256(signature: $0) }
  }

  /// For requests that would do harm a second time, and name no order.
  /// - Throws: -1022 if this gateway has seen the request before.
  func refuseReplay(_ parameters: Parameters, of account: AccountID) throws(APIError) {
    if let signature = signature(parameters) { try trust.signatures.spend(signature, of: account, now: .now()) }
  }

  /// Counts an error, if its cause is a missing permission or an exceeded limit.
  func note(_ error: APIError, from address: ClientAddress) {
    if let reason = APIError.reasons[error.code] { trust.refusals.count(reason, from: address.description) }
  }

  /// Called once a second.
  func checkTrust(_ now: NIODeadline) {
    trust.signatures.forget(now)
    checkCertificate()
    if let line = trust.refusals.takeLine() { logger.warning("the gateway has \(line)") }
  }
}

extension APIError {
  /// Names of refusals in metrics and the log, by code.
  fileprivate static let reasons = [
    noKey.code: "no_key", permission.code: "permission", signature.code: "signature", late.code: "time",
    withoutTLS.code: "tls", -1003: "address_limit", -1015: "account_limit",
  ]

  static let withoutTLS = APIError(400, -1002, "This port speaks TLS: use https:// or wss://.")
}
