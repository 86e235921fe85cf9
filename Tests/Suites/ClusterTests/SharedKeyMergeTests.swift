import Primitives
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server

/// Merging the account keys that members share, and sending them in pages.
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
    for copy in copies {
      let all = copy.changes(after: 0)
      #expect(Set(all) == Set(copies[0].changes(after: 0)) && all.count == copy.count)
      #expect(copy.validKeyCount == all.count(where: \.isKey) && copy.inForce == all.filter { !$0.isRemoval })
    }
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

  @Test func theLongestRequestFitsAQuery() throws {
    let label = String(repeating: "k", count: AccountKey.labelBytesMax)
    let request = KeyRequest.add(
      label: label, AccountID(.max), .admin, comment: String(repeating: "c", count: KeyRecord.commentBytesMax),
      LimitChange.Kind.allCases.map { LimitChange($0, LimitChange.valueMax) }, publicKey: try .longest(),
      caller: AccountKey(label: label, account: AccountID(0), scopes: .admin).name, seed: .zero)
    #expect(try KeyRequest(bytes: request.bytes) == request)
    #expect(request.bytes.count < ClientLimits.questionBytesMax)
  }

  @Test func theLongestRecordsFitAFrame() throws {
    let key = AccountKey(
      key: String(repeating: "k", count: AccountKey.nameBytesMax),
      publicKey: try .longest(), account: AccountID(.max), scopes: .admin)
    let record = KeyRecord.key(key, comment: String(repeating: "c", count: KeyRecord.commentBytesMax), version: .max)
    let page = KeyPage(through: .max, isLast: true, records: Array(repeating: record, count: KeyPage.recordsMax))
    #expect(page.bytes.count <= ClientLimits.inspectionBytesMax)
  }
}

extension KeyRecord {
  static func test(_ name: String) -> KeyRecord {
    let key = AccountKey(key: name, secret: Array("secret-of-\(name)".utf8), account: AccountID(1), scopes: .read)
    return .key(key, comment: "", version: 1)
  }
}
