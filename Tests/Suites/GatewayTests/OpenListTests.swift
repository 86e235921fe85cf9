import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// A list as the gateway derives it from the events of its orders.
@Suite(.takesTurns) struct OpenListTests {
  private static func member(_ role: ListRole, _ name: String, _ side: Side, priceTicks: Int64) -> AccountOrder {
    let dot = role.order(of: Dot("0-10")!).description
    var order = AccountOrder.limit(dot, side, priceTicks: priceTicks, lots: 5, name: name)
    order.detail.protection.role = role
    (order.detail.instrument, order.detail.listClientID) = (Market.bitcoin.dot, ClientOrderID("list")!)
    (order.detail.isHeld, order.detail.isWaiting) = (role.isHeldAtFirst, role.isHeldAtFirst)
    return order
  }

  private static func released(_ order: AccountOrder) -> AccountOrder {
    var order = order
    (order.detail.isHeld, order.detail.isWaiting, order.triggered) = (false, false, Stamp(milliseconds: 2))
    return order
  }

  private let working = member(.otocoWorking, "w", .sell, priceTicks: 100)
  private let stop = member(.otocoFirst, "s", .buy, priceTicks: 110)
  private let target = member(.otocoSecond, "t", .buy, priceTicks: 90)

  private func locked(_ book: AccountBook) -> [UInt128] {
    book.positions.values.flatMap { [$0.lockedLots, $0.lockedValue] }
  }

  @Test func heldOrdersLockNothingAndAPairLocksOnce() {
    var book = AccountBook([working, stop, target])
    #expect(locked(book) == [5, 0])
    let (stop, target) = (Self.released(stop), Self.released(target))
    book.apply([
      AccountEvent(.traded, working.filled(lots: 5, priceTicks: 100)), AccountEvent(later: .released, stop),
      AccountEvent(later: .released, target),
    ])
    #expect(locked(book) == [0, 550])
    #expect(locked(AccountBook([target, stop])) == [0, 550])
    book.apply([AccountEvent(.cancelled, stop.cancelled(.otherLeg))])
    #expect(locked(book) == [0, 450])
    book.apply([AccountEvent(.cancelled, target.cancelled())])
    #expect(locked(book) == [0, 0])
  }

  @Test func aListStartsWithItsLastOrderAndEndsWithItsLast() throws {
    var book = AccountBook()
    let early = book.apply([AccountEvent(.placed, working), AccountEvent(.placed, stop)])
    let started = book.apply([AccountEvent(.placed, target)])
    #expect(early.isEmpty && book.lists.isComplete && book.has(ClientOrderID("list")!))
    #expect(
      started.map { $0.event(.bitcoin, sentMilliseconds: 4).text } == [
        """
        {"e":"listStatus","E":4,"s":"BTCUSD","g":655360,"c":"OTO","l":"EXEC_STARTED","L":"EXECUTING","r":"NONE",\
        "C":"list","T":1,"O":[{"s":"BTCUSD","i":458752,"c":"w"},{"s":"BTCUSD","i":524288,"c":"s"},\
        {"s":"BTCUSD","i":589824,"c":"t"}]}
        """
      ])
    let ends = [working, stop, target].map { book.apply([AccountEvent(.cancelled, $0.cancelled())]) }
    #expect(ends.map(\.count) == [0, 0, 1] && !book.has(ClientOrderID("list")!))
    #expect(ends[2].first?.isDone == true && ends[2].first?.changedStamp == Stamp(milliseconds: 3))
  }

  @Test func theNodeNamesAnOrderThatHadEnded() throws {
    var lists = AccountBook([stop, target]).lists
    #expect(!lists.isComplete)
    let whole = try #require(ListDetail(orders: [working, stop, target], clientID: ClientOrderID("list")!))
    lists.complete(with: [whole])
    #expect(lists.isComplete && lists[.client(whole.clientID)] == whole)
  }

  @Test(arguments: [
    (CancelCause.otherLeg, "OCO_TRIGGER"), (.workingOrderEnded, "OTO_PHASE_ONE_EXPIRED"),
    (.releaseUnfunded, "REJECTED"), (.releaseRefused, "REJECTED"), (.tooManySteps, "TOO_MANY_STEPS"),
    (.stopsWaiting, "STOPS_WAITING"),
  ])
  func anOrderThatTheBookEndsExpires(cause: CancelCause, reason: String) {
    let ended = stop.cancelled(cause)
    #expect(stop.status == "PENDING_NEW" && ended.ending == ("EXPIRED", reason) && ended.workingTime == -1)
  }

  @Test func trackingAndReleaseAreReportedAsNew() {
    func report(_ event: AccountEvent) -> String {
      ExecutionReport(event: event, stamp: .zero, cancel: "", number: 1, sentMilliseconds: 1).json(.bitcoin).text
    }
    var order = Self.released(stop)
    #expect(report(AccountEvent(later: .released, order)).contains(#""g":655360,"C":"","x":"NEW","X":"NEW""#))
    order.detail.protection.trailingBasisPoints = 150
    #expect(report(AccountEvent(.placed, order)).contains(#""d":150,"D":-1"#))
    order.detail.trackingStamp = Stamp(milliseconds: 9)
    let tracking = report(AccountEvent(later: .tracking, order))
    #expect(tracking.contains(#""x":"NEW""#) && tracking.contains(#""d":150,"D":9"#))
  }
}
