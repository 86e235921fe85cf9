import OrderBook
import Primitives
import TestSupport
import Testing

@testable import EventLog

/// The batch prefixes for protective orders and for replacements. Older releases read the batch without them.
@Suite(.takesTurns) struct ProtectionPrefixTests {
  private static let bid = Order(
    instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(7), side: .buy, priceTicks: 10,
    quantityLots: 1)

  private func bytes(_ commands: [EngineCommand]) -> [UInt8] {
    var builder = BatchBuilder(origin: OriginIndex(1), firstSequence: 1)
    for (index, command) in commands.enumerated() { builder.append(command, stamp: Stamp(UInt64(index + 1))) }
    return builder.canonicalBytes()
  }

  @Test func theRestIsTheBatchOfTheNearestCommandsWithTheSameHash() throws {
    let order = EngineCommand.order(Self.bid)
    let commands = [order] + OrderList.oto(Self.bid, then: Self.bid).commands + [order]
    let (whole, sha) = (bytes(commands), SHA256())
    #expect(try decode(whole).get().entries.map(\.payload) == commands.map(Payload.command))
    let (prefix, rest) = try #require(HashChain.splitPrefix(whole))
    #expect(rest == bytes([order, order, order, .tick, order]))
    let between = HashChain.link(previous: .zero, bytes: prefix, sha)
    #expect(HashChain.link(previous: between, bytes: rest, sha) == HashChain.link(previous: .zero, bytes: whole, sha))
  }

  @Test(arguments: [false, true]) func eachPrefixIsALinkOfItsOwn(hasList: Bool) throws {
    let list = hasList ? OrderList.oto(Self.bid, then: Self.bid).commands : []
    let replacement = Replacement(Cancel(account: Self.bid.account, target: .client(ClientOrderID(5))))
    let commands = list + replacement.commands(placing: Self.bid) + list
    let (whole, sha) = (bytes(commands), SHA256())
    #expect(try decode(whole).get().entries.map(\.payload) == commands.map(Payload.command))
    let (first, rest) = try #require(HashChain.splitPrefix(whole))
    let nearest: [EngineCommand] = [.cancel(replacement.cancel), .order(Self.bid)]
    #expect(first[0] == ProtectionPrefix.replacementsMark && rest == bytes(list + nearest + list))
    let others = HashChain.splitPrefix(rest).map { [$0.prefix, $0.rest] } ?? [rest]
    var hash = Hash256.zero
    for link in [first] + others { hash = sha.hash(Array("rialto.batch.1".utf8) + hash.bytes + link) }
    #expect(others.count == (hasList ? 2 : 1) && HashChain.link(previous: .zero, bytes: whole, sha) == hash)
    let between = HashChain.link(previous: .zero, bytes: first, sha)
    #expect(HashChain.link(previous: between, bytes: rest, sha) == hash, "release 0.5.0 finds the same hash")
  }

  @Test func aBatchOfLongReplacementsStaysWithinItsBytes() {
    let id = ClientOrderID(String(repeating: "z", count: 36))!
    var replacement = Replacement(Cancel(account: AccountID(.max), target: .client(id), targetStamp: Stamp(.max)))
    replacement.firstDot = Dot(origin: OriginIndex(1 << 20 - 1), sequence: 1 << 44 - 1)
    var builder = BatchBuilder(origin: OriginIndex(65_535), firstSequence: .max >> 1)
    var stamp = Stamp(milliseconds: 1_700_000_000_000)
    while builder.canTake(stamp: stamp) {
      replacement.cancel.account = AccountID(.max - stamp.value % 2)
      builder.append(EngineCommand.replace(replacement), stamp: stamp)
      stamp = Stamp(stamp.value + 1)
    }
    #expect(builder.entries.count < Limits.batchEntriesMax, "the bytes end this batch, not the count")
    #expect(refusal(builder.canonicalBytes()) == nil)
  }

  @Test func aNewIDOfAnAmendIsInThePrefixOnly() throws {
    var amend = Amend(account: AccountID(0), target: .dot(Self.bid.instrument), priceTicks: nil, quantityLots: nil)
    let plain = bytes([.amend(amend)])
    amend.newClientOrderID = ClientOrderID("A")!
    let whole = [ProtectionPrefix.mark, 4, 0, 0, 0, 0, 16, 1, 65] + plain
    #expect(bytes([.amend(amend)]) == whole)
    #expect(try decode(whole).get().entries.map(\.payload) == [.command(.amend(amend))])
    #expect(refusal([ProtectionPrefix.mark, 3, 0, 0, 0, 0, 16, 0] + plain) == .invalid(field: "protection"))
    #expect(refusal([1, 0, 1, 1, 9, 0x48, 1, 65, 0x44, 0, 2, 0]) == .invalid(field: "protection"))
  }

  /// The batch has an order and a tick.
  @Test(
    arguments: [[1, 1], [2, 1], [0, 16, 1, 65], [0, 1, 0, 1], [0, 0, 7, 1, 0, 0, 0, 0], [1, 0, 7, 1, 0, 5, 0, 0]]
      as [[UInt8]])
  func aRecordThatFitsNoEntryIsRefused(records: [UInt8]) {
    func batch(_ records: [UInt8]) -> [UInt8] {
      [ProtectionPrefix.mark, UInt8(records.count), 0, 0, 0] + records + bytes([.order(Self.bid), .tick])
    }
    #expect(refusal(batch([0, 1, 1, 0, 7, 1, 0, 0, 0, 0])) == nil)
    #expect(refusal(batch(records)) == .invalid(field: "protection"))
  }
}
