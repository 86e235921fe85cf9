import TestSupport
import Testing

@testable import Measuring

/// What the kernel counts for a disk, read as it is written.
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
}
