import OrderBook
import Primitives

/// The ledger's part of the hash.
extension Oracle {
  /// What `MatchingEngine.ledgerHashes` must give.
  func ledgerHashes() -> LedgerHashes? {
    if vaults.isEmpty && transfers.isEmpty && deadlines.isEmpty { return nil }
    return LedgerHashes(
      balances: hasQuotas && budgets == nil ? balanceSumNode : balancesNode, transfers: transfersNode,
      deadlines: deadlinesNode)
  }

  private var balanceSumNode: Hash256 {
    var node = HashNode(19)
    var sum: UInt64 = 0
    node.writer.writeFixed(UInt32(vaults.count))
    for (index, vault) in vaults.enumerated() {
      node.put(padded: vault.asset.description)
      node.writer.writeFixed(vault.supply.narrow)
      for balance in balances(in: vault.asset) {
        var words = [UInt64(index), balance.account.value]
        for units in [balance.free.units, balance.locked.units] {
          words += [UInt64(truncatingIfNeeded: units), UInt64(units >> 64)]
        }
        sum &+= Self.mix(words)
      }
    }
    node.writer.writeFixed(sum)
    return node.hash
  }

  private var balancesNode: Hash256 {
    var node = HashNode(13)
    node.writer.writeFixed(UInt32(vaults.count))
    for vault in vaults {
      let leaves = balances(in: vault.asset).map { balance in
        var leaf = HashNode(12)
        leaf.writer.writeFixed(balance.account.value)
        leaf.writer.writeFixed(balance.free.units)
        leaf.writer.writeFixed(balance.locked.units)
        return (price: balance.account.value, hash: leaf.hash)
      }
      node.put(padded: vault.asset.description)
      node.writer.writeFixed(vault.supply.narrow)
      node.writer.writeFixed(UInt64(leaves.count))
      node.writer.write(Self.trieNode(leaves, tier: 31) ?? .zero)
    }
    return node.hash
  }

  /// A chain with one link for each 64 records, and a last one for the rest, even if that is none.
  private var transfersNode: Hash256 {
    var chain = Hash256.zero
    for start in stride(from: 0, through: transfers.count, by: 64) {
      var link = HashNode(14)
      link.writer.write(chain)
      for record in transfers[start...].prefix(64) { link.put(record) }
      chain = link.hash
    }
    return chain
  }

  private var deadlinesNode: Hash256 {
    var node = HashNode(15)
    node.writer.writeFixed(UInt32(deadlines.count))
    for deadline in deadlines {
      node.writer.writeFixed(deadline.account.value)
      node.writer.writeFixed(deadline.stamp.value)
      node.put(deadline.entry)
    }
    return node.hash
  }
}
