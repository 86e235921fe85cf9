import Primitives
import TestSupport
import Testing

@testable import Storage

/// The bytes that 0.3.0 stores in `history_start`, and exchanges with members that fetch older history.
@Suite(.takesTurns) struct ReleasedHistoryTests {
  /// Each state has taken the bytes 0, 1, 2 and so on.
  @Test(arguments: [
    (0, "070067e6096a85ae67bb72f36e3c3af54fa57f520e518c68059babd9831f19cde05b"),
    (3, "070367e6096a85ae67bb72f36e3c3af54fa57f520e518c68059babd9831f19cde05b000102"),
    (64, "0740dfa299fc7a2af48880d1b97ba2c6cd335f755602509a5b9d31cca944a784be5a"),
    (133, "078501ad53325918c04cfb951361bec1475e481d275b5a4fa18dfbb47ff7e8bcac5ed08081828384"),
  ])
  func aStoredHashContinues(taken: Int, stored: String) throws {
    let input = [UInt8](0...255)
    var fresh = TradesHashState()
    fresh.number = 7
    fresh.update(Array(input[..<taken]))
    #expect(fresh.bytes.hex == stored)
    var state = try TradesHashState(bytes: [UInt8](hex: stored) ?? [])
    #expect(state.number == 7 && state.value == SHA256().hash(Array(input[..<taken])))
    state.update(Array(input[taken...]))
    #expect(state.value == SHA256().hash(input))
  }

  @Test func aFetchKeepsItsBytes() throws {
    func check<Message: ByteMessage & Equatable>(_ message: Message, _ hex: String) throws {
      #expect(message.bytes.hex == hex)
      #expect(try Message(bytes: message.bytes) == message)
    }
    let (cursor, mark) = (HistoryCursor(stamp: 300, entry: -2, key: 5), HistoryMark(fills: 200, stamp: Stamp(9)))
    let rows: [[HistoryPage.Value]] = [[.integer(-70), .null, .text([97, 98])], []]
    try check(HistoryFetch(part: .fills, after: cursor, reaches: mark), "03d804030ac80109")
    try check(
      HistoryRequest(part: .seededOrders, after: cursor, since: Stamp(4), through: mark, dots: [7, 900, 3]),
      "00d804030a04c80109030efa0d810e")
    try check(
      HistoryPage(begins: mark, position: Stamp(130), next: cursor, rows: rows),
      "c80109820101d804030a0203018b01000202616200")
    try check(HistoryPage(begins: .start, position: .zero), "0000000000")
  }
}
