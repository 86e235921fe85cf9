import TestSupport
import Testing

@testable import Flow

/// The length of a file's candles, and rows with odd times. Times are minutes since a Monday.
@Suite(.takesTurns) struct RecordingGridTests {
  private static let monday: Int64 = 1_709_510_400_000
  private static let day = 1_440

  /// Each candle's price is its row number.
  private func recording(_ minutes: [Int]) throws -> Recording {
    let rows = minutes.enumerated().map {
      "\(Self.monday + 60_000 * Int64($1))" + String(repeating: ",\($0 + 1)", count: 4)
    }
    return try readRecording(rows.joined(separator: "\n").utf8)
  }

  /// The rows that the recording has, with their openings.
  private func expect(_ recording: Recording, length: Int, openings: [Int?]) {
    #expect(recording.candleMilliseconds == 60_000 * Int64(length))
    #expect(recording.candleCount == openings.count { $0 != nil })
    for case (let row, let minutes?) in openings.enumerated() {
      let time = Self.monday + 60_000 * Int64(minutes)
      #expect(recording.opening(by: time) == time && recording.price(at: time) == Int64(row + 1) * 100_000_000)
    }
  }

  /// Sparse rows, too few rows to call one odd, sessions whose nights are no multiple of a candle, and months.
  @Test(
    arguments: [
      (1, (0..<40).map { $0 / 2 * 5 + $0 % 2 * 2 }), (1, [0, 1, 3, 5]), (5, (0..<40).map { $0 * 5 + $0 / 9 * 35 }),
      (65, (0..<60).map { $0 / 6 * day + $0 % 6 * 65 }), (day, (0..<40).map { ($0 + $0 / 5 * 2) * day }),
      (28 * day, [0, 31, 59, 90, 120, 151, 181].map { $0 * day }),
    ] as [(Int, [Int])])
  func regularRowsKeepTheirTimes(length: Int, minutes: [Int]) throws {
    let recording = try recording(minutes)
    expect(recording, length: length, openings: minutes)
    #expect(recording.grid.moved.count == 0)
  }

  @Test(arguments: [7, 30, 55, -1], [0, 4, 11])
  func anOddRowMovesIntoStep(offset: Int, row: Int) throws {
    // At the end of a file, a very late row cannot be told from an early one.
    guard offset < 45 || row < 11 else { return }
    let recording = try recording((0..<12).map { 60 * $0 + ($0 == row ? offset : 0) })
    expect(recording, length: 60, openings: (0..<12).map { 60 * $0 })
    #expect(recording.grid.moved.count == 1)
  }

  @Test(arguments: [-60, 60], [day, 7 * day])
  func daysInSummerTimeStayDays(change: Int, length: Int) throws {
    let recording = try recording((0..<7).map { length * $0 + ($0 < 4 ? 0 : change) })
    expect(recording, length: length, openings: (0..<7).map { length * $0 })
  }

  @Test func aWeekMayBeginWithAHoliday() throws {
    let recording = try recording((0..<20).map { (7 * $0 + ($0 % 4 == 1 ? 1 : 0)) * Self.day })
    expect(recording, length: 7 * Self.day, openings: (0..<20).map { 7 * $0 * Self.day })
  }

  /// After an outage, an exchange's hours ran 28 minutes late for a while.
  @Test func aRunOfLateRowsShiftsNoOtherCandle() throws {
    let recording = try recording((0..<60).map { 60 * $0 + ((20..<40).contains($0) ? 28 : 0) })
    expect(recording, length: 60, openings: (0..<60).map { 60 * $0 })
    #expect(recording.grid.moved.count == 20 && recording.grid.moved.first == Self.monday + 1_228 * 60_000)
  }

  @Test(arguments: [10, 30, 58])
  func aRowWithinAnotherCandleIsLeftOut(offset: Int) throws {
    let hours = (0..<20).map { 60 * $0 }
    let recording = try recording(hours + [300 + offset])
    expect(recording, length: 60, openings: hours + [nil])
    #expect(recording.grid.overlapping.count == 1 && recording.grid.moved.count == 0)
  }

  @Test func theRunningMonthsLastRowIsLeftOut() throws {
    let days = [0, 31, 59, 90, 120, 151, 160].map { $0 * Self.day }
    expect(try recording(days), length: 28 * Self.day, openings: days.dropLast() + [nil])
  }
}
