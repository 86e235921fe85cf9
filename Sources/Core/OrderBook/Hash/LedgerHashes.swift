import Primitives

/// The hashes of the ledger's three parts: balances, transfers, and the deadlines of cancel-afters (dead man's switches
/// that cancel an account's orders).
package struct LedgerHashes: Hashable, Sendable, ByteRecord {
  package var balances: Hash256
  package var transfers: Hash256
  package var deadlines: Hash256

  package init(balances: Hash256, transfers: Hash256, deadlines: Hash256) {
    (self.balances, self.transfers, self.deadlines) = (balances, transfers, deadlines)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(balances: field(\.balances), transfers: field(\.transfers), deadlines: field(\.deadlines))
  }
}

extension MatchingEngine {
  /// Whether any asset, transfer or cancel-after (dead man's switch) exists. If none does, the book hash omits the
  /// ledger's three parts.
  var hasLedger: Bool { !ledger.assets.isEmpty || transfers.end > 0 || deadlines.count > 0 }

  /// The current hashes of the ledger, computed incrementally.
  /// - Returns: nil if there is no asset, transfer or cancel-after.
  /// - Complexity: O(assets + cancel-afters), and O(log n) hashes for each changed balance.
  public mutating func ledgerHashes() -> LedgerHashes? {
    refreshBalances()
    guard hasLedger else { return nil }
    return LedgerHashes(
      balances: BalancesPart.node(&self), transfers: transfers.hash(hasher.sha), deadlines: hasher.hash(deadlines.all))
  }

  mutating func refreshBalances() {
    var unitsLeft = Int.max
    _ = BalancesPart.hashSome(&self, &unitsLeft)
  }

  /// Computes `ledgerHashes` from scratch, from every balance and transfer, without any cached hash.
  public func recomputedLedgerHashes() -> LedgerHashes? {
    guard hasLedger else { return nil }
    var hasher = BookHasher()
    return LedgerHashes(
      balances: BalancesPart.recomputedNode(self), transfers: transfers.recomputedHash(hasher.sha),
      deadlines: hasher.hash(deadlines.all))
  }
}
