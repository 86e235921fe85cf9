/// Lets its holder act for an account, over the native protocol and over HTTP. Nodes and gateways have them in a file.
public struct AccountKey: Hashable, Sendable {
  public struct Scopes: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }
    /// The account's orders, trades and balances. Any key may see the market and the node's status.
    public static let read = Scopes(rawValue: 1)
    /// Place, amend and cancel the account's orders.
    public static let trade = Scopes(rawValue: 2)
    /// The two above for every account; and instruments, the log, invitations and members.
    public static let admin = Scopes(rawValue: 7)
  }

  public static let nameBytesMax = 128

  public var key: String
  public var secret: [UInt8]
  public var account: AccountID
  public var scopes: Scopes
  /// They apply to the account, whichever key is used.
  public var limits: AccountLimits

  public init(key: String, secret: [UInt8], account: AccountID, scopes: Scopes, limits: AccountLimits = .init()) {
    self.key = key
    self.secret = secret
    self.account = account
    self.scopes = scopes
    self.limits = limits
  }

  /// Nil for an admin's key, which acts for any account.
  package var onlyAccount: AccountID? { scopes.isSuperset(of: .admin) ? nil : account }

  /// Whether a session that proved the other key may continue under this one.
  package func grantsSame(as other: AccountKey) -> Bool {
    key == other.key && secret == other.secret && account == other.account && scopes == other.scopes
  }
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

  /// Whether it is the account that has reached a limit, and not the node.
  public var isOfAccountLimit: Bool { text.hasPrefix(Self.limitPrefix) }
}
