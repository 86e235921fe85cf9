import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct SessionPhaseTests {
  private let opened = AccountFeedEvent.opened([], through: Stamp(5))
  private let replace = SessionPhase.Action.replaceOrders([], through: Stamp(5))

  @Test func followersStayWhenTheFeedResumes() {
    var phase = SessionPhase.opening
    #expect(phase.handle(opened) == [replace, .admitRequests])
    #expect(phase.handle(.interrupted) == [])
    #expect(phase.handle(.entries([])) == [.apply([])])
    #expect(phase == .moving)
    #expect(phase.handle(.resumed) == [.dropTentative(areVoid: true), .admitRequests])
    #expect(phase == .ready)
  }

  @Test func followersAreClosedWhenEntriesWereMissed() {
    var phase = SessionPhase.moving
    #expect(phase.handle(opened) == [.loseFollowers, .dropTentative(areVoid: false), replace, .admitRequests])
    #expect(phase == .ready)
  }

  @Test func nothingFollowsTheEnd() {
    for var phase in [SessionPhase.opening, .ready, .moving] {
      #expect(phase.handle(.ended(.closed)) == [.loseFollowers, .close(.closed)])
      for event in [opened, .interrupted, .resumed, .ended(.closed)] { #expect(phase.handle(event) == []) }
      #expect(phase == .closed)
    }
  }
}
