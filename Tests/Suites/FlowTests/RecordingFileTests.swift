import Primitives
import TestSupport
import Testing

@testable import Flow

/// - Parameter pieceBytes: how much the reader gets at once.
func readRecording(_ bytes: some Sequence<UInt8>, pieceBytes: Int = .max) throws(FlowFileError) -> Recording {
  var (reader, rest) = (RecordingReader(), Array(bytes)[...])
  while !rest.isEmpty {
    try reader.append(rest.prefix(pieceBytes))
    rest = rest.dropFirst(pieceBytes)
  }
  return try reader.finish()
}

/// Files of candles and trades, as vendors and spreadsheets write them.
@Suite(.takesTurns) struct RecordingFileTests {
  /// 13 January 2025, 00:00 UTC.
  private static let day: Int64 = 1_736_726_400_000

  /// Open, high, low, close and volume of the candle that opens at a time.
  private func candle(_ recording: Recording, _ time: Int64) -> [Double] {
    let piece = recording.piece(time..<time + recording.candleMilliseconds, lot: 1)
    return piece.map { [$0.open, $0.high, $0.low, $0.close, Int64($0.volume)].map { Double($0) / 1e8 } } ?? []
  }

  @Test(arguments: [
    "1736640000000000,9,9,9,9,1,0,0\n1736726400000000,10.5,1200,9.25,11,3000,1736812799999999,0\n",
    "open_time,open,high,low,close,volume,close_time\n1736640000000,9,9,9,9,1,0\n"
      + "1736726400000,10.5,1200,9.25,11,3000,0",
    "[[1736640000000,9,9,9,9,1],[1736726400000,10.5,1.2e3,9.25,11,3000.0]]",
    "\u{feff} [\r\n [\"2025-01-12 00:00\", 9, 9, 9, 9, 1],\n "
      + "[1736726400000, \"10.5\", \"1200\", \"9.25\", \"11\", \"3000\"]\n]",
    "Timestamps are UTC,https://example.org\nUnix Timestamp,Date,Open,High,Low,Close,Volume ETH,Volume USD\n"
      + "1736726400000,x,10.5,1200,9.25,11,3000,7\n1736640000.0,x,9,9,9,9,1,7\n",
    "Date,Open,High,Low,Close,Adj Close,Volume\n2025-01-11,null,null,null,null,null,null\n2025-01-12,9,9,9,9,8,1\n"
      + "2025-01-13,10.5,1200,9.25,11,8,3000\n",
    "sep=;\r\nDate;Open;High;Low;Close;Volume;\r\n12.01.2025;9;9;9;9;1;\r\n"
      + "13.01.2025;10,5;1.200,0;9,25;11;3.000;\r\n;;;;;;",
    "1736640000;9,0;9,0;9,0;9,0;1,0\n1736726400;10,5;1200,0;9,25;11,0;3000,0",
    "VOLUME \tCLOSE\tLow\tHigh\tOpen\tDate\n1\t9\t9\t9\t9\t45669\n3 000\t11\t9.25\t1200\t10.5\t45670",
    "Date,Price,Open,High,Low,Volume\n\"Jan 13, 2025\",11,10.5,\"1,200.00\",9.25,\"3,000\"\n\"Jan 12, 2025\",9,9,9,9,1",
    "time,open,high,low,close,volume\n12/1/25 0:00,9,9,9,9,1\n13/1/25 0:00,10.5,1200,9.25,11,3000",
    "time,open,high,low,close,volume\n1/12/2025 12:00 AM,9,9,9,9,1\n1/13/2025 12:00 AM,10.5,1200,9.25,11,3000",
    "Price,Close,High,Low,Open,Volume\nTicker,A,A,A,A,A\nDate,,,,,\n2025-01-12,9,9,9,9,1\n"
      + "2025-01-13,11,1200,9.25,10.5,3000",
    "time,open,high,low,close,volume\n45669,9,9,9,9,1\n45670,10.5,1200,9.25,11,3000",
    "1.73664E+12,9,9,9,9,1\n1.7367264E+12,1,1,1,1,1\n1.7367264E+12,10.499999999,1200,9.25,11,3000",
  ])
  func layoutsGiveTheSameCandles(text: String) throws {
    let marked = text.hasPrefix("\u{feff}") ? text : "\u{feff}" + text
    for bytes in [Array(text.utf8), marked.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }] {
      let recording = try readRecording(bytes)
      #expect(recording.span == Self.day - 86_400_000..<Self.day + 86_400_000 && recording.candleCount == 2)
      #expect(candle(recording, Self.day) == [10.5, 1_200, 9.25, 11, 3_000])
      #expect(recording.tick == 1_000_000 && !recording.isOfTrades)
    }
  }

  @Test(arguments: [
    "1,5,1,5,1736726400900000,True,True\n2,7,2,14,1736726400100000,False,True\n3,6,1,6,1736726400900000,True,True",
    "1,5,1,5,1736726400900,true\n2,7,2,14,1736726400100,false\n3,6,1,6,1736726400900,true",
    "1,5,1,8,9,1736726400900,TRUE,TRUE\n2,7,2,8,9,1736726400100,FALSE,TRUE\n3,6,1,8,9,1736726400900,TRUE,TRUE",
    "symbol,timestamp,local_timestamp,price,amount\nA,1736726400900000000,1,5,1\nA,1736726400.1,1,7,2\n"
      + "A,2025-01-13T01:00:00.9+01:00,1,6,1",
  ])
  func tradesBecomeCandlesOfASecond(text: String) throws {
    let recording = try readRecording(text.utf8)
    #expect(recording.isOfTrades && recording.span == Self.day..<Self.day + 1_000)
    #expect(candle(recording, Self.day) == [7, 7, 5, 6, 4])
  }

  @Test func aFileWithoutVolumesHasVolumesOfOne() throws {
    let recording = try readRecording("time,open,high,low,close\n1736726400,0.00000552,1,0.000001,0.5".utf8)
    #expect(candle(recording, Self.day) == [0.00000552, 1, 0.000001, 0.5, 1] && recording.tick == 1)
  }

  @Test(
    arguments: [
      ("2025-01-13", 0), ("20250113", 0), ("2025/01/13 14:30", 52_200), ("2025-01-13T14:30:05Z", 52_205),
      ("2025-01-13 14:30:05 UTC", 52_205), ("2025-01-13T09:00:00-0530", 52_200), ("2025-01-13 02-PM", 50_400),
      ("2025-01-13 12-AM", 0), ("13 Jan 2025", 0), ("13-Jan-25", 0), ("1736726401", 1), ("1736726401000000000", 1),
      ("20250113 143005", 52_205), ("20250113T1430Z", 52_200), ("Mon, 13 Jan 2025 14:30:00 GMT", 52_200),
      ("Mon Jan 13 2025 15:30:00 GMT+0100 (CET)", 52_200), ("2025-01-13 14:30:00 +0000 UTC", 52_200),
      ("13.01.2025 14.30", 52_200), ("1/13/2025 9:30 -05:00", 52_200), ("20250113 14300", nil),
      ("2025-02-30", nil), ("1969-12-31", nil), ("2025-01-13T24:00", nil), ("2025-01-13 14:00 CET", nil),
      ("1/2/2025", nil), ("25-01-13", nil), ("-5", nil), ("", nil), ("1e30", nil), ("2025-01-13T14:", nil),
    ] as [(String, Int64?)])
  func timesHaveManyForms(text: String, seconds: Int64?) {
    #expect(RecordedTime(text)?.nanoseconds == seconds.map { (Self.day + $0 * 1_000) * 1_000_000 })
  }

  @Test(arguments: [
    ("time,open,high,low,close\n60,1,1,1,1\n\n120,1,x,1,1", "4: column 'high': 'x' is not a price"),
    ("60,1,1,0,1", "1: no row has prices"),
    ("60,1,1,1,1\n120,-1,1,1,1", "2: column '2': '-1' is not a price"),
    ("60,1,1,1,0.000000004", "1: column '5': '0.000000004' is not a price"),
    ("60,1,1,1,1\n120,1,1", "2: column '4': is empty"),
    ("noon,1,1,1,1\n120,1,1,1,1", "1: column '1': 'noon' is not a time"),
    ("60,1,1,1,1,-1", "1: column '6': '-1' is not a volume"),
    ("[[60,1,1,1,1],\n\n[120,1,1,2,1]]", "2: column '3': '1' is a high below the low, 2"),
    ("[[60,1,1,1,1],[120,1,1,1,1]", "1: the JSON ends before"),
    ("[{\"time\":60}]", "1: the file has neither candles nor trades"),
    ("60,1,2\n120,1,1,1,1", "2: column '4': '1' comes after the last of 3 columns"),
    ("Row,Close,High,Low,Open\n7,1,1,1,1", "1: a column is missing (time)"),
    ("[[60,[1],1,1,1]]", "1: a row must be a flat list"), ("{\"error\":[]}", "1: the JSON has no list of candles"),
    ("[[60,1,1,1,1 2]]", "1: the JSON is not valid at byte 14 of this line, '2]]'"),
    ("[[60,1,1,1,1],\n[120,NaN,1,1,1]]", "2: the JSON is not valid at byte 6"),
    ("[[60,1,1,1,1],]", "1: the JSON is not valid"), ("[[60,1,1,1,1][120,1,1,1,1]]", "1: the JSON is not valid"),
    ("[[60,1,1,1,1],7]", "2: the rows must be all arrays or all objects"),
    ("date,high\n2025-01-13,1", "1: a column is missing"),
    ("date,price\n1/1/2025,1\n1/2/2025,1", "3: column 'date': '1/2/2025' may have the day or the month first"),
    ("date,price\n1/13/2025,1\n14/1/2025,1", "3: column 'date': '14/1/2025' has day and month in another order"),
    ("1.73578E+15,1,1,1,1\n1.73579E+15,1,1,1,1", "1: column '1': '1.73578E+15' has lost digits"),
    ("time,price\n", "1: no row has prices"), ("", "1: the file has no rows"),
  ])
  func aBadRowIsNamed(text: String, message: String) {
    let error = #expect(throws: FlowFileError.self) { try readRecording(text.utf8) }
    #expect(error?.description.hasPrefix(message) == true, "\(String(describing: error))")
  }

  @Test func jsonIsReadAcrossPiecesAndPages() throws {
    func page(_ rows: Range<Int>) -> String {
      "{\"data\": [" + rows.map { #"{"\u0074ime": \#(1_700_000_000 + $0), "price": 5}"# }.joined(separator: ",\n")
        + "]}"
    }
    let recording = try readRecording((page(0..<2_000) + "\n" + page(2_000..<4_000)).utf8, pieceBytes: 9_999)
    #expect(recording.candleCount == 4_000)
  }

  @Test(.needsOptimisedCode) func jsonBeyondItsLimitIsRefused() throws {
    var reader = RecordingReader()
    let blanks = ArraySlice(repeating: UInt8(ascii: " "), count: 1 << 20)
    try reader.append([UInt8(ascii: "[")])
    for _ in 1..<RecordingJSON.bytesMax >> 20 { try reader.append(blanks) }
    let error = #expect(throws: FlowFileError.self) { try reader.append(blanks) }
    #expect(error?.reason.hasPrefix("a recording in JSON may have 256 MiB") == true)
  }

  @Test func aRowWithoutEndIsRefusedEarly() throws {
    var reader = RecordingReader()
    try reader.append(Array("time,price,note\n60,1,\"".utf8)[...])
    let error = #expect(throws: FlowFileError.self) { try reader.append(ArraySlice(repeating: 65, count: 1 << 20)) }
    #expect(error?.description.hasPrefix("2: the row has more than 1 MiB") == true)
  }

  /// Pieces end within quotes, characters and line ends.
  @Test(arguments: (1...8 as ClosedRange<UInt64>).inDebugOnly(2))
  func piecesOfAnySizeGiveTheSameRowsAndLines(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let count = 6_000
    let text = "time,price,note\r\n" + (1...count).map { "\(1_700_000_000 + $0),\($0),\"é\r\n\"\r\n" }.joined()
    func bytes(_ text: String) -> [UInt8] {
      seed % 2 == 0 ? Array(text.utf8) : ("\u{feff}" + text).utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }
    }
    let size = 1 + Int(random.below(30_000))
    let recording = try readRecording(bytes(text), pieceBytes: size)
    #expect(recording.candleCount == count && recording.price(at: .max / 8) == Int64(count) * 100_000_000)
    let error = #expect(throws: FlowFileError.self) { try readRecording(bytes(text + "1,x"), pieceBytes: size) }
    #expect(error?.line == 2 * count + 2)
  }
}
