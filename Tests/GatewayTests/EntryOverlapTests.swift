import RialtoClient
import Testing

@testable import Gateway

/// An account's entries, when one subscription takes over from another.
struct EntryOverlapTests {
  /// Two entries share a stamp, and the third comes in two parts.
  private static let entries = [(1, 10, false), (2, 20, false), (3, 20, true), (3, 20, false), (4, 30, false)].map {
    AccountEntry(entry: Dot(origin: OriginIndex($0), sequence: 1), stamp: Stamp($1), isTruncated: $2)
  }

  @Test func everyEntryComesOnceWhereverTheOldOneEndedAndTheNewOneBegan() {
    let all = Self.entries
    for start: UInt64 in [5, 10, 15, 20, 25, 30] {
      for end in 0...all.count {
        let old = all[..<end]
        // The old one has reached the start of the new one, and ends with a whole entry.
        guard old.last?.isTruncated != true, all[end...].allSatisfy({ $0.stamp > Stamp(start) }) else { continue }
        var overlap = EntryOverlap(stamp: max(Stamp(start), old.last?.stamp ?? .zero), last: old.last?.entry ?? .none)
        let new = all.filter { $0.stamp > Stamp(start) }.filter { !overlap.contains($0) }
        #expect(Array(old) + new == all, "from \(start), after \(end)")
      }
    }
  }
}
