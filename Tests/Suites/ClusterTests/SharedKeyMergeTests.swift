import Primitives
import TestSupport
import Testing

@testable import Backups
@testable import RialtoClient
@testable import Server

/// Merging the account keys that members share, and the file that stores those keys.
@Suite(.takesTurns) struct SharedKeyMergeTests {
  private static func record(_ random: inout SeededGenerator, subjects: UInt64) -> KeyRecord {
    let (subject, version) = (random.next() % subjects, random.next() % 4)
    switch random.next() % 8 {
    case 0: return .removal(key: "k\(subject)")
    case 1...3:
      let value = Int(random.next() % 3)
      return .limit(AccountID(subject), LimitChange(.sockets, value == 0 ? nil : value), version: version)
    default:
      let key = AccountKey(key: "k\(subject)", secret: [97], account: AccountID(random.next() % 3), scopes: .read)
      return .key(key, comment: "", version: version)
    }
  }

  /// Copies take random changes and single pages of each other, then follow each other to the end.
  @Test(arguments: 1...12 as ClosedRange<UInt64>) func copiesConvergeAndRemovalsStay(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var copies = [SharedKeys](repeating: SharedKeys(), count: 3)
    var cursors = [[UInt64]](repeating: [0, 0, 0], count: 3)
    func pull(_ reader: Int, _ source: Int) throws -> Bool {
      let page = try KeyPage(bytes: copies[source].page(after: cursors[reader][source]).bytes)
      copies[reader].merge(page.records)
      cursors[reader][source] = page.through
      return page.isLast
    }
    var made: [KeyRecord] = []
    for _ in 0..<20 {
      let records = (0..<100).map { _ in Self.record(&random, subjects: seed.isMultiple(of: 2) ? 30 : 1_500) }
      made += records
      copies[Int(random.next() % 3)].merge(records)
      if random.next().isMultiple(of: 2) { _ = try pull(Int(random.next() % 3), Int(random.next() % 3)) }
    }
    // The ends of a chain hear of each other only through the middle.
    for (reader, source) in [(1, 0), (1, 2), (0, 1), (2, 1)] { while try !pull(reader, source) {} }
    #expect(copies.allSatisfy { Set($0.all) == Set(copies[0].all) && $0.all.count == $0.count })
    for record in made {
      let kept = try #require(copies[2][record.subject])
      if case .removal = record { #expect(kept == record) } else { #expect(kept.version >= record.version) }
    }
  }

  @Test func aLimitReplacesOneFromAClockThatIsAhead() {
    var keys = SharedKeys()
    keys.merge(keys.records(changing: [LimitChange(.sockets, 9)], of: AccountID(1), now: 5_000))
    keys.merge(keys.records(changing: [LimitChange(.sockets, 2)], of: AccountID(1), now: 1_000))
    #expect(keys.limits(of: AccountID(1)) == AccountLimits(sockets: 2))
  }

  @Test func theClusterDecidesAboutAKeyThatAFileHasToo() {
    let both = AccountKey.test("both", account: 1, .read)
    let file: [AccountKey] = [
      .test("both", account: 1, .admin), .test("removed", account: 1, .read),
      .test("own", account: 1, .trade, AccountLimits(openOrders: 5, sockets: 5)),
    ]
    var keys = SharedKeys()
    keys.merge([.key(both, comment: "", version: 1), .removal(key: "removed")])
    keys.merge(
      keys.records(changing: LimitChange.setting(AccountLimits(openOrders: 9, sockets: 2)), of: AccountID(1), now: 1))
    let valid = keys.keys(andOfFile: file)
    #expect(valid.map(\.key) == ["both", "own"] && valid[0].scopes == .read)
    #expect(valid.allSatisfy { $0.limits == AccountLimits(openOrders: 5, sockets: 2) })
    let byName = Dictionary(uniqueKeysWithValues: file.map { ($0.key, $0) })
    #expect(file.map { keys.key($0.key, orOfFile: byName) } == [both, nil, file[2]])
  }

  @Test func aFileThatIsCutOrHasAFlippedBitIsRefused() {
    var random = SeededGenerator(seed: 1)
    let records = (0..<8).map { _ in Self.record(&random, subjects: 100) }
    let bytes = SharedKeyFile.encode(records)
    #expect(SharedKeyFile.decode(bytes) == records)
    for place in bytes.indices {
      var flipped = bytes
      flipped[place] ^= 1 << UInt8(place % 8)
      #expect(SharedKeyFile.decode(flipped) == nil && SharedKeyFile.decode(Array(bytes[..<place])) == nil)
    }
  }

  @Test func releasedProgramsGetOnlyWhatTheyCanRead() throws {
    let old: [KeyRecord] = [.key(.test("t", account: 1, .trade), comment: "", version: 1), .removal(key: "r")]
    let signer = AccountKey(key: "p", publicKey: try .longest(), account: AccountID(1), scopes: .read)
    let new = [signer, .test("o", account: 1, .orders)].map { KeyRecord.key($0, comment: "", version: 1) }
    let page = KeyPage(through: 9, isLast: true, records: new + old)
    #expect(page.known(to: .money) == KeyPage(through: 9, isLast: true, records: old))
    #expect(page.known(to: .client) == page)
    #expect(KeyRequest.remove(key: "t", caller: signer.name).known(to: .money)?.bytes == [2, 1, 116])
    #expect(KeyRequest.add(label: "o", AccountID(1), .orders, comment: "", []).known(to: .money) == nil)
  }

  @Test func theLongestRequestFitsAQuestion() throws {
    let label = String(repeating: "k", count: AccountKey.labelBytesMax)
    let request = KeyRequest.add(
      label: label, AccountID(.max), .admin, comment: String(repeating: "c", count: KeyRecord.commentBytesMax),
      LimitChange.Kind.allCases.map { LimitChange($0, LimitChange.valueMax) }, publicKey: try .longest(),
      caller: AccountKey(label: label, account: AccountID(0), scopes: .admin).name)
    #expect(try KeyRequest(bytes: request.bytes) == request)
    #expect(request.bytes.count < ClientLimits.questionBytesMax)
  }

  @Test func theLongestRecordsFitFrameFileAndBackup() throws {
    let key = AccountKey(
      key: String(repeating: "k", count: AccountKey.nameBytesMax),
      publicKey: try .longest(), account: AccountID(.max), scopes: .admin)
    let record = KeyRecord.key(key, comment: String(repeating: "c", count: KeyRecord.commentBytesMax), version: .max)
    let page = KeyPage(through: .max, isLast: true, records: Array(repeating: record, count: KeyPage.recordsMax))
    #expect(page.bytes.count <= ClientLimits.inspectionBytesMax)
    #expect(record.bytes.count * SharedKeys.mergedRecordsMax + 1_000 <= SharedKeyFile.bytesMax)
    #expect(SharedKeyFile.bytesMax < BackupPiece.bytesMax)
  }
}
