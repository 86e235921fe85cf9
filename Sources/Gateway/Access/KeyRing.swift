/// An index of API keys and account limits. Indexing many keys is slow, so any thread may build the table.
package struct GatewayKeyTable: Sendable {
  fileprivate let keys: [String: AccountKey]
  fileprivate let hasPublicKeys: Bool
  fileprivate let accounts: KeyedAccounts
  let limits: [AccountID: AccountLimits]

  package init(_ keys: [AccountKey]) {
    self.keys = Dictionary(keys.map { ($0.key, $0) }, uniquingKeysWith: { first, _ in first })
    hasPublicKeys = keys.contains { $0.publicKey != nil }
    accounts = KeyedAccounts(Array(self.keys.values))
    limits = AccountLimits.of(keys)
  }
}

/// A cache of the demo keys `demo-N`. It keeps the keys that were requested, because creating one allocates.
private final class DemoKeys {
  private static let keptMax = 16_384
  private var kept: [String: AccountKey] = [:]

  subscript(_ name: String) -> AccountKey? {
    if let key = kept[name] { return key }
    guard name.hasPrefix("demo-"), let number = UInt64(name.dropFirst(5)), name == "demo-\(number)" else { return nil }
    let scopes: AccountKey.Scopes = AccountID(number) == .fees ? .admin : [.read, .trade]
    let key = AccountKey(key: name, secret: Array(name.utf8), account: AccountID(number), scopes: scopes)
    if kept.count == Self.keptMax { kept.removeAll(keepingCapacity: true) }
    kept[name] = key
    return key
  }
}

/// The API keys that may sign requests, and the verification of their signatures. Belongs to one thread.
struct KeyRing {
  /// Nil while demo keys are taken.
  private var keys: [String: AccountKey]?
  /// While false, requests need not look for one.
  private(set) var mayHavePublicKeys = false
  private(set) var accounts = KeyedAccounts()
  private let demoKeys = DemoKeys()

  /// - Parameter keys: nil takes the keys `demo-N`, each its own secret, for account N. `demo-0` is the admin.
  init(_ keys: [AccountKey]?) { self.init(table: keys.map(GatewayKeyTable.init)) }

  init(table: GatewayKeyTable?) {
    (keys, mayHavePublicKeys) = (table?.keys, table?.hasPublicKeys == true)
    if let table { accounts = table.accounts }
  }

  /// - Parameter changes: by name; nil removes a key.
  /// - Returns: the keys that are no longer valid.
  mutating func apply(_ changes: [String: AccountKey?]) -> [AccountKey] {
    if takesDemoKeys { keys = [:] }
    let held = changes.keys.compactMap { keys?[$0] }
    for key in held { accounts.remove(key) }
    for (name, key) in changes {
      if let key { accounts.add(key) }
      keys?[name] = key
      if key?.publicKey != nil { mayHavePublicKeys = true }
    }
    return held.filter { !isValid($0) }
  }

  var takesDemoKeys: Bool { keys == nil }
  var isEmpty: Bool { keys?.isEmpty == true }

  subscript(_ name: String) -> AccountKey? {
    if let keys { keys[name] } else { demoKeys[name] }
  }

  /// Whether a key is still what it was when somebody signed with it.
  func isValid(_ key: AccountKey) -> Bool { self[key.key]?.grantsSame(as: key) == true }

  /// The accounts for which a key could trade that a newer ring lacks.
  func accounts(revokedBy newer: KeyRing) -> Set<AccountID> {
    (keys ?? [:]).values.filter { !newer.isValid($0) }.tradedAccounts
  }

  /// - Throws: -2014 without a key; -2015 if it is unknown, or not good for this.
  func key(_ name: String?, for scopes: AccountKey.Scopes) throws(APIError) -> AccountKey {
    guard let name, !name.isEmpty else { throw withHint(.noKey) }
    guard let key = self[name], key.scopes.allows(scopes) else { throw withHint(.permission) }
    return key
  }

  /// Adds how to get a key. A demo needs none, and answers exactly as Binance does.
  func withHint(_ error: APIError) -> APIError {
    guard !takesDemoKeys else { return error }
    var error = error
    error.hint =
      "An admin makes a key with `rialto account add NAME --account N`; --scopes sets its permissions. After a "
      + "restore, an admin key needs `rialto account confirm NAME`."
    return error
  }

  /// Compares hashes, so that the time it takes reveals nothing about the secret.
  func isSecret(_ given: ArraySlice<UInt8>, of key: AccountKey) -> Bool {
    func code(_ bytes: ArraySlice<UInt8>) -> Hash256 { key.hmac.code(of: [bytes]) }
    return key.hasSecret && code(given).equalsInConstantTime(code(key.secret[...]))
  }

  /// - Throws: -1102 without a signature, -1022 if it is not the HMAC of the payload.
  func check(_ signature: Hash256??, of payload: some Sequence<ArraySlice<UInt8>>, by key: AccountKey) throws(APIError)
  {
    guard let signature else { throw .missing("signature") }
    guard key.hasSecret, let given = signature, given.equalsInConstantTime(key.hmac.code(of: payload)) else {
      throw .signature
    }
  }
}

extension [AccountKey] {
  /// The accounts for which they can trade at a gateway. Even an admin's key uses only its own lane.
  var tradedAccounts: Set<AccountID> { Set(filter { $0.scopes.allows(.orders) }.map(\.account)) }
}

extension Parameters {
  static let windowMillisecondsMax = 60_000

  /// Checks that a signed request is fresh.
  /// - Parameter now: by this machine's clock, in milliseconds since 1970.
  /// - Throws: -1021 if it is not; the error of a parameter that is missing or malformed.
  func checkTime(now: UInt64) throws(APIError) {
    guard let sent = try time("timestamp") else { throw .missing("timestamp") }
    var windowMicroseconds: Int64 = 5_000_000
    if let text = self["recvWindow"] {
      let thousandth = Increment(mantissa: 1, scale: 3)!
      guard let window = try Decimal.count(text, of: thousandth, "recvWindow") else { throw .invalid("recvWindow") }
      guard window <= Self.windowMillisecondsMax * 1_000 else {
        throw .invalid("recvWindow", above: Self.windowMillisecondsMax, "ms")
      }
      windowMicroseconds = window
    }
    if sent > now {
      if sent - now >= 1_000 { throw .early }
    } else if now - sent > windowMicroseconds / 1_000 {
      throw .late
    }
  }
}
