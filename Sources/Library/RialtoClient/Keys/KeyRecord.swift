/// One replicated record of the account keys and limits that members share.
///
/// ```
/// 1 · key · secret · account · scopes u8 · comment · version
/// 2 · key
/// 3 · account · limit u8 · value, or 0 for none · version
/// 4 · key · public key in DER · account · scopes u8 · comment · version
/// 5 and 6: as 1 and 4, for an unconfirmed key
/// ```
package enum KeyRecord: Hashable, Sendable, ByteMessage {
  /// The key has no limits: they belong to its account.
  indirect case key(AccountKey, comment: String, version: UInt64)
  /// An admin key from before a restore. It has no rights, and overrides the `key` of the same version.
  indirect case unconfirmed(AccountKey, comment: String, version: UInt64)
  case removal(key: String)
  case limit(AccountID, LimitChange, version: UInt64)

  package static let commentBytesMax = 200
  static let secretBytesMax = 64

  /// What a record is about. Of two records with the same subject, only one is kept.
  package enum Subject: Hashable, Sendable {
    case key(String)
    case limit(AccountID, LimitChange.Kind)
  }

  package var subject: Subject {
    switch self {
    case .key(let key, _, _), .unconfirmed(let key, _, _): .key(key.key)
    case .removal(let name): .key(name)
    case .limit(let account, let change, _): .limit(account, change.kind)
    }
  }

  package var isKey: Bool { if case .key = self { true } else { false } }
  package var isUnconfirmed: Bool { if case .unconfirmed = self { true } else { false } }
  package var isRemoval: Bool { if case .removal = self { true } else { false } }

  /// Milliseconds since 1970, or later if the record replaces one from the future.
  var version: UInt64 {
    switch self {
    case .key(_, _, let version), .unconfirmed(_, _, let version), .limit(_, _, let version): version
    case .removal: .max
    }
  }

  /// A total order of the records of one subject. A removal overrides everything; otherwise the later version wins.
  func beats(_ other: KeyRecord) -> Bool {
    if isRemoval || other.isRemoval { return !other.isRemoval }
    if version != other.version { return version > other.version }
    return self != other && other.bytes.lexicographicallyPrecedes(bytes)
  }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .key(let key, let comment, let version), .unconfirmed(let key, let comment, let version):
      let kinds: (secret: UInt8, publicKey: UInt8) = isKey ? (1, 4) : (5, 6)
      writer.write(key.publicKey == nil ? kinds.secret : kinds.publicKey)
      writer.writeText(key.key)
      writer.writePrefixed(key.publicKey?.der ?? key.secret)
      writer.writeVarint(key.account.value)
      writer.write(key.scopes.rawValue)
      writer.writeText(comment)
      writer.writeVarint(version)
    case .removal(let name): writer.writeKind(2, name)
    case .limit(let account, let change, let version): writer.writeKind(3, account.value, change, version)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    let kind = try reader.readByte("kind of record")
    switch kind {
    case 1, 5:
      let key = AccountKey(
        key: try reader.readWord("key", max: AccountKey.nameBytesMax),
        secret: Array(try reader.readWord("secret", max: Self.secretBytesMax).utf8),
        account: AccountID(try reader.readVarint("account")), scopes: try reader.readScopes())
      self = try .key(key, comment: reader.readText("comment", max: Self.commentBytesMax), version: reader.readField())
    case 2: self = .removal(key: try reader.readWord("key", max: AccountKey.nameBytesMax))
    case 3: self = try .limit(AccountID(reader.readVarint("account")), reader.readField(), version: reader.readField())
    case 4, 6:
      let key = try AccountKey(
        key: reader.readWord("key", max: AccountKey.nameBytesMax), publicKey: reader.readAccountPublicKey(),
        account: AccountID(reader.readVarint("account")), scopes: reader.readScopes())
      self = try .key(key, comment: reader.readText("comment", max: Self.commentBytesMax), version: reader.readField())
    default: throw .invalid(field: "kind of record")
    }
    if kind >= 5, case .key(let key, let comment, let version) = self {
      self = .unconfirmed(key, comment: comment, version: version)
    }
  }
}

/// A new value for one of an account's limits.
package struct LimitChange: Hashable, Sendable, ByteCodable {
  package enum Kind: UInt8, CaseIterable, Sendable, ByteCodable {
    case ordersPerSecond = 1
    case openOrders = 2
    case sockets = 3

    var path: WritableKeyPath<AccountLimits, Int?> {
      switch self {
      case .ordersPerSecond: \.ordersPerSecond
      case .openOrders: \.openOrders
      case .sockets: \.sockets
      }
    }
  }

  package static let valueMax = 1_000_000_000

  let kind: Kind
  /// Nil lifts the limit.
  let value: Int?

  package init(_ kind: Kind, _ value: Int?) { (self.kind, self.value) = (kind, value) }

  /// The changes that set those of `limits` that are not nil.
  package static func setting(_ limits: AccountLimits) -> [LimitChange] {
    Kind.allCases.compactMap { kind in limits[keyPath: kind.path].map { LimitChange(kind, $0) } }
  }

  package func write(to writer: inout ByteWriter) { writer.writeFields(kind, value ?? 0) }

  package init(from reader: inout ByteReader) throws(CodecError) {
    kind = try reader.readField()
    let number = Int(try reader.readVarint("limit", max: UInt64(Self.valueMax)))
    value = number == 0 ? nil : number
  }
}

extension AccountKey {
  static let labelBytesMax = 64

  package static func isLabel(_ text: String) -> Bool {
    (1...labelBytesMax).contains(text.utf8.count)
      && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
  }

  /// A new key: its label with random digits, and a secret of 256 bits unless it has a public key.
  /// - Parameter seed: supplies the digits of the name instead. The secret never follows from it.
  package init(
    label: String, account: AccountID, scopes: Scopes, publicKey: AccountPublicKey? = nil, seed: Hash256? = nil
  ) {
    func digits(_ bytes: Int) -> String { (0..<bytes).map { _ in UInt8.random(in: .min ... .max) }.hex }
    let name = label + "-" + (seed?.prefix(2 * Self.randomByteCount) ?? digits(Self.randomByteCount))
    if let publicKey {
      self.init(key: name, publicKey: publicKey, account: account, scopes: scopes)
    } else {
      self.init(key: name, secret: Array(digits(32).utf8), account: account, scopes: scopes)
    }
  }
}

extension ByteReader {
  /// Visible ASCII characters, as a key file and an HTTP header can hold them.
  mutating func readWord(_ field: StaticName, max limit: Int) throws(CodecError) -> String {
    let bytes = try readPrefixed(field, max: limit)
    guard !bytes.isEmpty, bytes.allSatisfy({ $0 > 32 && $0 < 127 }) else { throw .invalid(field: field) }
    return String(decoding: bytes, as: UTF8.self)
  }

  mutating func readScopes() throws(CodecError) -> AccountKey.Scopes {
    let scopes = AccountKey.Scopes(rawValue: try readByte("scopes"))
    guard scopes.isValid else { throw .invalid(field: "scopes") }
    return scopes
  }

  mutating func readAccountPublicKey() throws(CodecError) -> AccountPublicKey {
    let der = try readPrefixed("public key", max: AccountPublicKey.bytesMax)
    guard let key = AccountPublicKey(der: der) else { throw .invalid(field: "public key") }
    return key
  }
}
