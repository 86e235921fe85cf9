import Primitives
import TestSupport
import Testing

@Suite(.takesTurns) struct CountsTests {
  @Test(
    arguments: [
      (0, "0", "0", "0 B"), (977, "977", "977", "977 B"), (1_000, "1,000", "1.0 k", "1.0 kB"),
      (12_345, "12,345", "12.3 k", "12.3 kB"), (999_999, "999,999", "999 k", "999 kB"),
      (1_234_567, "1,234,567", "1.2 M", "1.2 MB"), (-5_000_000, "-5,000,000", "-5.0 M", "-5.0 MB"),
      (2_000_000_000_000, "2,000,000,000,000", "2,000 G", "2,000 GB"),
    ])
  func numbersForPeople(value: Int, grouped: String, short: String, bytes: String) {
    #expect(value.grouped == grouped)
    #expect(value.short == short)
    #expect(value.byteText == bytes)
  }

  @Test(
    arguments: [
      ("entry", "1 entry", "2 entries"), ("batch", "1 batch", "2 batches"), ("cross", "1 cross", "2 crosses"),
      ("open finding", "1 open finding", "2 open findings"), ("day", "1 day", "2 days"),
    ])
  func countsAgreeWithTheirNouns(noun: String, one: String, two: String) {
    #expect(1.counted(noun) == one)
    #expect(2.counted(noun) == two)
    #expect(0.counted(noun) == two.replacing("2", with: "0"))
    #expect(UInt64(1_000).counted(noun).hasPrefix("1,000 "))
    #expect([0, 1, 2].map(\.are) == ["are", "is", "are"])
  }
}
