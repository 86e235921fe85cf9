import Foundation
import Primitives
import TestSupport
import Testing

@testable import Flow

/// Random candles, written in a random layout, come back equal or are refused with the cause.
@Suite(.takesTurns) struct RecordingPropertyTests {
  @Test(arguments: (1...20 as ClosedRange<UInt64>).inDebugOnly(2))
  func candlesComeBackEqualOrAreRefusedWithTheCause(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let (count, refusalsMax) = (50, 16)
    var refusals = 0
    for number in 0..<count {
      let file = RandomCandleFile(using: &random)
      let context = Comment(rawValue: "seed \(seed), file \(number):\n\(file.text.prefix(400))")
      do throws(FlowFileError) {
        let recording = try readRecording(file.text.utf8, pieceBytes: random.pick(100...5_000))
        let candles = file.candles.map { candle in
          let piece = recording.piece(candle.time * 1_000..<(candle.time + file.length) * 1_000, lot: 1)
          return piece.map { [$0.open, $0.high, $0.low, $0.close, Int64($0.volume)].map { $0 / 1_000_000 } }
        }
        let isEqual = candles == file.candles.map(\.cents) && recording.candleCount == candles.count
        #expect(isEqual && recording.candleMilliseconds == file.length * 1_000, context)
      } catch {
        refusals += 1
        #expect(file.causes.contains { error.reason.contains($0) }, "\(error); \(context)")
      }
    }
    #expect(refusals <= refusalsMax)
  }
}

private struct RandomCandleFile {
  /// The time in seconds; open, high, low, close and volume in hundredths.
  typealias Candle = (time: Int64, cents: [Int64])

  /// Time, open, high, low, close and volume.
  private static let headers = [
    "time,open,high,low,close,volume", "Date,Open,High,Low,Price,Vol.", "Date,Open,High,Low,Close/Last,Volume",
    "open_time,open_price,high_price,low_price,close_price,base_volume", "<DATE>,<OPEN>,<HIGH>,<LOW>,<CLOSE>,<TICKVOL>",
    "t,o,h,l,c,v", "startTime,openPrice,highPrice,lowPrice,closePrice,size", "MTS,OPEN,HIGH,LOW,CLOSE,VOLUME",
    "Gmt time,ABC.Open,ABC.High,ABC.Low,ABC.Close,ABC.Volume",
  ]
  /// Without a header: the usual order, Coinbase's, and Bitfinex's.
  private static let knownOrders = [[0, 1, 2, 3, 4, 5], [0, 3, 2, 1, 4, 5], [0, 1, 4, 2, 3, 5]]
  /// For `strftime`. A bar separates two columns.
  private static let timeForms = [
    "%s", "%s000", "%s000000", "%s.0", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M:%S.000Z", "%Y.%m.%d %H:%M", "%Y%m%d %H%M%S",
    "%Y%m%d%H%M%S", "%Y%m%d%H%M", "%d.%m.%Y %H:%M:%S.000 GMT+0000", "%m/%d/%Y %I:%M %p", "%d/%m/%Y %H:%M",
    "%a, %d %b %Y %H:%M:%S GMT", "%b %d, %Y %H:%M", "%Y-%m-%d|%H:%M:%S", "%Y.%m.%d|%H:%M", "%Y%m%d|%H%M%S",
    "%m/%d/%Y|%I:%M:%S %p",
  ]

  let length: Int64
  private(set) var candles: [Candle] = []
  private(set) var text = ""
  /// Why the file may be refused.
  private(set) var causes: [String] = []

  init(using random: inout SeededGenerator) {
    length = [60, 300, 900, 3_600, 14_400, 86_400, 604_800].randomElement(using: &random)!
    var (time, price) = (Int64(random.pick(12_000...20_000)) * 86_400, Int64(random.pick(20_000...9_000_000)))
    for _ in 0..<random.pick(30...80) {
      let open = price + Int64(random.pick(-2...2))
      price = open + Int64(random.pick(-200...200))
      let (high, low) = (max(open, price) + Int64(random.below(80)), min(open, price) - Int64(random.below(80)))
      candles.append((time, [open, high, low, price, Int64(random.below(100_000_000))]))
      time += length * Int64(random.chance(1, of: 8) ? random.pick(2...5) : 1)
    }
    write(using: &random)
  }

  private mutating func write(using random: inout SeededGenerator) {
    let hasHeader = random.chance(2, of: 3)
    let form = Self.timeForms.randomElement(using: &random)!
    let order =
      hasHeader || random.chance(1, of: 4)
      ? (0..<6).shuffled(using: &random) : Self.knownOrders.randomElement(using: &random)!
    if form.contains("/") { causes.append("may have the day or the month first") }
    let isKnown = form.contains("|") ? order == Self.knownOrders[0] : Self.knownOrders.contains(order)
    if !hasHeader, !isKnown { causes.append("add a header") }
    var names = Self.headers.randomElement(using: &random)!.split(separator: ",").map { [String($0)] }
    if form.contains("|") { names[0] = ["Date", "Time"] }
    let sign = random.chance(1, of: 6) ? "$" : ""
    var rows = candles.map { candle in
      let numbers = candle.cents.map { "\($0 / 100).\($0 / 10 % 10)\($0 % 10)" }
      let cells = [Self.spell(candle.time, form)] + numbers.prefix(4).map { [sign + $0] } + [[numbers[4]]]
      return order.flatMap { cells[$0] }
    }
    if random.chance(1, of: 3) { rows.reverse() } else if random.chance(1, of: 4) { rows.shuffle(using: &random) }
    let header = hasHeader ? order.flatMap { names[$0] } : nil
    text = random.chance(1, of: 2) ? Self.csv(header, rows, using: &random) : Self.json(header, rows, using: &random)
  }

  private static func spell(_ seconds: Int64, _ form: String) -> [String] {
    var (time, parts, buffer) = (Int(seconds), tm(), [UInt8](repeating: 0, count: 80))
    gmtime_r(&time, &parts)
    // `%s` would depend on the machine's time zone.
    let count = strftime(&buffer, buffer.count, form.replacing("%s", with: "\(seconds)"), &parts)
    return String(decoding: buffer[..<count], as: UTF8.self).split(separator: "|").map(String.init)
  }

  private static func csv(_ header: [String]?, _ rows: [[String]], using random: inout SeededGenerator) -> String {
    let separator = [",", ",", ";", "\t"].randomElement(using: &random)!
    let quotesAll = random.chance(1, of: 4)
    let lines = ((header.map { [$0] } ?? []) + rows).map { row in
      row.map { quotesAll || $0.contains(separator) ? "\"\($0)\"" : $0 }.joined(separator: separator)
    }
    return lines.joined(separator: random.chance(1, of: 2) ? "\n" : "\r\n")
  }

  private static func json(_ header: [String]?, _ rows: [[String]], using random: inout SeededGenerator) -> String {
    let comma = random.chance(1, of: 2) ? "," : " ,\n  "
    func value(_ text: String) -> String { Double(text) != nil && text.first != "0" ? text : "\"\(text)\"" }
    func list(_ items: [String]) -> String { "[" + items.joined(separator: comma) + "]" }
    func object(_ keys: [String], _ items: [String]) -> String {
      "{" + zip(keys, items).map { "\"\($0)\": \($1)" }.joined(separator: comma) + "}"
    }
    let rows = rows.map { $0.map(value) }
    let items = rows.map { row in header.map { object($0, row) } ?? list(row) }
    let labels = rows.indices.map { "\($0)" }
    let columns = rows[0].indices.map { index in rows.map { $0[index] } }
    switch (random.below(7), header) {
    case (0, _): return items.joined(separator: "\n")
    case (1, _): return object(["error", "result", "time"], ["[]", object(["list"], [list(items)]), "1"])
    case (2, let header?): return object(header, columns.map(list))
    case (3, let header?): return object(header, columns.map { object(labels, $0) })
    case (4, _?): return object(labels, items)
    case (5, let header?):
      return object(["columns", "index", "data"], [list(header.map(value)), list(labels), list(rows.map(list))])
    default: return list(items)
    }
  }
}
