import FIX

/// Fuzz checks for the FIX decoder, and for a session that receives its output.
enum FIXChecks {
  private static let header = "49=B|56=RIALTO|52=19700101-00:00:00|"
  private static let order = "11=a|55=A|54=1|60=19700101-00:00:00.000|40=2|38=1|44=0.5|"

  static let seeds: [[UInt8]] = [
    "D|34=2|\(order)453=1|448=p|354=1|355=||\n2|34=3|7=1|16=0|\n5|34=4|",
    "G|34=4|41=b|\(order)\n4|34=2|43=Y|123=Y|36=4|\n0|34=2|43=Y|122=19700101-00:00:00|\n\n\n\n",
    "V|34=2|262=a|263=1|264=0|267=1|269=0|146=2|55=A|55=B|\nAD|34=3|568=a|569=0|580=1|75=19700101|",
    "1|34=2|115=a|112=x|\nA|34=1|98=0|108=1|141=Y|\n!8=FIX.4.4|9=5|35=0|10=163|",
  ].map(bytes)

  private static func bytes(_ text: String) -> [UInt8] { text.utf8.map { $0 == UInt8(ascii: "|") ? 1 : $0 } }

  /// A line gets a header and a frame, since a fuzzer would never find a checksum. After `!` it stays as it is.
  private static func stream(_ line: ArraySlice<UInt8>) -> [UInt8] {
    guard line.first != UInt8(ascii: "!"), let end = line.firstIndex(of: 1) else { return Array(line.dropFirst()) }
    let body = bytes("35=") + Array(line[...end]) + bytes(header) + Array(line[(end + 1)...])
    let start = bytes("8=FIX.4.4|9=\(body.count)|") + body
    return start + bytes("10=\(start.reduce(0, &+))|")
  }

  private static func decode(_ bytes: [UInt8], by count: Int) -> [FIXDecoder.Item] {
    var (decoder, items) = (FIXDecoder(), [FIXDecoder.Item]())
    for start in stride(from: 0, to: bytes.count, by: count) {
      decoder.append(bytes[start...].prefix(count))
      while let item = decoder.next() { items.append(item) }
    }
    return items
  }

  /// One line arrives each second, after a Logon.
  @Sendable static func session(_ input: [UInt8]) throws(Finding) -> Bool {
    let lines = [bytes("A|34=1|98=0|108=2|")[...]] + input.split(separator: 10, omittingEmptySubsequences: false)
    let pieces = lines.map(stream)
    let readings = [3, 1 << 20].map { decode(Array(pieces.joined()), by: $0).filter { $0 != .garbled } }
    try expect(readings[0] == readings[1], "the cuts of a stream change its messages")
    var session = FIXSession(.init(FIXTime(milliseconds: 0), uptimeMilliseconds: 0))
    var (served, sent, hasServed) = (0, 0, false)
    for (second, piece) in pieces.enumerated() {
      let now = FIXSession.Moment(FIXTime(milliseconds: 0), uptimeMilliseconds: Int64(second) * 1_000)
      try expect(session.tick(now) ?? .max > Int64(second) * 1_000, "the timer would spin")
      session.receive(piece)
      while let step = session.step(now) {
        switch step {
        case .handled: break
        case .logon(let logon): session.accept(logon, now)
        case .logout: session.logOut(nil, now)
        case .request(let request):
          let number = request.integer(.msgSeqNum) ?? 0
          try expect(number > served, "request \(number) is served after \(served)")
          (served, hasServed) = (number, true)
          session.send(FIXBody(.executionReport) { $0.echo(.clOrdID, .symbol, of: request) }, now)
        }
        for item in decode(session.takeOutput(), by: 1 << 20) {
          guard case .message(let answer) = item else { throw Finding("an answer is \(item)") }
          try expect(answer.fields.allSatisfy { !answer[$0].isEmpty }, "an answer has an empty value")
          if answer.type == .logon { (served, sent) = (0, 0) }
          if answer.isSet(.possDupFlag) { continue }
          sent += 1
          try expect(answer.integer(.msgSeqNum) == sent, "answer \(sent) has another number")
        }
      }
    }
    return hasServed
  }
}
