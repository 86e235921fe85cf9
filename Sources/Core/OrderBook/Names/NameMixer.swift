import Primitives

/// A keyed hash function for the hash tables that find an order by one of its ids.
///
/// Clients choose their client order ids and the order ids that they cancel. With a known hash function, a client could
/// cause collisions and slow down all other clients. The keys differ from process to process. They affect only speed,
/// never results.
struct NameMixer {
  private let left = UInt64(truncatingIfNeeded: 1.hashValue)
  private let right = UInt64(truncatingIfNeeded: 2.hashValue)

  @inline(__always) func mix(_ account: UInt64, _ id: ClientOrderID) -> UInt64 {
    var bits = fold(id.word0, account)
    if id.kind == .text {
      bits = fold(id.word1, id.word2 ^ bits)
      bits = fold(id.word3, (UInt64(id.tail) | UInt64(id.length) &<< 32) ^ bits)
    }
    return mixed(bits)
  }

  @inline(__always) func mix(_ dot: Dot) -> UInt64 { mixed(fold(dot.sequence, UInt64(dot.origin.value))) }

  @inline(__always) func mix(_ account: UInt64, book: UInt32) -> UInt64 { mixed(fold(account, UInt64(book))) }

  @inline(__always) private func fold(_ first: UInt64, _ second: UInt64) -> UInt64 {
    let product = (first ^ left).multipliedFullWidth(by: second ^ right)
    return product.high ^ product.low
  }
}
