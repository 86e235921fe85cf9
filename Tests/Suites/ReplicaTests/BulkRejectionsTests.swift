import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// A client that submits in bulk is notified of rejections, and of nothing else.
@Suite(.takesTurns) struct BulkRejectionsTests {
  private func dot(_ sequence: UInt64, _ origin: UInt32 = 2) -> Dot {
    Dot(origin: OriginIndex(origin), sequence: sequence)
  }

  private func reported(_ desk: inout BulkRejections) -> [String] {
    desk.takeReports().flatMap { session, reports in
      reports.map { "\(session.value): \($0.entry) \(RejectCause(known: $0.reason)!) final \($0.isFinal)" }
    }
  }

  /// Every entry that becomes final, as a replica hands them over.
  private func finalize(_ dots: [Dot], _ desk: inout BulkRejections) {
    for dot in dots where desk.isFollowing(dot) {
      let events: [EngineEvent] = [
        .expired(order: self.dot(1), openLots: 3), .rejected(entry: dot, reason: .notOpen, order: .none),
      ]
      desk.finalized(dot, events: dot.sequence % 2 == 0 ? events : [.accepted(order: dot)])
    }
  }

  @Test func eachSessionHearsOfItsOwn() {
    var desk = BulkRejections()
    #expect(!desk.isFollowing(dot(4)))
    desk.follow(dot(3), count: 2, session: SessionID(7))
    desk.follow(dot(5), count: 2, session: SessionID(7))
    desk.follow(dot(7), count: 4, session: SessionID(8))
    // Of others' logs, and of entries that nobody here has submitted, nothing is told.
    finalize([dot(2), dot(4, 1), dot(4, 3)], &desk)
    #expect(reported(&desk).isEmpty)
    finalize((3...8).map { dot($0) }, &desk)
    #expect(reported(&desk) == ["7: 2-4 notOpen final true", "7: 2-6 notOpen final true", "8: 2-8 notOpen final true"])
    desk.follow(dot(14), count: 1, session: SessionID(7))
    finalize((9...14).map { dot($0) }, &desk)
    #expect(reported(&desk) == ["8: 2-10 notOpen final true", "7: 2-14 notOpen final true"])
    #expect(reported(&desk).isEmpty)
  }

  @Test func whatIsCutOffIsTold() {
    var desk = BulkRejections()
    desk.follow(dot(3), count: 2, session: SessionID(7))
    for void in [dot(4), dot(5)] {
      desk.noteVoid(void)
      desk.reject(void: void, .sealed)
    }
    #expect(reported(&desk) == ["7: 2-4 sealed final true"])
    // It writes another log now.
    desk.follow(dot(1, 9), count: 2, session: SessionID(7))
    finalize([dot(4, 5), dot(2, 9)], &desk)
    #expect(reported(&desk) == ["7: 9-2 notOpen final true"])
  }
}
