import OrderBook
import TestSupport
import Testing

@Suite(.takesTurns) struct LowestSlotsTests {
  @Test(arguments: [0, 1, 7, 500, 2_000, Int.max], [1, 389, 1_008])
  func selectsWhatSortingWould(count: Int, stride: Int) {
    let keys = (0..<1_009).map { UInt64($0 * stride % 1_009) }
    var page = LowestSlots(count: count)
    for (slot, key) in keys.enumerated() where page.wants(key) { page.add(slot, key: key) }
    let selected = page.slots()
    #expect(selected == Array(keys.indices.sorted { keys[$0] < keys[$1] }.prefix(count)))
  }
}
