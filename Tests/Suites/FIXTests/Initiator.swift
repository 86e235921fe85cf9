import FIX

/// The client's side of a session, written as text with `|` after each field. It shares no code with the codec.
struct Initiator {
  /// 2026-12-29, 12:00 UTC.
  static let noon: UInt64 = 1_798_545_600_000
  static let header = "49=BOT|56=RIALTO|52=20261229-12:00:00"
  static let terms = "55=BTC-USD|54=1|60=20261229-12:00:00|40=1|38=1"
  static let duplicate = "43=Y|122=20261229-11:59:59"

  var session = FIXSession(FIXSession.Moment(FIXTime(milliseconds: noon), uptimeMilliseconds: 0))
  private var uptime: Int64 = 0
  /// The text of the last message that had one.
  private(set) var text = ""

  var now: FIXSession.Moment { .init(FIXTime(milliseconds: Self.noon + UInt64(uptime)), uptimeMilliseconds: uptime) }
  var hasEnded: Bool { session.phase == .ended }

  static func loggedOn() -> Initiator {
    var client = Initiator()
    _ = client.send("A", 1, "98=0|108=30")
    return client
  }

  static func frame(_ body: [UInt8], version: String = "FIX.4.4", length: Int? = nil, checksumError: Int = 0) -> [UInt8]
  {
    let start = bytes("8=\(version)|9=\(length ?? body.count)|") + body
    return start + bytes("10=\(String(1_000 + start.reduce(checksumError) { $0 + Int($1) } % 256).dropFirst())|")
  }

  static func bytes(_ text: String) -> [UInt8] { text.utf8.map { $0 == UInt8(ascii: "|") ? 1 : $0 } }

  static func body(_ type: String, _ number: Int, _ fields: String = "", header: String = header) -> [UInt8] {
    bytes("35=\(type)|34=\(number)|\(header)|" + (fields.isEmpty ? "" : fields + "|"))
  }

  mutating func send(_ type: String, _ number: Int, _ fields: String = "", header: String = header) -> [String] {
    send(Self.frame(Self.body(type, number, fields, header: header)))
  }

  mutating func order(_ number: Int, isDuplicate: Bool = false) -> [String] {
    send("D", number, (isDuplicate ? Self.duplicate + "|" : "") + "11=o\(number)|\(Self.terms)")
  }

  /// The application accepts every Logon, and answers each request with a report of its ClOrdID.
  mutating func send(_ bytes: [UInt8]) -> [String] {
    session.receive(bytes)
    while let step = session.step(now) {
      switch step {
      case .handled: break
      case .logon(let logon): session.accept(logon, now)
      case .request(let request): session.send(FIXBody(.executionReport) { $0.echo(.clOrdID, of: request) }, now)
      case .logout: session.logOut(nil, now)
      }
    }
    return read()
  }

  /// Ticks only when the session has asked for it.
  mutating func wait(milliseconds: Int64) -> [String] {
    let end = uptime + milliseconds
    while let due = session.tick(now), due <= end {
      precondition(due > uptime, "the timer would spin")
      uptime = due
    }
    uptime = end
    return read()
  }

  /// The messages without their frames, CompIDs, SendingTime and Text.
  mutating func read() -> [String] {
    var (messages, fields): ([String], [String]) = ([], [])
    for field in session.takeOutput().split(separator: 1).map({ String(decoding: $0, as: UTF8.self) }) {
      fields.append(field)
      if field.hasPrefix("58=") { text = String(field.dropFirst(3)) }
      guard field.hasPrefix("10=") else { continue }
      let body = fields.dropFirst(2).dropLast()
      let isWhole = Self.frame(Self.bytes(body.map { $0 + "|" }.joined())) == fields.flatMap { Self.bytes($0 + "|") }
      let shown = body.filter { field in !["49=RIALTO", "56=BOT", "52=", "58="].contains(where: field.hasPrefix) }
      messages.append(isWhole ? shown.joined(separator: "|") : "garbled")
      fields = []
    }
    return messages + fields
  }
}
