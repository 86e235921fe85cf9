import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Flow

@Suite("LOBSTER message files", .takesTurns)
struct LobsterTests {
  private func read(
    _ text: String, _ format: FlowFormat = .auto, _ units: FlowUnits? = nil
  ) throws(FlowFileError)
    -> FlowContent
  { try FlowFile.read(Array(text.utf8), format: format, units: units) }

  @Test("each message becomes the operation that causes it")
  func messages() throws {
    let content = try read(
      """
      34200.1,1,100,18,5853300,1
      34200.2,1,101,50,5853400,-1
      34200.3,2,101,20,5853400,-1
      34200.4,4,101,10,5853400,-1
      34200.5,5,0,100,5853350,1
      34200.6,4,90,7,5853300,1
      34200.7,3,100,18,5853300,1
      34200.8,6,-1,5000,5853300,-1
      34200.9,7,0,0,-1,-1
      34201.0,3,90,3,5853300,1
      """)
    let taker = try #require(content.operations.first { $0.kind == .immediateOrCancel }).id
    #expect(taker >= SpareIDs.first)
    #expect(
      content.operations == [
        // It was open before: 7 of it trade later, and 3 are deleted.
        FlowOperation(.limit, id: 90, side: .buy, priceTicks: 5_853_300, quantityLots: 10, line: 6),
        FlowOperation(.limit, id: 100, side: .buy, priceTicks: 5_853_300, quantityLots: 18, line: 1),
        FlowOperation(.limit, id: 101, side: .sell, priceTicks: 5_853_400, quantityLots: 50, line: 2),
        FlowOperation(.partialCancel, id: 101, quantityLots: 20, line: 3),
        FlowOperation(
          .immediateOrCancel, id: taker, side: .buy, priceTicks: 5_853_400, quantityLots: 10, line: 4),
        FlowOperation(
          .immediateOrCancel, id: taker + 1, side: .sell, priceTicks: 5_853_300, quantityLots: 7, line: 6),
        FlowOperation(.cancel, id: 100, line: 7),
        FlowOperation(.cancel, id: 90, line: 10),
      ])
    #expect(
      content.notes == [
        "LOBSTER messages: each execution is replayed as an incoming order of the other side",
        "skipped 1 hidden execution, 1 cross, 1 trading halt message",
        "orders without a submission in the file, placed when their ids were given out: 1",
      ])
  }

  @Test("incoming orders have the same ids however a file was saved, and others in another file")
  func takerIDs() throws {
    func ids(_ text: String) throws -> [UInt64] {
      try read(text).operations.filter { $0.kind == .immediateOrCancel }.map(\.id)
    }
    let day = "34200.1,1,100,18,5853300,1\n34200.2,4,100,8,5853300,1\n34200.3,4,100,10,5853300,1\n"
    let first = try ids(day)
    #expect(first.count == 2 && first[1] == first[0] + 1)
    #expect(try ids(day.replacing("\n34200.2", with: "\n\n34200.2")) == first)
    #expect(try ids(day.replacing("34200.3", with: "34200.25,5,0,100,5853350,1\n34200.3")) == first)
    let next = try ids(day.replacing(",100,", with: ",200,"))
    #expect(next.count == 2 && !next.contains(where: first.contains))
  }

  @Test("prices are dollars times 10,000, and exact in the ticks of an instrument")
  func units() throws {
    let row = "34200.1,1,100,18,5853300,1\n"
    #expect(try read(row).units == FlowUnits(tick: Increment(mantissa: 1, scale: 4), lot: .one))
    let cents = FlowUnits(tick: Increment(mantissa: 1, scale: 2), lot: Increment(mantissa: 1, scale: 8))
    let order = try #require(try read(row, .auto, cents).operations.first)
    #expect(order.priceTicks == 58_533 && order.quantityLots == 1_800_000_000)
    #expect(throws: FlowFileError.self) { try read("34200.1,1,100,18,5853350,1\n", .auto, cents) }
  }

  @Test("saved by another tool, or with names, it is the same file")
  func spellings() throws {
    let plain = "34200.1,1,100,18,5853300,1\n34200.2,3,100,18,5853300,1\n"
    let expected = withoutLines(try read(plain).operations)
    for text in [
      "time,type,order_id,size,price,direction\n" + plain, plain.replacing(",", with: ";"),
      plain.replacing("18,", with: "18.0,"), plain.replacing("\n", with: ",null\r\n"),
    ] {
      #expect(withoutLines(try read(text).operations) == expected)
    }
  }

  @Test("no other file is taken for one, and a damaged one names its line")
  func refused() throws {
    #expect(throws: FlowFileError.self) { try read("op,id,side,price,qty\nL,1,B,1,1\n", .lobster) }
    #expect(throws: FlowFileError.self) { try read("34200.1,8,100,18,5853300,1\n") }
    for row in ["34200.2,9,100,18,5853300,1", "34200.2,3,100,18", "34200.2,3,x,18,1,1", "34200.2,3,1,18,1,0"] {
      do throws(FlowFileError) {
        _ = try read("34200.1,1,100,18,5853300,1\n" + row + "\n")
        Issue.record("\(row) was read")
      } catch {
        #expect(error.line == 2 && error.column != nil)
      }
    }
  }
}
