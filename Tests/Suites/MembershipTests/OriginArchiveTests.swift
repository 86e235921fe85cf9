import EventLog
import Primitives
import TestSupport
import Testing

@testable import Membership

@Suite(.takesTurns) struct OriginArchiveTests {
  /// Views of three members. In each, the second and third node take new origins; the first keeps origin 0.
  private func views(_ count: Int, rules: Rules = .writers, written: UInt64 = 5) throws -> [ViewValue] {
    let members = try (1...3 as ClosedRange<UInt8>).map { node in
      let key = try #require(PublicKey(bytes: Array(repeating: node, count: PublicKey.byteCount)))
      return Genesis.Member(publicKey: key, name: "n\(node)", token: StoreToken(1))
    }
    let genesis = try Genesis(members: members)
    var views = [ViewValue(genesis: genesis, rules: rules)]
    while let last = views.last, views.count <= count {
      let admissions = genesis.members.dropFirst().map {
        Admission(publicKey: $0.publicKey, name: $0.name, token: StoreToken(last.number + 2))
      }
      let acks = last.listedOrigins.map { Head(sequence: written + UInt64($0.int), hash: genesis.clusterID) }
      let facts = ViewFacts(acks: acks, ceiling: .zero)
      views.append(try #require(last.successor(MembershipRequest(admissions: admissions), promises: [facts, facts])))
    }
    return views
  }

  private func bytes(_ value: some ByteEncodable) -> [UInt8] {
    var writer = ByteWriter()
    value.write(to: &writer)
    return writer.bytes
  }

  /// As a peer or a disk gives it.
  private func decision(_ value: ViewValue) throws -> Decision {
    let read = try bytes(value).decode(ViewValue.init(from:))
    return Decision(value: read, electors: [], ballot: .none, certificate: Certificate(votes: []))
  }

  private func expectSame(_ value: ViewValue?, _ original: ViewValue) {
    #expect(value == original && value?.hash == original.hash)
    #expect(value?.register == original.register && value?.base == original.base)
  }

  @Test func aViewDoesNotGrowWithItsOrigins() throws {
    let views = try views(2_500)
    let last = views[2_500]
    #expect(last.origins.count == 5_003 && last.register.newest == last.members.map(\.origin))
    #expect(views.allSatisfy { $0.listedOrigins.count < 5 + ArchivePage.originCount })
    #expect(bytes(last).count < 1_000)
    #expect((1..<5_001).allSatisfy { last.base[$0].sequence == 5 + UInt64($0) }, "each promise names the right log")
    #expect(last.isArchived(OriginIndex(1)) && !last.isArchived(OriginIndex(0)) && !last.isArchived(OriginIndex(5_003)))
  }

  @Test func aMemberStandsForItsNode() throws {
    let first = try views(0)[0]
    let value = ViewValue(
      number: 1, members: first.members, origins: Array(first.origins) + [first.origins[1]],
      base: Array(first.base) + [first.base[1]], floor: .zero, checkpoint: nil)
    #expect(value.register.index(of: first.origins[1].publicKey) == OriginIndex(1))
    #expect(value.register.newest == first.register.newest)
  }

  @Test func theFirstRulesHaveNoArchive() throws {
    let last = try views(20, rules: .first)[20]
    #expect(last.archivePages == 0 && last.listedOrigins.count == 43)
    #expect(try decision(last).value.isWhole)
  }

  @Test func theNextViewNeedsNoPages() throws {
    let views = try views(20)
    for (before, next) in zip(views, views.dropFirst()) {
      let read = try decision(next).value
      #expect(read.isWhole == (next.archivePages == 0) && read.canFollow(before) == read.isWhole)
      expectSame(read.completed(after: before), next)
      #expect(read.completed(after: before)?.canFollow(before) == true)
    }
    #expect(try decision(views[20]).value.completed(after: views[10]) == nil)
  }

  @Test(arguments: [0, 7, 590]) func aNodeThatMissedViewsFetchesPages(from number: Int) throws {
    let views = try views(600)
    let (known, newest) = (views[number], views[600])
    var fetch = ArchiveFetch<Int>()
    var step = fetch.receive(try decision(newest), from: 1, known: known, nowMicroseconds: 0)
    var requests = 0
    while case .ask(.request(let first)) = step,
      case .pages(_, let pages) = ArchiveMessage(answering: first, from: newest)
    {
      requests += 1
      #expect(fetch.receive(pages, first: first, from: 2, known: known, nowMicroseconds: 0) == .wait, "not asked")
      step = fetch.receive(pages, first: first, from: 1, known: known, nowMicroseconds: 0)
    }
    guard case .done(let whole) = step else { throw CodecError.invalid(field: "step") }
    expectSame(whole.value, newest)
    #expect(whole.value.canFollow(known) && requests == (number == 590 ? 1 : 2))
  }

  @Test func wrongPagesAreDroppedAndASilentPeerIsReplaced() throws {
    let (views, others) = try (views(20), views(20, written: 6))
    let (known, newest) = try (views[0], decision(views[20]))
    var fetch = ArchiveFetch<Int>()
    #expect(fetch.receive(newest, from: 1, known: known, nowMicroseconds: 0) == .ask(.request(first: 0)))
    #expect(fetch.receive(newest, from: 2, known: known, nowMicroseconds: 1) == .wait)
    let late = ArchiveFetch<Int>.patienceMicroseconds
    #expect(fetch.receive(newest, from: 2, known: known, nowMicroseconds: late) == .ask(.request(first: 0)))
    let wrong = (0..<others[20].archivePages).map(others[20].table.page)
    #expect(fetch.receive(wrong, first: 0, from: 2, known: known, nowMicroseconds: late) == .wait)
    #expect(fetch.receive(newest, from: 1, known: known, nowMicroseconds: late) == .ask(.request(first: 0)))
    #expect(!others[20].canFollow(views[10]), "an archived base differs")
  }

  @Test func aDiskHoldsEachPageOnce() throws {
    let views = try views(20)
    var records: [String: [UInt8]] = [:]
    #expect(try Decision.stored { records[$0] } == nil)
    for (before, next) in zip(views, views.dropFirst()) {
      for page in next.archiveRecords(after: before) {
        #expect(records.updateValue(page.value, forKey: page.key) == nil)
      }
      records["view"] = ViewRecord.view(try decision(next)).bytes
      expectSame(try Decision.stored { records[$0] }?.value, next)
    }
    records["origins.1"] = records["origins.0"]
    #expect(throws: CodecError.invalid(field: "archive of origins")) { try Decision.stored { records[$0] } }
    records["origins.1"] = nil
    #expect(throws: CodecError.truncated(field: "archive of origins")) { try Decision.stored { records[$0] } }
  }
}
