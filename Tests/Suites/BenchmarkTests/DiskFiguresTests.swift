import Resources
import TestSupport
import Testing

@testable import Experiments
@testable import Measuring

/// What the kernel counts for a disk and for a process.
@Suite(.takesTurns) struct DiskFiguresTests {
  @Test func sectorsAreBytes() {
    let line = "    1234     5    6789    10    11    12    130    14    0    15    16    17 18 19 20 21 22\n"
    #expect(DiskFigures.writtenBytes(line) == 130 * 512)
  }

  @Test(arguments: ["", "1 2 3", "1 2 3 4 5 6 x 8 9 10 11"]) func otherLinesAreNotCounted(_ line: String) {
    #expect(DiskFigures.writtenBytes(line) == nil)
  }

  @Test func whatIsOnNoDiskIsNotCounted() {
    #expect(DiskFigures.writtenBytes(under: "/proc/self/stat") == nil)
    #expect(DiskFigures.writtenBytes(under: "/there/is/no/such/file") == nil)
  }

  @Test("memory and machine are read from /proc")
  func process() throws {
    let memory = try ProcessFigures()
    #expect(memory.residentBytes > 1 << 20 && memory.peakResidentBytes >= memory.residentBytes)
    let machine = Machine.here()
    #expect(machine.processors > 0 && machine.memoryBytes > memory.residentBytes && !machine.kernel.isEmpty)
    #expect(throws: BenchError.self) { try ProcessFigures(-1) }
    let text = "Name:\tx\nVmRSS:\t  123 kB\nVmRSSX: 4 kB\n"
    #expect(
      ControlGroup.number(after: "VmRSS:", in: text) == 123 && ControlGroup.number(after: "VmHWM:", in: text) == nil)
    #expect(ControlGroup.number(after: "Name:", in: text) == nil)
  }
}
