import EventLog
import Primitives
import ReadModel
import TestSupport
import Testing

@testable import OrderBook
@testable import RialtoClient
@testable import Server

/// The entries that the read model gives an account's stream for a replacement.
@Suite(.takesTurns) struct ReplacementNewsTests {
  private static let account = AccountID(7)
  private static func dot(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(0), sequence: sequence) }

  private static func bid(lots: Int64 = 5) -> Order {
    Order(instrument: dot(2), account: account, side: .buy, priceTicks: 100, quantityLots: lots)
  }

  /// Entry 3 is a resting order, and the replacement follows it.
  /// - Returns: the account's entries after that order.
  private func entries(replacing target: Dot, with order: Order) -> [EncodedEntry] {
    let opening: [EngineCommand] = [
      .adoptRules(.newest), .instrument(Instrument(symbol: Symbol("A")!)), .order(Self.bid()),
    ]
    let commands = opening + Replacement(Cancel(account: Self.account, target: .dot(target))).commands(placing: order)
    var engine = MatchingEngine()
    var run = AppliedRun()
    for (sequence, command) in zip(UInt64(1)..., commands) {
      let entry = Entry(stamp: Stamp(milliseconds: 1_700_000_000_000 + sequence), payload: .command(command))
      var tape = EventTape()
      engine.apply(command, at: Self.dot(sequence), stamp: entry.stamp, into: &tape)
      run.append(dot: Self.dot(sequence), entry: entry, events: tape.all)
    }
    let present = ReadModelState()
    present.follow(Self.account)
    let encoded = EncodedNews(taking: run, into: present)
    return encoded.news.changes.indices.dropFirst().compactMap { encoded.entry(ofChange: $0) }
  }

  @Test func aReplacementIsOneEntryWithBothOrders() {
    let found = entries(replacing: Self.dot(3), with: Self.bid())
    #expect(found.map(\.head.entry) == [Self.dot(5)])
    #expect(found.first?.head.rejectCause == nil && found.first?.events.count == 2)
  }

  @Test(arguments: [RejectCause.invalidQuantity, .unknownOrder])
  func aRejectedReplacementHasItsCauseAndNoEvent(cause: RejectCause) {
    let isMissing = cause == .unknownOrder
    let found = entries(replacing: Self.dot(isMissing ? 99 : 3), with: Self.bid(lots: isMissing ? 5 : 0))
    #expect(found.map(\.head.entry) == [Self.dot(5)])
    #expect(found.first?.head.rejectCause == cause && found.first?.events.count == 0)
    #expect(found.first?.head.target == (isMissing ? Self.dot(99) : Dot.none))
  }
}
