import Foundation
import Testing

@testable import RialtoClient
@testable import TestSupport

/// A client accepts unknown enum values from a later release, whereas a node refuses them.
@Suite(.takesTurns, .endsIfItHangs) struct UnknownValueTests {
  private static let dot = Dot("1-4")!
  private static let command = Command.cancelAll(CancelAll(account: AccountID(7)))

  private func decoded<Value: ByteCodable>(_ value: Value) throws -> Value {
    var writer = ByteWriter()
    value.write(to: &writer)
    return try writer.bytes.decode(Value.init(from:))
  }

  private func checkNames<Value: OpenEnum>(_: Value.Type) {
    let all = Array(Value.allCases)
    #expect(Set(all).count == all.count && Set(all.map(\.description)).count == all.count)
    #expect(Value.names.allSatisfy { $0.key.description == $0.value && $0.key.isKnown }, "the numbers have no gap")
    let later = Value(rawValue: 200)
    #expect(Value(known: 200) == nil && later.description == "unknown200")
  }

  @Test func everyValueHasItsOwnNumberAndName() {
    checkNames(RejectCause.self)
    checkNames(CancelCause.self)
    checkNames(RefusalCause.self)
    checkNames(TradingStatus.self)
  }

  @Test func theConnectionOutlivesUnknownValues() async throws {
    try await withClient(script: { request, connection in
      guard case .submit(let submit) = request else { return }
      connection.counter += 1
      if connection.counter == 1 {
        let refusal = RequestRefusal(RefusalCause(rawValue: 200), "no")
        return connection.send(.refused(RefusedRun(firstRequest: submit.firstRequest, refusal: refusal)))
      }
      connection.send(
        .accepted([AcceptedRun(firstRequest: submit.firstRequest, firstDot: Self.dot, stamps: [Stamp(9)])]))
      // It must not pass for a success.
      var strange = OrderUpdate(entry: Self.dot, state: .done, flags: OrderUpdate.Flags(rawValue: 0x82))
      strange.stateByte = 200
      connection.send(.updates([strange, OrderUpdate(entry: Self.dot, state: .rejected, reason: 201, flags: .final)]))
    }) { client, _ in
      let refusal = RequestRefusal(RefusalCause(rawValue: 200), "no")
      let outcomes = try await client.submit([Self.command])
      #expect(outcomes == [.refused(refusal)])
      let outcome = try await client.execute(Self.command)
      #expect(outcome.rejectCause?.rawValue == 201)
    }
  }

  @Test func anAccountsEntryKeepsUnknownValues() throws {
    var random = RandomMessages(seed: 1)
    var (strange, cancelled) = (AccountEvent(.placed, random.accountOrder()), random.accountOrder())
    (strange.kindByte, strange.order.detail.statusByte, strange.order.detail.preventionByte) = (200, 200, 7)
    (cancelled.detail.status, cancelled.detail.reason) = (.cancelled, 200)
    let events = [strange, AccountEvent(.cancelled, cancelled)]
    let sent = AccountEntry(entry: Self.dot, stamp: Stamp(9), events: events, rejection: RejectCause(rawValue: 200))
    let entry = try decoded(sent)
    #expect(entry == sent && entry.rejectCause?.rawValue == 200)
    #expect(entry.events[0].kind == .amended && entry.events[0].order.detail.status == .pending)
    #expect(entry.events[1].order.detail.cancelCause?.rawValue == 200)
  }

  @Test func aTransferWithAnUnknownCauseStaysRejected() throws {
    let transfer = Transfer(.deposit, Amount(units: 5), Asset("USD")!, account: AccountID(7), id: TransferID("d")!)
    let record = TransferRecord(transfer, entry: Self.dot, stamp: Stamp(9), rejection: RejectCause(rawValue: 200))
    #expect(try decoded(record).rejectCause?.rawValue == 200)
  }

  @Test func anUnknownStatusIsReadInAListingAndRefusedInACommand() throws {
    let later = TradingStatus(rawValue: 200)
    let listing = try decoded(Listing(dot: Self.dot, instrument: Instrument(symbol: Symbol("A")!), status: later))
    #expect(listing.tradingStatus == later && !later.takesOrders)
    #expect(throws: CodecError.self) { try decoded(InstrumentChange(instrument: Self.dot, status: later)) }
  }

  @Test func aStatusLeavesOutUnknownEvents() throws {
    var cluster = NodeStatus.Cluster(view: 1, peers: [])
    cluster.events = [.suspected, .joined].map { NodeEvent(kind: $0, origin: 1, view: 1, at: 1) }
    let json = String(decoding: try JSONEncoder().encode(cluster), as: UTF8.self).replacing(
      ":\"suspected", with: ":\"new")
    #expect(try JSONDecoder().decode(NodeStatus.Cluster.self, from: Data(json.utf8)).events.map(\.kind) == [.joined])
  }
}
