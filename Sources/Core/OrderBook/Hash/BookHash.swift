import Primitives

/// The book hash of format 1: a Merkle root over everything that a later result can depend on.
///
/// It is a function of what a snapshot holds, and never depends on slots or rollbacks.
/// `docs/internals/formats.md` defines every field.
enum HashTag {
  static let block: UInt8 = 1
  static let level: UInt8 = 2
  static let priceNode: UInt8 = 3
  static let side: UInt8 = 4
  static let book: UInt8 = 5
  static let idBlock: UInt8 = 6
  static let idBucket: UInt8 = 7
  static let ids: UInt8 = 8
  static let stoneBlock: UInt8 = 9
  static let stones: UInt8 = 10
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
  static let listParts: UInt8 = 21
  static let triggeredQueue: UInt8 = 22
  static let budget: UInt8 = 23
  static let listBlock: UInt8 = 24
  static let extreme: UInt8 = 25
  static let incidents: UInt8 = 26
  static let stalledQueue: UInt8 = 27

  static let blockMax = 64
  static let hasName: UInt32 = 2048
  static let hasOtherNames: UInt32 = 4096
  static let hasProtection: UInt32 = 8192
  static let isRenamed: UInt32 = 16_384
  static let isReduced: UInt32 = 32_768
  static let dotName: UInt8 = 3
  static let cancelAllName: UInt8 = 4

  /// Does the order or record that `dot` names end its block?
  @inline(__always) static func endsBlock(_ dot: Dot) -> Bool { dot.mix & 15 == 0 }
}

/// The relative costs by which hashing and saving the books are cut into slices.
enum SliceUnits {
  /// Less than they cost. A level needs all of them again after each rollback, so they must fit into one slice.
  static let keptBlocksPerUnit = 8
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
  /// The hash of what the books hold now. Two engines that applied the same entries have the same one.
  ///
  /// - Complexity: O(k log n) hashes for k levels, balances and blocks that changed since the last call, and one
  ///   pass over instruments, assets, cancel-afters and the buckets of client order ids.
  public mutating func bookHash() -> Hash256 {
    _ = hashSlice(unitsMax: .max)
    var root = ByteWriter(reserving: 512)
    root.write(HashTag.root)
    for part in StateParts.all { part.hash(&self, to: &root) }
    return hasher.sha.hash(root.bytes)
  }

  /// Does a slice of the next `bookHash`: the part that grows with the changes. The book may change in between.
  /// - Parameter unitsMax: `SliceUnits`; positive. A slice may exceed them by the kept blocks of one level.
  /// - Returns: whether that part is done.
  package mutating func hashSlice(unitsMax: Int) -> Bool {
    var left = unitsMax
    return StateParts.all.allSatisfy { $0.hashSome(&self, &left) }
  }

  /// Hashes the new names and transfers if there are many. They never change, so no work is wasted.
  /// - Parameter least: so many records of a kind are worth it.
  package mutating func hashAhead(least: Int = 2_048) {
    if ids.total - ids.unchangedBelow >= UInt64(least) {
      hasher.keepBlocks(ids)
      ids.unchangedBelow = ids.total
    }
    if transfers.count - transfers.hashedBlocks * HashTag.blockMax >= least { _ = transfers.hash(hasher.sha) }
  }

  /// `bookHash` from the raw fields, with nothing cached: the same value, unless memory was damaged.
  /// - Complexity: O(state).
  public func recomputedBookHash() -> Hash256 {
    var root = ByteWriter()
    root.write(HashTag.root)
    for part in StateParts.all { part.recomputeHash(self, to: &root) }
    return SHA256().hash(root.bytes)
  }
}
