import RialtoClient

// Written for version 0.3.0. Outside the package, these calls reach the overloads that convert frozen enums.
func runEngine() throws {
  let (first, second) = (Dot("0-1")!, Dot("0-2")!)
  let order = Order(instrument: first, account: AccountID(1), side: .buy, priceTicks: 5, quantityLots: 0)
  var (writer, written, read) = (ByteWriter(), CommandContext(), CommandContext())
  writer.write(command: .order(order), &written)
  let command = try writer.bytes.withReader { (reader) throws(CodecError) in
    try reader.readCommand(head: reader.readByte("head"), &read)
  }
  precondition(command == Command.order(order).canonical)

  var engine = MatchingEngine()
  var tape = EventTape()
  engine.apply(.instrument(Instrument(symbol: Symbol("A")!)), at: first, stamp: Stamp(1), into: &tape)
  engine.apply(command, at: second, stamp: Stamp(2), into: &tape)
  engine.apply(
    .change(InstrumentChange(instrument: first, status: .delisted)), at: Dot("0-3")!, stamp: Stamp(3), into: &tape)
  let events = tape.events
  precondition(events.count == 3 && tape.first == .instrumentDefined(entry: first))
  guard case .rejected(second, .invalidQuantity, _) = events[1] else { preconditionFailure("\(events)") }
  precondition(engine.listings.map(\.status) == [.delisted])

  var copy = EventTape()
  for event in tape.run(from: tape.start, to: tape.end) { copy.append(event) }
  precondition(copy.events == events)
}

try runEngine()
print("the enums and the engine of 0.3.0 work")
