/// An API key that lets its holder act for an account, over the native protocol and over HTTP.
///
/// Nodes and gateways read account keys from a file.
public struct AccountKey: Hashable, Sendable {
  public struct Scopes: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }
    /// Read the account's orders, trades and balances. Every key may read market data and the node's status.
    public static let read = Scopes(rawValue: 1)
    /// Place, amend and cancel the account's orders, and pay other accounts.
    public static let trade = Scopes(rawValue: 2)
    /// `read` and `trade` for every account, plus access to instruments, the log, invitations and members.
    public static let admin = Scopes(rawValue: 7)
    /// Like `trade`, but without payments.
    public static let orders = Scopes(rawValue: 8)
  }

  struct Grant: Hashable {
    var account: AccountID
    var scopes: Scopes
  }

  public static let nameBytesMax = 128

  public var key: String
  /// The shared secret. Empty if the key has a public key instead.
  public var secret: [UInt8] {
    get { hmac.secret }
    set { hmac = HMAC(secret: newValue) }
  }
  package private(set) var hmac: HMAC
  /// If this is set, the key can sign only HTTP and WebSocket requests.
  public private(set) var publicKey: AccountPublicKey?
  public var account: AccountID {
    get { grant.value.account }
    set { grant.value.account = newValue }
  }
  public var scopes: Scopes {
    get { grant.value.scopes }
    set { grant.value.scopes = newValue }
  }
  /// A flipped bit here would let the key act for another account.
  var grant: SelfRepairing<2, Grant>
  /// The account's limits. They apply to the account as a whole, whichever of its keys is used.
  public var limits: AccountLimits

  public init(key: String, secret: [UInt8], account: AccountID, scopes: Scopes, limits: AccountLimits = .init()) {
    self.key = key
    hmac = HMAC(secret: secret)
    grant = SelfRepairing(Grant(account: account, scopes: scopes))
    self.limits = limits
  }

  package init(key: String, publicKey: AccountPublicKey, account: AccountID, scopes: Scopes) {
    self.init(key: key, secret: [], account: account, scopes: scopes)
    self.publicKey = publicKey
  }

  /// Whether an HMAC proves this key. Anybody can compute one with an empty secret.
  package var hasSecret: Bool { !secret.isEmpty }

  package var secretText: String? { hasSecret ? String(decoding: secret, as: UTF8.self) : nil }

  /// Nil for an admin's key, which acts for any account.
  package var onlyAccount: AccountID? { scopes.isSuperset(of: .admin) ? nil : account }

  /// Whether a session that proved the other key may continue under this one.
  package func grantsSame(as other: AccountKey) -> Bool {
    key == other.key && secret == other.secret && account == other.account && scopes == other.scopes
      && publicKey == other.publicKey
  }
}

extension AccountKey.Scopes {
  private static let all: [(word: String, scopes: Self)] = [
    ("read", .read), ("orders", .orders), ("trade", .trade), ("admin", .admin),
  ]

  /// Reads words that are separated by commas.
  package init?(words: some StringProtocol) {
    var scopes: Self = []
    for word in words.lowercased().split(separator: ",", omittingEmptySubsequences: false) {
      guard let found = Self.all.first(where: { $0.word == word }) else { return nil }
      scopes.formUnion(found.scopes)
    }
    self = scopes.canonical
  }

  package var words: [String] {
    isSuperset(of: .admin) ? ["admin"] : Self.all.filter { isSuperset(of: $0.scopes) }.map(\.word)
  }

  /// Use this instead of `contains`: `trade` includes `orders` without having its bit.
  package func allows(_ needed: Self) -> Bool { (contains(.trade) ? union(.orders) : self).isSuperset(of: needed) }

  /// The same rights with the fewest bits.
  package var canonical: Self { contains(.trade) ? subtracting(.orders) : self }

  /// Whether a cluster's key may have them.
  var isValid: Bool { self == .admin || !isEmpty && self == canonical && isSubset(of: [.read, .orders, .trade]) }
}

/// However it is printed, its name and secret are not.
extension AccountKey: CustomStringConvertible, CustomReflectable {
  public var description: String { "a key of account \(account)" }
  public var customMirror: Mirror { Mirror(self, children: []) }
}

/// An account's limits at one node or gateway; nil means no limit.
public struct AccountLimits: Hashable, Sendable {
  public var ordersPerSecond: Int?
  public var openOrders: Int?
  public var sockets: Int?

  public init(ordersPerSecond: Int? = nil, openOrders: Int? = nil, sockets: Int? = nil) {
    self.ordersPerSecond = ordersPerSecond
    self.openOrders = openOrders
    self.sockets = sockets
  }

  /// These limits, and those of `other` where these have none.
  package func completed(by other: AccountLimits?) -> AccountLimits {
    AccountLimits(
      ordersPerSecond: ordersPerSecond ?? other?.ordersPerSecond, openOrders: openOrders ?? other?.openOrders,
      sockets: sockets ?? other?.sockets)
  }

  /// By account, the lowest that any of its keys names. Accounts without limits are left out.
  package static func of(_ keys: [AccountKey]) -> [AccountID: AccountLimits] {
    func lower(_ left: Int?, _ right: Int?) -> Int? { [left, right].compactMap { $0 }.min() }
    return Dictionary(keys.filter { $0.limits != AccountLimits() }.map { ($0.account, $0.limits) }) {
      AccountLimits(
        ordersPerSecond: lower($0.ordersPerSecond, $1.ordersPerSecond), openOrders: lower($0.openOrders, $1.openOrders),
        sockets: lower($0.sockets, $1.sockets))
    }
  }
}

extension RequestRefusal {
  private static let limitPrefix = "over the limit of account "

  package init(_ code: RefusalCause, limitOf account: AccountID, _ text: String) {
    self.init(code, "\(Self.limitPrefix)\(account): \(text)")
  }

  /// Whether the limit that was reached is the account's, rather than the node's.
  public var isOfAccountLimit: Bool { text.hasPrefix(Self.limitPrefix) }
}
