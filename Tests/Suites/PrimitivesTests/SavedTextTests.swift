import Primitives
import TestSupport
import Testing

@Suite(.takesTurns) struct SavedTextTests {
  private static let text = "a,é\r\n€😀😀z"

  private static var files: [[UInt8]] {
    let marked = "\u{feff}" + text
    let units = marked.utf16.map { (low: UInt8($0 & 255), high: UInt8($0 >> 8)) }
    return [
      Array(text.utf8), Array(marked.utf8), units.flatMap { [$0.low, $0.high] }, units.flatMap { [$0.high, $0.low] },
    ]
  }

  @Test func piecesMayEndAnywhere() {
    for file in Self.files {
      #expect(SavedText.string(file) == Self.text)
      for first in 3...file.count {
        for second in first...file.count {
          var decoder = SavedText(start: Array(file[..<first]))
          var text = Array(decoder.utf8(Array(file[..<first]), isLast: false))
          text += decoder.utf8(Array(file[first..<second]), isLast: false)
          text += decoder.utf8(Array(file[second...]), isLast: true)
          #expect(text == Array(Self.text.utf8), "\(file.hex), cut at \(first) and \(second)")
        }
      }
    }
  }

  @Test func invalidBytesAreReplaced() {
    #expect(SavedText.string([0x61, 0xe9, 0x62]) == "a\u{fffd}b")
    #expect(SavedText.string([0xff, 0xfe, 0x61, 0, 0x62]) == "a\u{fffd}")
    #expect(SavedText.string([0xff, 0xfe, 0x61, 0, 0x3d, 0xd8]) == "a\u{fffd}")
    #expect(SavedText.string([0xfe, 0xff]).isEmpty && SavedText.string([]).isEmpty)
  }
}
