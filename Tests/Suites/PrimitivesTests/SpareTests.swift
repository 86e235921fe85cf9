import Primitives
import TestSupport
import Testing

@Suite(.takesTurns) struct SpareTests {
  @Test func keptStorageComesBackEmptyAndOnlyOnce() {
    var (spare, used) = (Spare<Int>(), [1, 2, 3])
    let capacity = used.capacity
    spare.keep(&used)
    let (first, second) = (spare.take(), spare.take())
    #expect(used.isEmpty && first.isEmpty && first.capacity == capacity && second.capacity == 0)
  }

  @Test func aCopyKeepsItsElements() {
    var (spare, used) = (Spare<Int>(), [1, 2, 3])
    let copy = used
    spare.keep(&used)
    var next = spare.take()
    next.append(9)
    #expect(copy == [1, 2, 3] && next == [9])
  }

  @Test func largeStorageIsFreed() {
    var (spare, used) = (Spare<Int>(capacityMax: 8), Array(0..<100))
    spare.keep(&used)
    #expect(used.isEmpty && spare.take().capacity == 0)
  }
}
