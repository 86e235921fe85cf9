import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// The order in which a node resubmits the void entries at the ends of its logs.
@Suite(.takesTurns) struct ResubmitterTests {
  private static func dot(_ origin: UInt32, _ sequence: UInt64) -> Dot {
    Dot(origin: OriginIndex(origin), sequence: sequence)
  }

  private static let signature = Signature(bytes: [UInt8](repeating: 0, count: Signature.byteCount))!

  private static func order(first: Dot = .none) -> Payload {
    .command(
      .order(
        Order(
          instrument: dot(0, 1), account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1, firstDot: first)))
  }

  /// Batches of `size` entries each.
  private static func batches(_ origin: UInt32, from first: UInt64, _ payloads: [Payload], size: Int = 2) -> [Batch] {
    var found: [Batch] = []
    for start in stride(from: 0, to: payloads.count, by: size) {
      let sequence = first + UInt64(start)
      var builder = BatchBuilder(origin: OriginIndex(origin), firstSequence: sequence)
      for (index, payload) in payloads[start..<min(start + size, payloads.count)].enumerated() {
        builder.append(Entry(stamp: Stamp(sequence + UInt64(index)), payload: payload))
      }
      found.append(
        Batch(
          origin: builder.origin, firstSequence: sequence, entries: builder.entries, bytes: builder.canonicalBytes(),
          hash: .zero, view: 0, signature: signature))
    }
    return found
  }

  private static func cancel(_ target: OrderReference) -> Payload {
    .command(.cancel(Cancel(account: AccountID(1), target: target, targetStamp: Stamp(1))))
  }

  /// Origin 9 is another node's.
  private static func isOwn(_ origin: OriginIndex) -> Bool { origin.value != 9 }

  private static func resubmitter(_ payloads: [Payload], origin: UInt32 = 0, from first: UInt64 = 1) -> Resubmitter {
    var resubmitter = Resubmitter(ResubmissionRecord())
    _ = resubmitter.voided(batches(origin, from: first, payloads), isOwn: isOwn)
    return resubmitter
  }

  private static func walk(_ resubmitter: inout Resubmitter, atMost count: Int = .max) -> [Dot] {
    defer { _ = resubmitter.updateRecord() }
    return resubmitter.takeNext(atMost: count).map(\.dot)
  }

  @Test(arguments: 0...4) func continuesWhereItWas(stop: Int) throws {
    let payloads = (0..<5).map { _ in Self.order() }
    var first = Self.resubmitter(payloads, from: 8)
    let before = Self.walk(&first, atMost: stop)
    // As it is on disk.
    let bytes = ViewRecord.resubmission(first.record).bytes
    guard case .resubmission(let record) = try ViewRecord(key: .resubmission, stored: bytes) else {
      Issue.record("another record")
      return
    }
    var second = Resubmitter(record)
    for batch in Self.batches(0, from: 8, payloads) { second.recover(batch, isOwn: Self.isOwn) }
    #expect(second.missing == 0)
    #expect(before + Self.walk(&second) == (8...12).map { Self.dot(0, $0) })
    #expect(second.takeDoneTail() != nil)
    #expect(second.isDone && second.record == ResubmissionRecord())
  }

  @Test func theNewestTailComesFirst() {
    var resubmitter = Self.resubmitter((0..<4).map { _ in Self.order() })
    #expect(Self.walk(&resubmitter, atMost: 2).count == 2)
    let copies = [Self.order(first: Self.dot(0, 1)), Self.order(first: Self.dot(0, 2))]
    _ = resubmitter.voided(Self.batches(3, from: 1, copies), isOwn: Self.isOwn)
    #expect(resubmitter.origin == OriginIndex(3))
    #expect(resubmitter.takeNext(atMost: 9).map { Payload.command($0.copy.command) } == copies)
    #expect(resubmitter.takeDoneTail() != nil)
    #expect(Self.walk(&resubmitter) == [Self.dot(0, 3), Self.dot(0, 4)])
  }

  @Test func cancelsComeFirstAndWaitForTheirOrders() {
    let all = Payload.command(.cancelAll(CancelAll(account: AccountID(1))))
    var resubmitter = Self.resubmitter(
      [Self.order(first: Self.dot(0, 7)), Self.cancel(.dot(Self.dot(3, 1))), Self.cancel(.dot(Self.dot(1, 1))), all],
      origin: 3)
    let items = resubmitter.takeNext(atMost: 9)
    #expect(items.map(\.dot.sequence) == [2, 3, 4, 1])
    #expect(items[0].copy.command == .cancel(Cancel(account: AccountID(1), target: .dot(Self.dot(0, 7)))))
    #expect(Payload.command(items[1].copy.command) == Self.cancel(.dot(Self.dot(1, 1))))
  }

  @Test func theRecordStaysBeforeAnOrderWhoseCancelWasSent() {
    var resubmitter = Self.resubmitter([Self.order(), Self.cancel(.dot(Self.dot(0, 1)))])
    #expect(Self.walk(&resubmitter, atMost: 1) == [Self.dot(0, 2)])
    #expect(resubmitter.record.tails.map(\.next) == [1])
  }

  @Test func aWriterGetsNothingMoreUntilItsCopiesAreFinal() {
    var resubmitter = Self.resubmitter([Self.order(), Self.cancel(.dot(Self.dot(0, 1)))])
    func ask(at now: UInt64) -> (commands: [EngineCommand], attempt: Int?) {
      let request = resubmitter.nextRequest(atMost: 1, nowMicroseconds: now)
      return (request?.commands.items.map(\.command) ?? [], request?.attempt)
    }
    let cancel = EngineCommand.cancel(Cancel(account: AccountID(1), target: .dot(Self.dot(0, 1))))
    #expect(ask(at: 0) == ([cancel], 0))
    #expect(ask(at: 1) == ([], nil))
    #expect(ask(at: Resubmitter.patienceMicroseconds) == ([cancel], 1))
    // An earlier cancel of the same name is no copy.
    #expect(resubmitter.finalized(cancel, at: Stamp(1)) == nil)
    #expect(resubmitter.finalized(cancel, at: Stamp(9)) == Self.dot(0, 2))
    let (commands, attempt) = ask(at: Resubmitter.patienceMicroseconds)
    #expect(commands.map { Payload.command($0) } == [Self.order(first: Self.dot(0, 1))] && attempt == 0)
    #expect(resubmitter.takeDoneTail() == nil)
    for command in commands { #expect(resubmitter.finalized(command, at: Stamp(10)) == Self.dot(0, 1)) }
    #expect(resubmitter.takeDoneTail() != nil)
  }

  @Test func aListIsSentAgainWholeUntilItsLastEntryIsFinal() {
    let order = Order(instrument: Self.dot(0, 1), account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
    let payloads = [Self.order()] + OrderList.oto(order, then: order).commands.map(Payload.command) + [Self.order()]
    var resubmitter = Resubmitter(ResubmissionRecord())
    _ = resubmitter.voided(Self.batches(0, from: 1, payloads, size: 5), isOwn: Self.isOwn)
    func ask(atMost count: Int, at now: UInt64) -> [EngineCommand] {
      resubmitter.nextRequest(atMost: count, nowMicroseconds: now)?.commands.items.map(\.command) ?? []
    }
    let before = ask(atMost: 3, at: 0)
    #expect(before.map(\.firstDot.sequence) == [1])
    _ = resubmitter.finalized(before[0], at: Stamp(9))
    let list = ask(atMost: 1, at: 0)
    #expect(list.map(\.firstDot.sequence) == [2, 3, 4])
    for command in list.dropLast() { _ = resubmitter.finalized(command, at: Stamp(10)) }
    _ = resubmitter.updateRecord()
    #expect(resubmitter.record.tails.map(\.next) == [2])
    #expect(ask(atMost: 3, at: Resubmitter.patienceMicroseconds) == list)
    _ = resubmitter.finalized(list[2], at: Stamp(11))
    #expect(ask(atMost: 3, at: Resubmitter.patienceMicroseconds).map(\.firstDot.sequence) == [5])
  }

  @Test func replacementsComeFirstAndWholeAndWaitOnlyForPlainOrders() {
    let order = Order(instrument: Self.dot(0, 1), account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
    var stop = order
    (stop.type, stop.stopPriceTicks) = (.stopLimit, 1)
    func replacing(_ sequence: UInt64, after stamp: Stamp) -> [EngineCommand] {
      Replacement(Cancel(account: AccountID(1), target: .dot(Self.dot(0, sequence)), targetStamp: stamp))
        .commands(placing: order)
    }
    let commands: [EngineCommand] =
      [.order(order), .order(stop)] + replacing(1, after: Stamp(1)) + replacing(2, after: .zero)
    var resubmitter = Resubmitter(ResubmissionRecord())
    _ = resubmitter.voided(Self.batches(0, from: 1, commands.map(Payload.command), size: 6), isOwn: Self.isOwn)
    let turns = (0..<4).map { _ in resubmitter.takeNext(atMost: 1).flatMap(\.copies).map(\.command) }
    #expect(turns.map { $0.map(\.firstDot.sequence) } == [[3, 4], [5, 6], [1], [2]])
    #expect(turns.prefix(2).map { $0.first?.targetStamp == .zero } == [true, false])
  }

  @Test func aTailWithoutOwnCommandsIsNone() {
    let fill = FillAttestation(maker: Self.dot(0, 1), taker: Self.dot(0, 2), priceTicks: 1, quantityLots: 1)
    #expect(Self.resubmitter([.fill(fill), Self.order(first: Self.dot(9, 1))]).isDone)
  }

  @Test func aLostBatchIsPassedOver() {
    let tail = Self.batches(0, from: 1, (0..<6).map { _ in Self.order() })
    var resubmitter = Resubmitter(
      ResubmissionRecord(tails: [.init(origin: OriginIndex(0), first: 1, last: 6, next: 2)]))
    resubmitter.recover(tail[0], isOwn: Self.isOwn)
    resubmitter.recover(tail[2], isOwn: Self.isOwn)
    #expect(resubmitter.missing == 2)
    #expect(Self.walk(&resubmitter) == [Self.dot(0, 2), Self.dot(0, 5), Self.dot(0, 6)])
    #expect(resubmitter.takeDoneTail() != nil)
  }

  @Test func tooManyTailsAreGivenUp() {
    var resubmitter = Resubmitter(ResubmissionRecord())
    var given: [UInt32] = []
    for origin in 0..<UInt32(Limits.voidTailsMax + 2) {
      if let tail = resubmitter.voided(Self.batches(origin, from: 1, [Self.order()]), isOwn: Self.isOwn) {
        given.append(tail.origin.value)
      }
    }
    #expect(given == [0, 1])
    #expect(resubmitter.record.tails.count == Limits.voidTailsMax)
  }

  @Test func aFrameCarriesOnlyCopies() throws {
    func read(_ payload: Payload) throws -> Bool {
      guard case .command(let command) = payload else { return false }
      let message = PeerMessage.voids(VoidCommands([.init(stamp: Stamp(5), command: command)]))
      return try message.body.withUnsafeBytes { try PeerMessage(frameType: 0x2e, body: $0) } == message
    }
    #expect(try read(Self.order(first: Self.dot(0, 1))))
    #expect(try read(Self.cancel(.dot(Self.dot(0, 1)))))
    #expect(throws: CodecError.self) { try read(Self.order()) }
    #expect(throws: CodecError.self) { try read(.command(.cancelAll(CancelAll(account: AccountID(1))))) }
  }

  @Test(arguments: [[1, 0, 0, 1, 1], [1, 0, 2, 1, 2], [1, 0, 1, 3, 4], [1, 0, 2, 3, 1], [0, 0]] as [[UInt8]])
  func badRecordsAreRefused(bytes: [UInt8]) {
    #expect(throws: CodecError.self) { try ViewRecord(key: .resubmission, stored: bytes) }
  }
}
