/// A sharded dictionary keyed by account. One update never rehashes or copies more than one shard.
package struct AccountMap<Value: Sendable>: Sendable {
  private static var shardCount: Int { 256 }

  /// Empty until the first change.
  private var shards: ContiguousArray<[AccountID: Value]> = []
  /// Differs from process to process, since a payer could choose accounts of one shard. Only time depends on it.
  private let seed = UInt64(truncatingIfNeeded: 0.hashValue)

  init() {}

  subscript(account: AccountID) -> Value? {
    get { shards.isEmpty ? nil : shards[shard(of: account)][account] }
    _modify {
      if shards.isEmpty { shards = ContiguousArray(repeating: [:], count: Self.shardCount) }
      yield &shards[shard(of: account)][account]
    }
  }

  var shardNumbers: Range<Int> { shards.indices }

  /// Shards and their order differ from process to process, so no result may depend on them.
  func pairs(inShard shard: Int) -> [AccountID: Value] { shards[shard] }

  private func shard(of account: AccountID) -> Int { Int(mixed(account.value ^ seed) % UInt64(Self.shardCount)) }
}
