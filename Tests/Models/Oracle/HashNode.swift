import OrderBook
import Primitives

/// The bytes that are hashed for one node of the book's hash tree.
struct HashNode {
  var writer = ByteWriter()
  init(_ tag: UInt8) {
    writer.bytes.reserveCapacity(256)
    writer.write(tag)
  }

  mutating func put(_ dot: Dot) {
    writer.writeFixed(dot.sequence)
    writer.writeFixed(dot.origin.value)
  }

  mutating func put(_ hashes: [Hash256]) {
    writer.writeFixed(UInt32(hashes.count))
    for hash in hashes { writer.write(hash) }
  }

  /// The top of a trie of extremes or of a list's blocks.
  mutating func put(top: Hash256?) { if let top { writer.write(top) } else { writer.writeFixed(UInt64(0)) } }

  mutating func put(optional number: UInt64?) {
    writer.write(UInt8(number == nil ? 0 : 1))
    if let number { writer.writeVarint(number) }
  }

  /// A symbol or an asset.
  mutating func put(padded name: String) {
    writer.write(Array(name.utf8) + [UInt8](repeating: 0, count: 16 - name.utf8.count))
  }

  /// As a snapshot has it.
  mutating func put(_ record: TransferRecord) {
    let transfer = record.transfer
    writer.writePrefixed(transfer.id.utf8)
    for account in [transfer.ends.from, transfer.ends.to] { put(optional: account?.value) }
    writer.writeVarint(UInt64(transfer.amount.units % (1 << 64)))
    writer.writeVarint(UInt64(transfer.amount.units / (1 << 64)))
    writer.writePrefixed(Array(transfer.asset.description.utf8))
    writer.writeVarint(UInt64(record.entry.origin.value))
    writer.writeVarint(record.entry.sequence)
    writer.writeVarint(record.stamp.value)
    writer.write(record.rejectCause.map { [1, $0.rawValue] } ?? [0])
  }

  /// A name of an order.
  mutating func put(_ name: OrderReference) {
    switch name {
    case .client(let id): put(id)
    case .dot(let dot):
      writer.write(3)
      put(dot)
    }
  }

  mutating func put(_ id: ClientOrderID) {
    writer.write(id.kind.rawValue)
    switch id.kind {
    case .none: break
    case .integer: writer.writeFixed(id.integer ?? 0)
    case .text:
      writer.write(UInt8(id.utf8.count))
      writer.write(id.utf8)
    }
  }

  var hash: Hash256 { SHA256().hash(writer.bytes) }
}
