import OrderBook
import Primitives

/// The hash of the tombstones and own lists, under rules 5, under rules 4, and before.
extension Oracle {
  private typealias Record = (number: UInt64, bytes: ArraySlice<UInt8>)

  var listTriesNode: Hash256 {
    let lost = losses.map {
      Self.record($0.number, $0.second, $0.account, $0.stoneSecond, .none) { $0.put(.client(.none)) }
    }
    let names = ownNames.map { Self.record(of: taken[$0]) }
    var node = HashNode(18)
    for list in [stones.map(Self.record(ofStone:)), ownStones.map(Self.record(ofStone:)), names, lost] {
      let leaves = Dictionary(grouping: list) { $0.number / 32 }.map { block, records in
        (price: block, hash: SHA256().hash([24] + records.flatMap(\.bytes)))
      }
      node.writer.writeFixed(UInt64(list.count))
      node.put(top: Self.trieNode(leaves, tier: 31))
    }
    node.writer.writeFixed(lostBeforeSecond)
    return node.hash
  }

  private static func record(ofStone stone: Stone) -> Record {
    switch stone.target {
    case .dot(let dot): record(stone.number, stone.second, stone.account, 0, dot) { $0.put(.client(.none)) }
    case .client(let id): record(stone.number, stone.second, stone.account, 0, .none) { $0.put(id) }
    }
  }

  private static func record(of name: Taken) -> Record {
    let value = name.mark?.value ?? fingerprint(name.content)
    return record(name.number, name.second, name.content.account, value, name.dot) { node in
      guard let mark = name.mark else { return node.put(name.name) }
      node.writer.write(mark.kind)
      node.put(mark.dot)
    }
  }

  private static func record(
    _ number: UInt64, _ second: UInt64, _ account: AccountID, _ value: UInt64, _ dot: Dot,
    name: (inout HashNode) -> Void
  ) -> Record {
    var node = HashNode(0)
    for word in [number, second, account.value, value] { node.writer.writeFixed(word) }
    node.put(dot)
    name(&node)
    return (number, node.writer.bytes.dropFirst())
  }

  var listsNode: Hash256 {
    let lost: [[UInt64]] = losses.map { [$0.second, $0.account.value, $0.stoneSecond, 0, 0, 0, 0] }
    let names = ownNames.map { Self.words(of: taken[$0]) }
    var node = HashNode(18)
    for list in [stones.map(Self.words(ofStone:)), ownStones.map(Self.words(ofStone:)), names, lost] {
      let mixes: [UInt64] = list.map { Self.mix($0) }
      var sum: UInt64 = 0
      for (first, second) in zip([0] + mixes, mixes + [0]) {
        sum &+= Self.mix(first &* 0x9E37_79B9_7F4A_7C15 &+ second)
      }
      node.writer.writeFixed(UInt64(list.count))
      node.writer.writeFixed(sum)
    }
    node.writer.writeFixed(lostBeforeSecond)
    return node.hash
  }

  private static func words(ofStone stone: Stone) -> [UInt64] {
    switch stone.target {
    case .dot(let dot): [stone.second, stone.account.value, 0, dot.sequence, UInt64(dot.origin.value), 0, 0]
    case .client(let id): [stone.second, stone.account.value, 0, 0, 0] + words(ofID: id)
    }
  }

  private static func words(of name: Taken) -> [UInt64] {
    let value = name.mark?.value ?? fingerprint(name.content)
    let head = [name.second, name.content.account.value, value, name.dot.sequence, UInt64(name.dot.origin.value)]
    if let (_, kind, dot) = name.mark { return head + [UInt64(kind), dot.sequence, UInt64(dot.origin.value)] }
    switch name.name {
    case .dot(let dot): return head + [3, dot.sequence, UInt64(dot.origin.value)]
    case .client(let id): return head + words(ofID: id)
    }
  }

  private static func words(ofID id: ClientOrderID) -> [UInt64] {
    if id.kind == .integer { return [1, id.integer ?? 0] }
    var words: [UInt64] = [2, 0, 0, 0, 0, 0, UInt64(id.utf8.count)]
    for (index, byte) in id.utf8.enumerated() { words[1 + index / 8] |= UInt64(byte) << (index % 8 * 8) }
    return words
  }

  var stonesNode: Hash256 {
    var node = HashNode(10)
    node.writer.writeFixed(UInt64(stones.count))
    let blocks = stride(from: 0, to: stones.count, by: 64).map { start in
      let run = stones[start..<min(start + 64, stones.count)]
      var block = HashNode(9)
      block.writer.writeFixed(UInt32(run.count))
      for stone in run {
        block.writer.writeFixed(stone.second)
        block.writer.writeFixed(stone.account.value)
        switch stone.target {
        case .dot(let dot):
          block.put(dot)
          block.put(ClientOrderID.none)
        case .client(let id):
          block.put(Dot.none)
          block.put(id)
        }
      }
      return block.hash
    }
    node.put(blocks)
    return node.hash
  }
}
