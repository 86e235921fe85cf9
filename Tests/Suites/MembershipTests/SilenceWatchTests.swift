import Primitives
import TestSupport
import Testing

@testable import Membership

/// One node's failure detector, step by step. The members are 1, 3, 5, 7 and 9, and this node is 1.
@Suite(.takesTurns) final class SilenceWatchTests {
  private var watch = SilenceWatch(view: View(number: 4, members: [1, 3, 5, 7, 9].map { OriginIndex($0) }))
  private var now: UInt64 = 10_000_000
  private let (me, three, five) = (OriginIndex(1), OriginIndex(3), OriginIndex(5))

  init() { pass(100, hearing: [3, 5, 7, 9]) }

  /// Ticks every 25 ms. Member 9 has no link.
  @discardableResult private func pass(_ milliseconds: Int, hearing: [UInt32] = [5, 7, 9]) -> [WatchAction] {
    var actions: [WatchAction] = []
    for _ in 0..<milliseconds / 25 {
      now += 25_000
      for member in hearing { watch.heardHeartbeat(OriginIndex(member), nowMicroseconds: now) }
      watch.tick(me: me, nowMicroseconds: now, isLinked: { $0.value != 9 }, &actions)
    }
    return actions
  }

  private func verdicts(_ milliseconds: Int, hearing: [UInt32] = [5, 7, 9]) -> [UInt32] {
    pass(milliseconds, hearing: hearing).compactMap {
      if case .gaveUp(let member, _) = $0 { member.value } else { nil }
    }
  }

  private func asked(_ actions: [WatchAction]) -> [UInt32] {
    actions.compactMap { if case .send(let member, _) = $0 { member.value } else { nil } }
  }

  @discardableResult private func receive(_ kind: DetectorMessage.Kind, from sender: UInt32 = 5) -> [WatchAction] {
    var actions: [WatchAction] = []
    let message = DetectorMessage(view: 4, kind: kind)
    watch.receive(message, from: OriginIndex(sender), me: me, nowMicroseconds: now, &actions)
    return actions
  }

  private func answer(_ kind: DetectorMessage.Kind) -> [WatchAction] {
    [.send(to: five, DetectorMessage(view: 4, kind: kind))]
  }

  @Test func aSilentMemberIsAskedAboutThenSuspectedThenGivenUp() {
    #expect(pass(475).isEmpty)
    #expect(asked(pass(250)).count == 3)
    #expect(pass(25) == [.suspected(three)])
    #expect(Set(asked(pass(725))) == [5, 7])
    #expect(pass(25).first == .gaveUp(three, Silence(microseconds: 1_500_000, isRefused: false)))
    #expect(pass(3_000).count == 3, "a question a second")
    #expect(pass(50, hearing: [3]) == [.heardAgain(three)])
    #expect(watch.allowanceMicroseconds == 0)
  }

  @Test func anOwnStallCountsAgainstNobody() {
    pass(1_475)
    now += 60_000_000
    #expect(verdicts(25, hearing: []).isEmpty)
    #expect(verdicts(4_000).isEmpty, "others may stall, too")
    #expect(verdicts(500) == [3])
    pass(9_000)
    #expect(watch.allowanceMicroseconds == 0)
  }

  @Test func aLateTickGivesNobodyUp() {
    pass(1_450)
    now += 175_000
    #expect(verdicts(25, hearing: []).isEmpty)
    #expect(verdicts(400) == [3])
  }

  @Test func whereManyAreSilentAllGetTwiceTheTime() {
    #expect(verdicts(2_975, hearing: [7, 9]).isEmpty)
    #expect(verdicts(25, hearing: [7, 9]) == [3, 5])
  }

  @Test func withoutAMajorityAllGetFourTimesTheTime() {
    #expect(verdicts(5_975, hearing: [9]).isEmpty)
    #expect(verdicts(25, hearing: [9]) == [3, 5, 7])
  }

  @Test func aMembersStallLengthensTheTimeout() {
    pass(975)
    #expect(pass(25, hearing: [3]) == [.heardAgain(three)])
    #expect(verdicts(2_200).isEmpty)
    #expect(verdicts(200) == [3])
  }

  @Test func aRefusalIsStrongerThanSilenceUntilThereIsALink() {
    watch.refused(three, nowMicroseconds: now)
    #expect(verdicts(475).isEmpty)
    #expect(pass(25).contains(.gaveUp(three, Silence(microseconds: 500_000, isRefused: true))))
    watch.linkUp(three, nowMicroseconds: now)
    #expect(verdicts(1_475).isEmpty)
  }

  @Test func anAnswerCountsFromItsQuery() {
    pass(700)
    receive(.ack(sequence: now - 50_000, subject: three, ageMilliseconds: 100))
    receive(.ack(sequence: 1, subject: three, ageMilliseconds: 0), from: 7)
    receive(.ack(sequence: .max, subject: three, ageMilliseconds: 0), from: 7)
    receive(.ack(sequence: now, subject: three, ageMilliseconds: nil), from: 7)
    #expect(watch.members[1].silence(at: now) == 150_000)
    #expect(asked(pass(350)) == [5])
  }

  @Test func aSourceAnswersFromItsTable() {
    let query = DetectorMessage.Kind.pingRequest(sequence: 77, subject: three)
    now += 20_500
    #expect(receive(query) == answer(.ack(sequence: 77, subject: three, ageMilliseconds: 21)))
    // Its own stall is part of the age.
    now += 5_000_000
    pass(25)
    #expect(receive(query) == answer(.ack(sequence: 77, subject: three, ageMilliseconds: nil)))
  }

  @Test func strangersAreNotHeard() {
    for stranger: UInt32 in [0, 1, 2, 8, 1_000] {
      #expect(receive(.pingRequest(sequence: 1, subject: me), from: stranger).isEmpty)
      watch.heardHeartbeat(OriginIndex(stranger), nowMicroseconds: now)
      watch.refused(OriginIndex(stranger), nowMicroseconds: now)
    }
    #expect(pass(2_000, hearing: [3, 5, 7, 9]).isEmpty)
  }

  @Test func membersThatNeverSpokeMayStartLater() {
    watch.begin(seed: 1)
    #expect(verdicts(6_500).isEmpty)
    #expect(verdicts(25) == [3])
  }

  @Test func anotherViewKeepsWhatIsKnown() {
    pass(1_000, hearing: [5, 7])
    watch.enter(View(number: 5, members: [1, 3, 5, 7, 11].map { OriginIndex($0) }))
    #expect(verdicts(500, hearing: [5, 7, 11]) == [3])
    // Out of the view it watches nobody.
    watch.enter(View(number: 6, members: [3, 5, 7].map { OriginIndex($0) }))
    #expect(pass(5_000, hearing: []).isEmpty)
  }

  @Test func queriesDoNotGrowWithTheMembers() {
    watch.enter(View(number: 4, members: (0..<128).map { OriginIndex($0) }))
    pass(500)
    #expect(asked(pass(1_000)).count == 40)
    // Over a hundred are given up by then, and wait for their queries.
    pass(6_000)
    let last = pass(500, hearing: [5, 9]).last
    #expect(last == answer(.pingRequest(sequence: now, subject: OriginIndex(7))).first)
  }
}
