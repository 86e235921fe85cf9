import RialtoClient
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct RecentEntriesTests {
  private func add(_ number: UInt64, second: UInt64 = 1, to recent: inout RecentEntries<UInt64>) {
    let stamp = Stamp(milliseconds: second * 1_000)
    recent.beginRun(number - 1...number, at: stamp, isWhole: recent.room > 0)
    recent.add(number, of: AccountID(number % 3), number: number, stamp: stamp, events: 1)
  }

  @Test func anAnswerIsWholeOrThereIsNone() {
    var recent = RecentEntries<UInt64>(eventsMax: 5)
    for end: UInt64 in 1...12 {
      add(end, to: &recent)
      for after in 0...end + 1 {
        let found = recent.entries(of: AccountID(1), after: after, end: end)
        let all = (1...end).filter { $0 > after && $0 % 3 == 1 }
        #expect(found == (after + 5 >= end && after <= end ? all : nil), "after \(after) of \(end)")
      }
    }
  }

  @Test func oldEntriesAreForgotten() {
    var recent = RecentEntries<UInt64>()
    add(1, to: &recent)
    add(2, second: 32, to: &recent)
    #expect(recent.entries(of: AccountID(1), after: 0, end: 2) == nil)
    #expect(recent.entries(of: AccountID(2), after: 1, end: 2)?.count == 1)
  }

  @Test func aFloodSuspendsItUntilAQuietSecondHasPassed() {
    var recent = RecentEntries<UInt64>()
    recent.beginRun(0...40_000, at: Stamp(milliseconds: 1_000), isWhole: true)
    for (number, second): (UInt64, UInt64) in [(40_001, 2), (40_002, 3), (40_003, 3)] {
      add(number, second: second, to: &recent)
    }
    #expect(recent.entries(of: AccountID(1), after: 40_001, end: 40_003) == nil)
    #expect(recent.entries(of: AccountID(1), after: 40_002, end: 40_003)?.count == 1)
  }
}
