import Primitives

/// An origin's record in the `Register`. It is the same on every replica.
public struct RegisteredOrigin: Hashable, Sendable {
  public let origin: Origin
  public let publicKey: PublicKey
  /// A label for people; at most `Limits.nameBytesMax` bytes.
  public let name: String
  /// Round of the lease of the join mutex under which it was admitted; 0 for the members of view 0.
  public internal(set) var leaseRound: UInt64 = 0
}

/// All origins that any view has ever admitted, each at an index on which the cluster has agreed.
///
/// Indices are assigned in order of admission: first the members of view 0 by node id, then the new origins of each
/// later view by node id. An index is never reused, so an `OriginIndex` means the same on every replica.
public struct Register: Equatable, Sendable {
  public private(set) var origins: PagedList<RegisteredOrigin> = []
  /// The newest origin of each node, ascending. A member counts as newer than the sealed origins of its node.
  public private(set) var newest: [OriginIndex] = []
  /// The same by key. Looked up only, never walked.
  private var places: [PublicKey: OriginIndex] = [:]

  init() {}

  init(origins: some Sequence<RegisteredOrigin>) { for origin in origins { append(origin) } }

  mutating func append(_ origin: RegisteredOrigin) {
    origins.append(origin)
    makeNewest(OriginIndex(UInt32(count - 1)))
  }

  /// Lets an origin stand for its node.
  mutating func makeNewest(_ place: OriginIndex) {
    if let other = places.updateValue(place, forKey: origins[place.int].publicKey) {
      newest.remove(at: newest.leadingCount { $0 < other })
    }
    newest.insert(place, at: newest.leadingCount { $0 < place })
  }

  public var count: Int { origins.count }

  /// - Returns: nil for a place that no known view has given out.
  public subscript(_ index: OriginIndex) -> RegisteredOrigin? {
    index.int < origins.count ? origins[index.int] : nil
  }

  /// The newest origin with this key.
  public func index(of publicKey: PublicKey) -> OriginIndex? { places[publicKey] }

  public func index(named name: String) -> OriginIndex? {
    origins.lastIndex { $0.name == name }.map { OriginIndex(UInt32($0)) }
  }
}

public struct View: Equatable, Sendable {
  public let number: UInt64
  /// The origins that vote and ack, ascending.
  public let members: [OriginIndex]
  /// The members whose logs are open, and whose promises finality waits for; ascending.
  public let writers: [OriginIndex]
  public let rules: Rules
  /// - Parameter writers: nil for all members.
  public init(number: UInt64, members: [OriginIndex], writers: [OriginIndex]? = nil, rules: Rules = .assumed) {
    self.number = number
    self.members = members.sorted()
    self.writers = writers?.sorted() ?? self.members
    self.rules = rules
  }
  public var majority: Int { members.count / 2 + 1 }
  public func contains(_ origin: OriginIndex) -> Bool { Self.has(origin, members) }

  public func isWriter(_ origin: OriginIndex) -> Bool { Self.has(origin, writers) }

  private static func has(_ origin: OriginIndex, _ ascending: [OriginIndex]) -> Bool {
    let index = ascending.leadingCount { $0.value < origin.value }
    return index < ascending.count && ascending[index] == origin
  }
}

/// The members of view 0 and all later restores. The cluster id is derived from them.
public struct Genesis: Hashable, Sendable {
  public struct Member: Hashable, Sendable {
    public let publicKey: PublicKey
    public let name: String
    /// The token of this member's store. With another store, the node is not this member.
    public let token: StoreToken
    public init(publicKey: PublicKey, name: String, token: StoreToken) {
      self.publicKey = publicKey
      self.name = name
      self.token = token
    }
  }

  /// By node id.
  public let members: [Member]
  /// Oldest first.
  public var restores: [Restore] = []

  /// - Throws: `GenesisError`, if there is nobody, too many, or a key or name appears twice.
  public init(members: [Member]) throws(GenesisError) {
    guard !members.isEmpty else { throw .empty }
    guard members.count <= Limits.membersMax else { throw .tooMany(members.count) }
    self.members = members.sorted(on: \.publicKey.nodeID)
    for (left, right) in zip(self.members, self.members.dropFirst()) where left.publicKey == right.publicKey {
      throw .repeatedKey(left.publicKey)
    }
    let names = members.map(\.name).sorted(on: \.self)
    for (left, right) in zip(names, names.dropFirst()) where left == right { throw .repeatedName(left) }
    for name in names where name.isEmpty || name.utf8.count > Limits.nameBytesMax { throw .badName(name) }
    for member in members where member.token == .none { throw .noToken(member.name) }
  }

  /// The root of all chains, checkpoints and signatures in the log. It is the cluster's id until a restore.
  ///
  /// `SHA-256("rialto.cluster.1" ‖ count u32 ‖ (public key ‖ name length u8 ‖ name ‖ store token u64)…)`, members by
  /// node id.
  public var logID: Hash256 {
    var writer = ByteWriter()
    writer.write(Array("rialto.cluster.1".utf8))
    writer.writeFixed(UInt32(members.count))
    for member in members {
      writer.write(member.publicKey.bytes)
      writer.write(UInt8(member.name.utf8.count))
      writer.write(Array(member.name.utf8))
      writer.writeFixed(member.token.value)
    }
    return SHA256().hash(writer.bytes)
  }

  public var register: Register {
    Register(
      origins: members.map {
        RegisteredOrigin(
          origin: Origin(node: $0.publicKey.nodeID, incarnation: 0), publicKey: $0.publicKey, name: $0.name)
      })
  }

  /// View 0: everybody.
  public var view: View { View(number: 0, members: members.indices.map { OriginIndex(UInt32($0)) }) }
}

public enum GenesisError: Error, Equatable, Sendable, CustomStringConvertible {
  case empty
  case tooMany(Int)
  case repeatedKey(PublicKey)
  case repeatedName(String)
  case badName(String)
  case noToken(String)

  public var description: String {
    switch self {
    case .empty: "the member list is empty"
    case .tooMany(let count): "the member list has \(count) members; at most \(Limits.membersMax) are supported"
    case .repeatedKey(let key): "the member list has the key \(key) twice"
    case .repeatedName(let name): "the member list has the name '\(name)' twice"
    case .noToken(let name): "the member '\(name)' has no store token"
    case .badName(let name): "the member name '\(name)' must have 1 to \(Limits.nameBytesMax) bytes"
    }
  }
}
