import Membership
import Primitives
import Replica
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// A node's record of past views, members and pauses.
@Suite(.takesTurns) struct NodeHistoryTests {
  private static func members(_ places: [UInt32]) -> [OriginIndex] { places.map { OriginIndex($0) } }

  @Test func viewsSayWhoCameAndWhoWent() {
    var history = NodeHistory(view: 3, members: Self.members([0, 1, 2]), me: OriginIndex(1))
    history.note(.suspected(OriginIndex(2)))
    history.note(.wedged(view: 3))
    history.note(.entered(View(number: 4, members: Self.members([0, 1, 5])), me: OriginIndex(1)))
    #expect(history.events.map(\.kind) == [.suspected, .wedged, .entered, .removed, .added])
    #expect(history.events.map(\.origin) == [2, nil, nil, 2, 5])
    #expect(history.events.map(\.view) == [3, 3, 4, 4, 4])
    #expect(history.viewEnteredAt >= history.events[0].at)
  }

  @Test func viewsSayWhoStoppedAndResumedWriting() {
    let all = Self.members([0, 1, 2])
    var history = NodeHistory(view: 3, members: all, writers: Self.members([0, 1]), me: OriginIndex(1))
    history.note(.entered(View(number: 4, members: all, writers: Self.members([1, 2])), me: OriginIndex(1)))
    history.note(.entered(View(number: 5, members: Self.members([1, 2])), me: OriginIndex(1)))
    #expect(history.writerChanges.map { "\($0.origin.value) \($0.writes) \($0.view)" } == ["0 false 4", "2 true 4"])
    #expect(history.events.map(\.kind) == [.entered, .entered, .removed])
  }

  @Test func whoJoinsKnowsWhen() {
    var history = NodeHistory(view: 0, members: Self.members([0, 1]), me: nil)
    let admission = Notice.entered(View(number: 1, members: Self.members([0, 1, 2])), me: OriginIndex(2))
    #expect(history.isAdmitted(by: admission))
    history.note(admission)
    #expect(!history.isAdmitted(by: admission), "it is a member already")
    #expect(history.events.last?.kind == .joined && history.events.last?.origin == 2)
    history.note(.entered(View(number: 2, members: Self.members([0, 1])), me: nil))
    #expect(history.isAdmitted(by: .entered(View(number: 3, members: Self.members([0, 1, 3])), me: OriginIndex(3))))
  }

  /// A node that reloads from its log, as it does after finding damage, has not been restarted.
  @Test func whoBroughtAnOrderIsKnownAfterANewBeginning() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let clients = [try await cluster.connect("n1"), try await cluster.connect("n2")]
      let dot = try await clients[0].accepted(.limit(instrument, .buy, 100, 1)).dot
      _ = try await clients.rested()
      let server = try cluster.server("n2")
      func arrival() async throws -> ArrivalHistory.Arrival? {
        try await server.loop.submit { server.replica.arrivals.arrival(of: dot) }.get()
      }
      let before = try #require(try await arrival())
      #expect(before.source == cluster.origin("n1"))
      try await server.loop.submit { server.reloadFromDisk() }.get()
      #expect(try await arrival() == before)
    }
  }

  @Test func theNewestIsKept() {
    var history = NodeHistory(view: 0, members: Self.members([0, 1]), me: OriginIndex(0))
    for index in 0..<UInt32(NodeHistory.eventsMax + 10) { history.note(.suspected(OriginIndex(index))) }
    #expect(history.events.count == NodeHistory.eventsMax)
    #expect(history.events.first?.origin == 10)
  }

  @Test func aPauseIsATimeInWhichSomethingWaitedAndNothingBecameFinal() async throws {
    var history = NodeHistory(view: 0, members: [], me: nil)
    let longer = NodeHistory.pauseMicrosecondsMin / 1_000 + 10
    history.endTurn(final: Stamp(5), isWaiting: false)
    try await Task.sleep(for: .milliseconds(longer))
    history.endTurn(final: Stamp(5), isWaiting: true)
    #expect(history.pauses.isEmpty, "nothing waited")
    try await Task.sleep(for: .milliseconds(longer))
    history.endTurn(final: Stamp(5), isWaiting: true)
    #expect(history.pauses.isEmpty, "it is not over")
    let resumed = ContinuousClock.now
    history.endTurn(final: Stamp(6), isWaiting: true)
    #expect(history.pauses.count == 1)
    #expect(try #require(history.pauses.first).microseconds >= longer * 1_000)
    history.endTurn(final: Stamp(6), isWaiting: false)
    // If this thread stood still meanwhile, that was another pause.
    let stoodStill = ContinuousClock.now - resumed >= .microseconds(Int64(NodeHistory.pauseMicrosecondsMin))
    #expect(history.pauses.count == 1 || stoodStill)
  }
}
