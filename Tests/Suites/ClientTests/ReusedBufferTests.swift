import NIOCore
import TestSupport
import Testing
import Wire

@Suite(.takesTurns) struct ReusedBufferTests {
  @Test func aBufferThatWasSentGivesItsMemoryToTheNext() {
    var buffers = ReusedBuffer()
    let capacity = buffers.copy(Array(repeating: 1, count: 1_000)).capacity
    let next = buffers.copy([2, 3])
    #expect(Array(buffer: next) == [2, 3] && next.capacity == capacity)
  }

  @Test func aBufferThatWaitsStaysAsItIsAndTheNextIsSmall() {
    var buffers = ReusedBuffer()
    let bytes = [UInt8](repeating: 1, count: 1_000)
    let (waiting, next) = (buffers.copy(bytes), buffers.copy([2, 3]))
    #expect(Array(buffer: waiting) == bytes && Array(buffer: next) == [2, 3] && next.capacity < 100)
  }

  @Test func aLongBufferIsNotKept() {
    var buffers = ReusedBuffer()
    #expect(buffers.copy(Array(repeating: 1, count: ReusedBuffer.bytesMax + 1)).readableBytes > ReusedBuffer.bytesMax)
    #expect(buffers.copy([2]).capacity < 100)
  }
}
