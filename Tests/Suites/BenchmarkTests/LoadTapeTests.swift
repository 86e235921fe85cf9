import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Load

@Suite("The frames of bench replicate", .takesTurns)
struct LoadTapeTests {
  private static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  private static let milliseconds: UInt64 = 1_800_000_000_000

  /// The next frame as a node reads it.
  private static func commands(_ tape: inout LoadTape, at time: UInt64) throws -> [EngineCommand] {
    let count = tape.next.count
    var writer = ByteWriter()
    tape.writeNext(to: &writer, nowMilliseconds: time)
    return try writer.bytes.decode { (reader) throws(CodecError) in
      var (context, commands) = (CommandContext(), [EngineCommand]())
      for _ in 0..<count {
        if let command = try reader.readCommand(head: reader.readByte("command"), &context) { commands.append(command) }
      }
      return commands
    }
  }

  @Test(
    "round after round, a book rejects nothing, trades as much and ends empty", arguments: [1, 5, 64], LoadIDs.allCases)
  func rounds(perFrame: Int, kind: LoadIDs) throws {
    var tape = LoadTape(
      .market, nodes: 3, instrument: Self.instrument, perFrame: perFrame, operations: 6_400, idBase: 1 << 54, seed: 1,
      ids: kind)
    var engine = MatchingEngine(origins: 1)
    var events = EventTape()
    let definition = EngineCommand.instrument(Instrument(symbol: try #require(Symbol("A"))))
    engine.apply(definition, at: Self.instrument, stamp: Stamp(milliseconds: Self.milliseconds), into: &events)
    var (sequence, ids): (UInt64, Set<ClientOrderID>) = (1, [])
    var (fills, wrong) = ([0], 0)
    while fills.count <= 3, sequence < 40_000 {
      let (frame, time) = (tape.next, Self.milliseconds + sequence)
      let commands = try Self.commands(&tape, at: time)
      var cancels = 0
      for command in commands {
        if command.account != tape.accounts[frame.connection] { wrong += 1 }
        if case .cancel = command { cancels += 1 }
        if case .cancelAll = command { cancels += 1 }
        if case .order(let order) = command,
          order.clientTimeMilliseconds != time || !ids.insert(order.clientOrderID).inserted
        {
          wrong += 1
        }
        sequence += 1
        events.removeAll()
        let dot = Dot(origin: OriginIndex(0), sequence: sequence)
        engine.apply(command, at: dot, stamp: Stamp(milliseconds: Self.milliseconds + sequence), into: &events)
        for case .rejected in events.run(from: events.start, to: events.end) { wrong += 1 }
        for case .filled in events.run(from: events.start, to: events.end) { fills[fills.count - 1] += 1 }
      }
      if commands.count != frame.count || cancels != frame.cancels { wrong += 1 }
      if sequence == UInt64(1 + (6_400 + tape.accounts.count) * fills.count) {
        #expect(engine.restingOrders == 0)
        fills.append(0)
      }
    }
    #expect(wrong == 0)
    let texts = ids.prefix(500).filter { $0.integer == nil }.map(\.utf8)
    #expect(texts.map(\.count) == (kind == .random ? Array(repeating: 32, count: 500) : []))
    for index in 0..<32 where kind == .random { #expect(Set(texts.map { $0[index] }) == Set("0123456789abcdef".utf8)) }
    #expect(fills[0] > 100 && fills == [fills[0], fills[0], fills[0], 0])
  }

  @Test("paired orders go to the nodes in turn; a market has as many accounts as its nodes take connections")
  func connections() throws {
    var tape = LoadTape(.paired, nodes: 2, instrument: Self.instrument, perFrame: 512, idBase: 0, seed: 1)
    for connection in [0, 1, 0] {
      #expect(tape.next.connection == connection)
      #expect(try Self.commands(&tape, at: 1).count == 512)
    }
    #expect([1, 2, 3].map { LoadFlow.market.accounts(nodes: $0).count } == [800, 1_000, 1_000])
  }
}
