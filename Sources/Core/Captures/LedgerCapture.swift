import OrderBook
import Primitives

/// The ledger of a `BookCapture`, arranged as a tree of digests over the keys of its items.
package struct LedgerCapture: Sendable {
  package let summary: LedgerSummary
  private let image: LedgerImage
  /// By part, then by place in the image.
  private let marks: [[LedgerImage.Mark]]

  /// - Complexity: O(items); so is each answer.
  init(_ image: LedgerImage, hashes: LedgerHashes?, isWhole: Bool) {
    self.image = image
    marks = LedgerPart.allCases.map { image.marks(in: $0) }
    let parts = marks.dropLast(ItemGroup.allCases.count - image.groups.count)
    summary = LedgerSummary(
      hashes: hashes, isWhole: isWhole, parts: parts.map { $0.reduce(into: LedgerDigest()) { $0.add($1) } })
  }

  package func digests(below branch: LedgerBranch) -> [LedgerDigest] {
    var digests = [LedgerDigest](repeating: LedgerDigest(), count: LedgerBranch.children)
    for mark in marks[Int(branch.part.rawValue)] where branch.contains(mark.key) {
      digests[branch.child(with: mark.key)].add(mark)
    }
    return digests
  }

  package func items(in branch: LedgerBranch, max: Int) -> [KeyedItem] {
    var items: [KeyedItem] = []
    for (index, mark) in marks[Int(branch.part.rawValue)].enumerated() where branch.contains(mark.key) {
      guard items.count < max else { break }
      items.append(KeyedItem(key: mark.key, item: image.fact(in: branch.part, at: index)).readable)
    }
    return items
  }
}

/// The summary of a whole `LedgerCapture`.
package struct LedgerSummary: Hashable, Sendable, ByteRecord {
  private static let partsMax = 16

  /// The kept hashes; nil without a ledger, and for tables.
  package var hashes: LedgerHashes?
  /// False if the balances, transfers and accounts' terms were too many to copy unasked.
  package var isWhole: Bool
  /// By `LedgerPart`. The last parts may be missing.
  package var parts: [LedgerDigest]

  package subscript(part: LedgerPart) -> LedgerDigest { parts.dropFirst(Int(part.rawValue)).first ?? LedgerDigest() }

  /// Whether the part was copied.
  package func has(_ part: LedgerPart) -> Bool {
    (isWhole || !part.mayBeLarge) && (part.group == nil || part.rawValue < parts.count)
  }

  var items: Int { parts.reduce(0) { $0 &+ Int(clamping: $1.count) } }

  init(hashes: LedgerHashes?, isWhole: Bool, parts: [LedgerDigest]) {
    (self.hashes, self.isWhole, self.parts) = (hashes, isWhole, parts)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      hashes: field(\.hashes), isWhole: field(\.isWhole), parts: field.list(\.parts, "parts", max: Self.partsMax))
  }
}

/// The count and checksum of a set of ledger items. It does not depend on their order.
package struct LedgerDigest: Hashable, Sendable, ByteRecord {
  package var count: UInt64 = 0
  /// The sum of their marks' digests.
  package var sum: UInt64 = 0

  init() {}

  mutating func add(_ mark: LedgerImage.Mark) { (count, sum) = (count + 1, sum &+ mark.digest) }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (count, sum) = try (field(\.count), field(\.sum))
  }
}

/// A subtree of a captured ledger: the items of one `LedgerPart` whose keys share a hexadecimal prefix.
package struct LedgerBranch: Hashable, Sendable, ByteRecord {
  package static let children = 16
  package static let depthMax: UInt8 = 16

  package var part: LedgerPart
  /// How many digits `prefix` has.
  package var depth: UInt8 = 0
  package var prefix: UInt64 = 0

  package init(_ part: LedgerPart) { self.part = part }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    part = try field(\.part)
    depth = try field.varint(\.depth, "depth", in: 0...Self.depthMax)
    prefix = try field(\.prefix)
  }

  func contains(_ key: UInt64) -> Bool { key >> UInt64(64 - 4 * depth) == prefix }
  func child(with key: UInt64) -> Int { Int((key << UInt64(4 * depth)) >> 60) }

  /// - Precondition: `depth < depthMax`.
  package func child(_ digit: Int) -> LedgerBranch {
    var child = self
    (child.depth, child.prefix) = (depth + 1, prefix << 4 | UInt64(digit))
    return child
  }
}

/// A ledger item, with the key that pairs it with the same item in the other ledger of a comparison.
package struct KeyedItem: Hashable, Sendable, ByteCodable {
  package var key: UInt64
  package var item: LedgerFact

  init(key: UInt64, item: LedgerFact) { (self.key, self.item) = (key, item) }

  /// Damage can leave values that no reader accepts. Such an item travels as its bytes.
  fileprivate var readable: KeyedItem {
    var writer = ByteWriter()
    write(to: &writer)
    guard (try? writer.bytes.withReader(KeyedItem.init(from:))) == nil else { return self }
    return KeyedItem(key: key, item: .item(ComparedItem(state: StateItem(unreadable: writer.bytes))))
  }

  package static func == (left: KeyedItem, right: KeyedItem) -> Bool {
    if case .listing(let one) = left.item, case .listing(let other) = right.item, !one.isIdentical(to: other) {
      return false
    }
    return left.key == right.key && left.item == right.item
  }

  package func write(to writer: inout ByteWriter) {
    switch item {
    case .listing(let listing): writer.writeKind(0, listing)
    case .transfer(let number, let record): writer.writeKind(1, number, record)
    case .balance(let balance): writer.writeKind(2, balance)
    case .deadline(let deadline): writer.writeKind(3, deadline)
    case .supply(let asset, let amount): writer.writeKind(4, asset, amount)
    case .account(let account, let terms): writer.writeKind(5, account, terms)
    case .item(let item): writer.writeKind(6, item.state)
    }
    writer.writeFields(key)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("ledger item") {
    case 0: item = try reader.readFields(LedgerFact.listing)
    case 1: item = try reader.readFields(LedgerFact.transfer)
    case 2: item = try reader.readFields(LedgerFact.balance)
    case 3: item = try reader.readFields(LedgerFact.deadline)
    case 4: item = try reader.readFields(LedgerFact.supply)
    case 5: item = try reader.readFields(LedgerFact.account)
    case 6: item = .item(ComparedItem(state: try reader.readField()))
    case let kind: throw .unknown(field: "ledger item", value: UInt64(kind))
    }
    key = try reader.readField()
  }
}
