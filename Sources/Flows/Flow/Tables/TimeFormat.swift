/// The value of `--time-format`.
enum TimeFormat: Sendable {
  /// A count since 1970 or since midnight, whose unit has 10^`zeros` nanoseconds.
  case count(zeros: Int)
  /// As for `strptime`. A time of day in a usual form may follow a pattern without hours.
  case pattern([UInt8])

  static let forms = "s, ms, us, ns, or a pattern of %Y %y %m %b %d %a %H %I %p %M %S %f %z, such as %d/%m/%Y"
  static let clock = TimeFormat.pattern([])

  init?(_ text: String) {
    if let zeros = ["s": 9, "%s": 9, "ms": 6, "us": 3, "ns": 0][text] {
      self = .count(zeros: zeros)
      return
    }
    let pattern = text.replacing("%F", with: "%Y-%m-%d").replacing("%T", with: "%H:%M:%S")
    let letters = pattern.split(separator: "%", omittingEmptySubsequences: false).dropFirst().map { $0.first ?? "%" }
    guard !letters.isEmpty, letters.allSatisfy({ "YymbBdaAHIpMSfz".contains($0) }) else { return nil }
    self = .pattern(Array(pattern.utf8))
  }

  /// The options that read this time, for a refusal.
  static func advice(for time: String) -> String {
    let lengths = time.split { !$0.isNumber }.map(\.count)
    let (clock, year) = (["%H", "%M", "%S", "%f"], lengths.count > 2 && lengths[2] == 2 ? "%y" : "%Y")
    let orders: [[String]] = [
      ["%d", "%m", year], ["%m", "%d", year], [lengths.first == 2 ? year : "%Y", "%m", "%d"],
      ["%Y", "%m", "%d"] + clock, ["%Y%m%d"] + clock, clock,
    ]
    let patterns = orders.filter { ($0 == clock) == (time.first { !$0.isNumber } == ":") }.map { pattern($0, of: time) }
    var fitting: [String] = []
    for text in time.allSatisfy(\.isNumber) ? ["s", "ms", "us", "ns"] : patterns
    where !fitting.contains(where: { text.hasPrefix($0) }) {
      let format = RecordedTime.Format(stated: TimeFormat(text))
      let isRead = Array(time.utf8).withUnsafeBufferPointer { RecordedTime($0, format: format) != nil }
      if isRead, format.stated != nil { fitting.append(text) }
    }
    let options = fitting.map { FileReading.option("--time-format", $0) }
    return "give " + (options.isEmpty ? "its form with --time-format" : options.joined(separator: " or "))
  }

  /// The text with these fields in place of its numbers. A pattern of three fields ends with the third.
  private static func pattern(_ fields: [String], of time: String) -> String {
    var (rest, text, wasDigit) = (fields[...], "", false)
    for character in time where !rest.isEmpty || fields.count > 3 {
      if !character.isNumber { text.append(character) } else if !wasDigit { text += rest.popFirst() ?? "" }
      wasDigit = character.isNumber
    }
    return text
  }
}

extension RecordedTime {
  private struct Parts {
    var year: Int64 = 1_970
    var month: Int64 = 1
    var day: Int64 = 1
    var clock: TimeText.Clock = (0, 0, 0, 0)
    var zone: Int64 = 0
    var hasHour = false
    var isAfternoon: Bool?

    /// - Returns: nil if the text has no such field.
    mutating func take(_ letter: UInt8, from rest: inout TimeText) -> Void? {
      let digitsMax = letter == UInt8(ascii: "Y") ? 4 : 2
      let number = "YymdHIMS".utf8.contains(letter) ? rest.takeNumber(digitsMax: digitsMax) : nil
      switch Unicode.Scalar(letter) {
      case "Y": return number.map { year = $0.value }
      case "y": return number.map { year = RecordedTime.fullYear($0.value) }
      case "m": return number.map { month = $0.value }
      case "d": return number.map { day = $0.value }
      case "H", "I": return number.map { (clock.hour, hasHour) = ($0.value, true) }
      case "M": return number.map { clock.minute = $0.value }
      case "S": return number.map { clock.second = $0.value }
      case "f": return rest.takeFraction().map { clock.nanosecond = $0 }
      case "b", "B": return rest.takeMonth().map { month = $0 }
      case "p": return ["am", "pm"].firstIndex(of: rest.takeWord()).map { isAfternoon = $0 == 1 }
      case "z": return rest.skip("Z") ? () : rest.takeZone().map { zone = $0 }
      default: return rest.takeWord().isEmpty ? nil : ()
      }
    }
  }

  /// - Returns: whether the whole text has this format.
  mutating func read(_ text: UnsafeBufferPointer<UInt8>, as format: TimeFormat) -> Bool {
    switch format {
    case .count(let zeros):
      guard let number = try? FlowNumber(text, habit: .point), !number.isNegative else { return false }
      if number.exponent > 0 { shortDigits = number.digits }
      nanoseconds = Int64(clamping: number.rounded(decimals: zeros) ?? .max)
      return true
    case .pattern(let bytes):
      var (rest, pattern, parts) = (text[...], bytes[...], Parts())
      while let byte = pattern.popFirst() {
        let letter = byte == UInt8(ascii: "%") ? pattern.popFirst() : nil
        guard letter.map({ parts.take($0, from: &rest) != nil }) ?? (rest.popFirst() == byte) else { return false }
      }
      if parts.hasHour, rest.skip("."), parts.take(UInt8(ascii: "f"), from: &rest) == nil { return false }
      guard setDate(parts.year, parts.month, parts.day),
        let time = TimeText.nanoseconds(parts.clock, isAfternoon: parts.isAfternoon, zone: parts.zone)
      else { return false }
      nanoseconds += time
      rest.skip("Tt, D_-")
      return rest.isEmpty ? !text.isEmpty : !parts.hasHour && readClock(rest)
    }
  }
}
