import NIOCore

/// The listen keys: bearer tokens with which older clients subscribe to an account's events, without a signature.
struct ListenKeys {
  static let minutes: Int64 = 60
  /// Nobody gets a new one beyond these, until some have ended.
  static let countMax = 65_536

  private var all: [String: (owner: AccountKey, until: NIODeadline)] = [:]
  /// By the owner's key, which has one at a time.
  private var names: [String: String] = [:]
  /// Counts the keys that were ended, so that sockets need not check theirs every second.
  private(set) var removals = 0

  func expiry(of name: String) -> NIODeadline? { all[name]?.until }

  /// - Returns: nil if it does not exist, or not any more.
  func owner(of name: String) -> AccountKey? {
    guard let (owner, until) = all[name], until > .now() else { return nil }
    return owner
  }

  /// Renews the one that there is already.
  mutating func create(for owner: AccountKey) throws(APIError) -> String {
    if let name = names[owner.key], self.owner(of: name) != nil { return renew(name, of: owner) }
    if all.count >= Self.countMax {
      for (name, (owner, _)) in all where self.owner(of: name) == nil { remove(name, of: owner) }
      guard all.count < Self.countMax else { throw .unavailable("Too many listen keys.") }
    }
    let characters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
    let name = String(decoding: (0..<64).map { _ in characters.randomElement()! }, as: UTF8.self)
    if let old = names.updateValue(name, forKey: owner.key) { all[old] = nil }
    return renew(name, of: owner)
  }

  @discardableResult
  mutating func renew(_ name: String, of owner: AccountKey) -> String {
    all[name] = (owner, .now() + .minutes(Self.minutes))
    return name
  }

  mutating func keep(where isValid: (AccountKey) -> Bool) {
    for (name, (owner, _)) in all where !isValid(owner) { remove(name, of: owner) }
  }

  mutating func remove(_ name: String, of owner: AccountKey) {
    all[name] = nil
    removals += 1
    if names[owner.key] == name { names[owner.key] = nil }
  }
}
