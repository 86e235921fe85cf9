import Primitives
import TestSupport
import Testing

@testable import OrderBook

@Suite(.takesTurns) struct NameTableTests {
  /// Few hashes, so that records share them and runs of cells wrap around the table's end.
  @Test(arguments: [UInt64(1), 2, 3, 4]) func agreesWithADictionary(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    var table = NameTable()
    var hashes: [UInt32: UInt32] = [:]
    for step in 0..<6_000 {
      let record = UInt32(1 + generator.below(UInt64(30 + step / 8)))
      if let hash = hashes.removeValue(forKey: record) {
        let place = table.place(of: hash) { $0 == record }
        if generator.chance(1, of: 4) {
          let other = UInt32(10_000 + step)
          table.put(NameTable.Cell(hash: hash, record: other), at: place)
          hashes[other] = hash
        } else {
          table.remove(at: place)
        }
      } else {
        let hash = generator.chance(1, of: 4) ? .max - UInt32(generator.below(3)) : UInt32(generator.below(1 << 32))
        table.put(NameTable.Cell(hash: hash, record: record), at: table.place(of: hash) { _ in false })
        hashes[record] = hash
      }
      guard step % 50 == 0 else { continue }
      let found = hashes.count { record, hash in table[table.place(of: hash) { $0 == record }].record == record }
      let used = (0...table.mask).count { table[$0].record != noSlot }
      let count = table.count
      try #require([found, used, count] == [hashes.count, hashes.count, hashes.count], "step \(step)")
    }
    let cells = table.mask + 1
    #expect(cells > 256)
  }
}
