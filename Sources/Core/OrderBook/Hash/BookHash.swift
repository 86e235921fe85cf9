import Primitives

/// The tag bytes and flag bits of the book hash, format 1. Each kind of Merkle node begins with its own tag.
///
/// The book hash is a Merkle root over all state that can affect a later result. It depends only on the contents of a
/// snapshot, never on memory slots or on past rollbacks. `docs/internals/formats.md` defines every field.
enum HashTag {
  static let block: UInt8 = 1
  static let level: UInt8 = 2
  static let priceNode: UInt8 = 3
  static let side: UInt8 = 4
  static let book: UInt8 = 5
  static let idBlock: UInt8 = 6
  static let idBucket: UInt8 = 7
  static let ids: UInt8 = 8
  static let tombstoneBlock: UInt8 = 9
  static let tombstones: UInt8 = 10
  static let root: UInt8 = 11
  static let balance: UInt8 = 12
  static let balances: UInt8 = 13
  static let transfers: UInt8 = 14
  static let deadlines: UInt8 = 15
  static let accountTerms: UInt8 = 16
  static let terms: UInt8 = 17
  static let lists: UInt8 = 18
  static let balanceSum: UInt8 = 19
  static let protectiveQueues: UInt8 = 20
  static let pendingEntries: UInt8 = 21
  static let triggeredQueue: UInt8 = 22
  static let budget: UInt8 = 23
  static let listBlock: UInt8 = 24
  static let extreme: UInt8 = 25
  static let incidents: UInt8 = 26
  static let stalledQueue: UInt8 = 27
  static let version6: UInt8 = 28
  static let retention: UInt8 = 29
  static let version7: UInt8 = 30
  static let version8: UInt8 = 31

  static let blockMax = 64
  static let hasClientID: UInt32 = 2048
  static let hasAliases: UInt32 = 4096
  static let hasProtection: UInt32 = 8192
  static let isRenamed: UInt32 = 16_384
  static let isReduced: UInt32 = 32_768
  static let dotIDKind: UInt8 = 3
  static let cancelAllIDKind: UInt8 = 4
  static let requestIDKind: UInt8 = 5

  /// Whether the order or record with this id ends its hash block, which is true of about one id in 16. Boundaries thus
  /// depend on content, so removing an order does not shift all later ones. A block can also end for other reasons,
  /// such as reaching `blockMax`.
  @inline(__always) static func endsBlock(_ dot: Dot) -> Bool { dot.mix & 15 == 0 }
}

/// The relative costs of the steps of hashing, saving and copying the engine's state. They are used to split that work
/// into slices of bounded duration.
enum SliceUnits {
  /// Hashing runs in slices with a budget of cost units. Reading this many cached block hashes costs one unit. That
  /// deliberately understates the cost: after each rollback a price level must read all its cached blocks again, so
  /// they must fit into one slice.
  static let cachedBlocksPerUnit = 8
  static let order = 2
  static let savedLevel = 6
  static let node = 8
  static let listedItem = 8
  static let level = 16
  static let balance = 16
  static let book = 32
  static let listBlock = 48
}

extension MatchingEngine {
  /// The hash of the engine's whole state, including books, client order ids and the ledger. Two engines that applied
  /// the same entries return the same hash.
  ///
  /// - Complexity: O(k log n) hashes for k levels, balances and blocks that changed since the last call, and one pass
  ///   over instruments, assets, cancel-afters and the buckets of client order ids.
  public mutating func bookHash() -> Hash256 {
    _ = hashSlice(unitsMax: .max)
    var root = ByteWriter(reserving: 512)
    root.write(HashTag.root)
    for part in StateParts.all { part.hash(&self, to: &root) }
    return hasher.sha.hash(root.bytes)
  }

  /// Rehashes part of what has changed, within a work budget, so that the next `bookHash` has less to do. The book may
  /// change between two calls.
  /// - Parameter unitsMax: the budget in `SliceUnits`; must be positive. It is a soft limit: a call finishes the step
  ///   that it has begun, such as hashing one block or reading one level's cached blocks.
  /// - Returns: whether no slice is left. Some parts, such as client order ids and transfers, are not hashed in slices.
  package mutating func hashSlice(unitsMax: Int) -> Bool {
    var unitsLeft = unitsMax
    return StateParts.all.allSatisfy { $0.hashSome(&self, &unitsLeft) }
  }

  /// Hashes new client order ids and new transfers ahead of the next `bookHash`, if many have accumulated. Later
  /// entries do not modify these records, so the hashes normally stay valid unless a rollback removes the records.
  /// - Parameter minimumRecords: how many unhashed records of one kind must have accumulated.
  package mutating func hashAhead(minimumRecords: Int = 2_048) {
    if ids.total - ids.unchangedBelow >= UInt64(minimumRecords) {
      hasher.updateIDBlockCache(ids)
      ids.unchangedBelow = ids.total
    }
    if transfers.end - transfers.hashedBlocks * HashTag.blockMax >= minimumRecords { _ = transfers.hash(hasher.sha) }
  }

  /// Computes `bookHash` from scratch, without any cached hash. The two values are equal unless memory is corrupted.
  /// - Complexity: O(state).
  public func recomputedBookHash() -> Hash256 {
    var root = ByteWriter()
    root.write(HashTag.root)
    for part in StateParts.all { part.recomputeHash(self, to: &root) }
    return SHA256().hash(root.bytes)
  }
}
