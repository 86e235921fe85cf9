import Logging
import NIOCore
import Resources

/// The gateway's authentication, authorisation and rate limiting. Belongs to the gateway's event loop, and never
/// blocks.
final class Access: @unchecked Sendable {
  /// The limit on unanswered calls, and each account's quota of them.
  private static let callsMax = 65_536
  private static let callsQuota = CallSession.inFlightMax

  private let configuration: GatewayConfiguration
  private let upstream: Upstream
  private var logger: Logger { configuration.logger }
  var speaksFIX: Bool { configuration.fix != nil }
  /// Whether its keys are those of a secure cluster.
  var sharesKeys: Bool { configuration.awaitsKeys }

  private(set) var keys: KeyRing
  private var awaitsKeys: Bool
  var listenKeys = ListenKeys()
  private var signatures = SpentSignatures()
  /// Sockets and streams that have used a key.
  private var sockets: [ObjectIdentifier: (keys: [AccountKey], close: () -> Void)] = [:]
  private var socketCounts: [AccountID: Int] = [:]

  private var calls = SharedLimit<CommandHolder>(callsMax, quota: callsQuota)
  private(set) var limits: RateLimits
  private(set) var accountLimits: [AccountID: AccountLimits]
  /// Set near the memory limit. The gateway then takes no new sockets and orders, so that the kernel does not kill it.
  private(set) var memoryShortage: String?
  private(set) var refusals = RefusalTally(
    reasons: (APIError.reasons.values + [APIError.statementsReason]).sorted())

  private(set) var tls: TLSContext?
  /// The last fault of the certificate that was logged.
  private var loggedCertificateFault: String?

  init(_ configuration: GatewayConfiguration, _ upstream: Upstream) {
    (self.configuration, self.upstream) = (configuration, upstream)
    (keys, awaitsKeys, tls) = (KeyRing(configuration.keys), configuration.awaitsKeys, configuration.tls)
    (limits, accountLimits) = (RateLimits(configuration), AccountLimits.of(configuration.keys ?? []))
  }

  /// Why no such command would be let in; nil if one would.
  func obstacle(to purpose: ReadinessPurpose) -> String? {
    certificateFault() ?? keysObstacle ?? (purpose == .orders ? shortageForOrders : nil)
  }

  /// Called once a second.
  func tick(_ now: NIODeadline) {
    signatures.forget(now)
    checkCertificate()
    if let line = refusals.takeLine() { logger.warning("the gateway has \(line)") }
    memoryShortage = configuration.memoryUse().flatMap {
      $0.isShort ? "This gateway is near its memory limit of \($0.limitBytes >> 20) MiB; use another one." : nil
    }
  }

  // MARK: Keys

  /// - Returns: as `KeyRing.accounts(revokedBy:)`.
  @discardableResult
  func setKeys(_ table: GatewayKeyTable) -> Set<AccountID> {
    let old = keys
    (keys, accountLimits) = (KeyRing(table: table), table.limits)
    endUsesOfInvalidKeys()
    return old.accounts(revokedBy: keys)
  }

  /// As `setKeys`, for the named keys and accounts only.
  func changeKeys(_ changes: [String: AccountKey?], limits: [AccountID: AccountLimits]) -> Set<AccountID> {
    accountLimits.merge(limits) { $1 }
    let ended = keys.apply(changes)
    if !ended.isEmpty { endUsesOfInvalidKeys() }
    return ended.tradedAccounts
  }

  private func endUsesOfInvalidKeys() {
    listenKeys.keep(where: keys.isValid)
    for socket in sockets.values where !socket.keys.allSatisfy(keys.isValid) { socket.close() }
  }

  func noteKeysArrived() { awaitsKeys = false }

  /// Why this gateway does not know yet which keys are valid; nil if it can.
  private var keysObstacle: String? {
    awaitsKeys ? upstream.fault?.text ?? "This gateway has not got the cluster's account keys yet." : nil
  }

  /// - Throws: as `KeyRing.key`; but 503 while no keys have arrived, so that a client retries and keeps its key.
  func key(_ name: String?, for scopes: AccountKey.Scopes) throws(APIError) -> AccountKey {
    if let keysObstacle, keys.isEmpty, name?.isEmpty == false { throw .notReady(keysObstacle) }
    return try keys.key(name, for: scopes)
  }

  /// For a protocol that carries the secret itself.
  /// - Throws: as `key`, with one error for an unknown key and a wrong secret.
  func key(_ name: String, secret: ArraySlice<UInt8>) throws(APIError) -> AccountKey {
    let key = try key(name, for: [])
    guard keys.isSecret(secret, of: key) else { throw keys.withHint(.permission) }
    return key
  }

  /// The key for which the `SignatureVerifier` must see a request first; nil if it need not.
  func publicKey(_ name: String?, signing parameters: Parameters) -> (key: AccountPublicKey, account: AccountID)? {
    guard let name, let key = keys[name], let publicKey = key.publicKey, parameters.peek("signature") != nil else {
      return nil
    }
    return (publicKey, key.account)
  }

  /// - Throws: -1102 without a signature, -1022 if it is not that of the payload.
  func checkSignature(
    in parameters: Parameters, of payload: some Sequence<ArraySlice<UInt8>>, by key: AccountKey
  ) throws(APIError) {
    guard let publicKey = key.publicKey else { return try keys.check(parameters.code, of: payload, by: key) }
    guard parameters.signature != nil else { throw .missing("signature") }
    guard let verdict = parameters.verdict, verdict.key == publicKey else { throw .signature }
    _ = try verdict.result.get()
  }

  /// Demo keys trade for everybody, so only this machine may reach them.
  func restrictDemoKeys(isLoopback: Bool) {
    guard keys.takesDemoKeys else { return }
    if isLoopback {
      logger.info("the gateway accepts demo keys: demo-N signs for account N, with the key itself as the secret")
    } else {
      keys = KeyRing([])
      logger.warning(
        "the gateway refuses signed requests: demo keys work on loopback only. Start it with a key file"
      )
    }
  }

  /// - Parameter refusal: why this client may not have the demo keys, which trade for every account; nil if it may.
  func checkDemoKeys(_ refusal: @autoclosure () -> APIError?) throws(APIError) {
    if keys.takesDemoKeys, let refusal = refusal() { throw refusal }
  }

  /// Notes that a socket uses a key, until `detach`. Demo keys have no limits, and never change.
  /// - Parameter close: called if the key is removed or changed.
  /// - Throws: -1015 if the account has all the sockets that it may have.
  func attach(_ key: AccountKey, to socket: AnyObject, close: @escaping () -> Void) throws(APIError) {
    if keys.takesDemoKeys { return }
    let used = sockets[ObjectIdentifier(socket)]?.keys ?? []
    if used.contains(where: { $0.key == key.key }) { return }
    if !used.contains(where: { $0.account == key.account }) {
      if let limit = accountLimits[key.account]?.sockets, socketCounts[key.account, default: 0] >= limit {
        throw .refused(
          RequestRefusal(.busy, limitOf: key.account, "\(limit.counted("socket")); close one and retry"))
      }
      socketCounts[key.account, default: 0] += 1
    }
    sockets[ObjectIdentifier(socket)] = (used + [key], close)
  }

  func detach(_ socket: AnyObject) {
    for account in Set(sockets.removeValue(forKey: ObjectIdentifier(socket))?.keys.map(\.account) ?? []) {
      socketCounts[account] = socketCounts[account].flatMap { $0 > 1 ? $0 - 1 : nil }
    }
  }

  // MARK: Replays and limits

  /// The signature of a request; nil with demo keys.
  func signature(_ parameters: Parameters) -> Hash256? {
    if case .success(let hash)? = parameters.verdict?.result { return hash }
    return keys.takesDemoKeys ? nil : parameters.code ?? nil
  }

  /// The id by which the book applies the command of a signed request once, at whichever gateway its copies arrive.
  /// - Returns: 0 with demo keys, and for a request without a signature of its own.
  /// - Throws: as `refuseReplay`, which is all the protection before the cluster has adopted protocol version 8.
  func requestID(of call: Call) throws(APIError) -> UInt64 {
    let account = try call.signer()
    try refuseReplay(call.parameters, of: account)
    // Accounts that share a key pair sign equal requests alike.
    return signature(call.parameters).map { ($0.word0 ^ account.value) | 1 << 63 } ?? 0
  }

  /// What the name of the key that a signed request adds follows from. A name opens listen keys, so the signature
  /// alone, which a proxy may log, must not reveal it.
  func keySeed(of call: Call) -> Hash256? {
    guard let key = call.account, let signature = signature(call.parameters) else { return nil }
    return key.hmac.code(of: [Array("new key of \(key.key) for \(signature)".utf8)[...]])
  }

  /// For requests that would do harm a second time, and name no order.
  /// - Throws: -1022 if this gateway has seen the request before.
  func refuseReplay(_ parameters: Parameters, of account: AccountID) throws(APIError) {
    if let signature = signature(parameters) { try signatures.spend(signature, of: account, now: .now()) }
  }

  /// Counts an error, if its cause is a missing permission or an exceeded limit.
  func note(_ error: APIError, from address: ClientAddress) {
    if let reason = error.reason { refusals.count(reason, from: address.description) }
  }

  func countRequest(of address: ClientAddress) throws(APIError) { try limits.countRequest(of: address) }
  func noteRequest(of account: AccountID) { limits.noteRequest(of: account) }

  /// Customers behind a proxy share an address. So at its limit, a signed request still passes within its account's
  /// share. The caller then counts it with `noteRequest`.
  /// - Parameter signer: authenticates the request. It is called only at the limit.
  func countRequest(
    of address: ClientAddress, _ operation: @autoclosure () -> Operation?, signer: (Operation) -> AccountKey?
  ) throws(APIError) {
    do throws(APIError) {
      try countRequest(of: address)
    } catch {
      guard let operation = operation(), operation.permission != .anybody, let key = signer(operation),
        limits.isWithinQuota(key.account, cancels: operation.cancels)
      else { throw error }
    }
  }

  /// Counts a call as unanswered, until `end`. New orders have a limit of their own in their account's session.
  func begin(_ operation: Operation, of account: AccountID?) throws(APIError) -> CommandHolder? {
    if operation == .placeOrder || operation.placesList { return nil }
    let holder = CommandHolder(account, cancels: operation.cancels)
    guard calls.acquire(for: holder) else { throw .crowded }
    return holder
  }

  func end(_ holder: CommandHolder?) { if let holder { calls.release(holder) } }

  func countOrders(_ count: Int, of account: AccountID) throws(APIError) -> Int {
    try limits.countOrders(count, of: account)
  }

  /// Inside a node, the node decides about orders: it knows whether its book has room.
  var shortageForOrders: String? { configuration.isInNode ? nil : memoryShortage }

  /// The checks that come before those of the operation itself.
  func check(_ call: Call) throws(APIError) {
    try call.operation.check(call.parameters)
    try checkMemory(for: call.operation)
  }

  func checkMemory(for operation: Operation) throws(APIError) {
    if let shortageForOrders, operation.placesOrder { throw .unavailable(shortageForOrders) }
  }

  // MARK: Injected faults

  /// Nil unless this gateway injects faults, and the request may get them.
  func faultClient(of request: HTTPRequest) -> FaultReport.Client? {
    configuration.faults == nil ? nil : request.faultClient(keys)
  }

  /// As `FaultInjector.admit`. A call with a key counts for that key's account.
  func injectFault(into call: Call, from client: FaultReport.Client?) throws(APIError) -> FaultInjector.Filter? {
    guard let client else { return nil }
    return try configuration.faults?.admit(call, from: call.account.map { .account($0.account) } ?? client)
  }

  func injectClose(of socket: WebSocket, from client: FaultReport.Client?, on loop: any EventLoop) {
    if let client { configuration.faults?.closeLater(socket, of: client, on: loop) }
  }

  // MARK: The certificate

  func setTLS(_ tls: TLSContext) {
    self.tls = tls
    checkCertificate()
  }

  /// Why clients refuse the certificate at a time, in seconds since 1970; nil if they do not, or there is none.
  func certificateFault(at now: Int = Int(NodeClock.machine.nowMilliseconds / 1_000)) -> String? {
    guard let (from, until) = tls?.validity else { return nil }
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
    guard fault != loggedCertificateFault else { return }
    loggedCertificateFault = fault
    if let fault { logger.error("\(fault)") } else { logger.warning("the certificate is valid now") }
  }

  /// Counts an error, and makes its answer.
  func refusal(_ error: APIError, to address: ClientAddress) -> HTTPResponse {
    note(error, from: address)
    var response = HTTPResponse(error)
    response.usedWeight = limits.requests(of: address)
    return response
  }
}

extension SocketAddress {
  var isLoopback: Bool {
    switch self {
    case .v4: ipAddress?.hasPrefix("127.") == true
    case .v6: ipAddress == "::1" || ipAddress?.hasPrefix("::ffff:127.") == true
    case .unixDomainSocket: true
    }
  }
}

extension APIError {
  /// Names of refusals in metrics and the log, by code.
  fileprivate static let reasons = [
    noKey.code: "no_key", permission.code: "permission", signature.code: "signature", late.code: "time",
    withoutTLS.code: "tls", -1003: "address_limit", -1015: "account_limit",
  ]
  /// That refusal shares its code with the limit of an address.
  fileprivate static let statementsReason = "statement_limit"

  fileprivate var reason: String? { self == .tooManyStatements ? Self.statementsReason : Self.reasons[code] }

  static let tooManyStatements = APIError(
    429, -1003, "Too many statements are being downloaded; wait until one has ended.", retryAfter: 1)
  static let crowded = unavailable("Too many requests are unanswered; wait for their answers.")
  static let withoutTLS = APIError(400, -1002, "This port speaks TLS: use https:// or wss://.")
}
