import OrderBook

/// The exact value of a number in a file: `digits` times ten to the power of `exponent`.
struct FlowNumber: Equatable {
  enum Flaw: Error {
    case malformed
    /// It lies between two counts.
    case offGrid
    case outOfRange
    /// Its exponent stands for digits that are not written, and these may not have been zeros.
    case shortened
  }

  /// The decimal separator. A file uses only one.
  enum DecimalMark: UInt8 {
    case point = 46
    case comma = 44

    var other: DecimalMark { self == .point ? .comma : .point }
  }

  var isNegative = false
  var digits: UInt128 = 0
  var exponent = 0
  /// The decimal mark that the number itself shows, such as the point of `1.5`, `1,000.5` and `1,000,000`.
  var mark: DecimalMark?
  /// Whether its one mark may separate decimals or thousands: `1.234`, `1,234`.
  var isDoubtful = false
  /// Whether programs that round a number to a few digits write it like this. It is exact if it has all its digits.
  private var mayBeRounded = false

  init(isNegative: Bool = false, digits: UInt128, exponent: Int) {
    self.isNegative = isNegative
    self.digits = digits
    self.exponent = exponent
  }

  /// Reads digits with a sign, thousands separators, decimals and an exponent.
  /// - Parameter habit: what separates decimals in a doubtful number.
  init(_ text: UnsafeBufferPointer<UInt8>, habit: DecimalMark) throws(Flaw) {
    var scanner = Scanner(text)
    isNegative = scanner.takeSign()
    let groups = try scanner.takeGroups()
    digits = groups.digits
    let decimals = try readMarks(groups, habit, hasExponent: !scanner.isAtEnd)
    exponent = -decimals
    guard !scanner.isAtEnd else { return }
    let (shift, isCell) = try scanner.takeExponent()
    exponent += shift
    // MATLAB rounds to five digits, C to six, a double has up to 17; fewer are left only if the last ones are zeros. A
    // spreadsheet saves what it shows: two decimals in a scientific format, and 1E+11 for 100000000001 in any cell.
    mayBeRounded = digits >= 10_000 || isCell && (decimals == 2 || shift >= 11)
  }

  /// Tells decimals from thousands.
  /// - Returns: how many of the digits are decimals.
  private mutating func readMarks(
    _ groups: Groups, _ habit: DecimalMark, hasExponent: Bool
  ) throws(Flaw) -> Int {
    guard let last = groups.lastMark else { return 0 }
    let decimalMark = DecimalMark(rawValue: last)
    if groups.marks == 1 {
      let mayBeThousands =
        groups.lastCount == 3 && (1...3).contains(groups.firstCount) && !groups.startsWithZero && !hasExponent
      guard let decimalMark else {
        guard mayBeThousands else { throw .malformed }
        return 0
      }
      if !mayBeThousands {
        mark = decimalMark
        return groups.lastCount
      }
      isDoubtful = true
      return decimalMark == habit ? 3 : 0
    }
    guard groups.areThousands, !groups.startsWithZero else { throw .malformed }
    if last == groups.firstMark {
      guard groups.lastCount == 3 else { throw .malformed }
      mark = decimalMark?.other
      return 0
    }
    guard decimalMark != nil else { throw .malformed }
    mark = decimalMark
    return groups.lastCount
  }

  /// How many increments it is, or how many ones.
  /// - Returns: a magnitude of at most `FlowFile.integerMax`.
  func count(of increment: Increment?) throws(Flaw) -> Int64 {
    let count = try magnitude(of: increment)
    guard count <= UInt128(FlowFile.integerMax) else { throw .outOfRange }
    return isNegative ? -Int64(count) : Int64(count)
  }

  /// As `count`, without the sign and the limit.
  func magnitude(of increment: Increment?) throws(Flaw) -> UInt128 {
    if digits == 0 { return 0 }
    var value = digits
    var shift = exponent + Int(increment?.scale ?? 0)
    if shift > 0, mayBeRounded { throw .shortened }
    while shift < 0 {
      let (quotient, rest) = value.quotientAndRemainder(dividingBy: 10)
      guard rest == 0 else { throw .offGrid }
      value = quotient
      shift += 1
    }
    while shift > 0 {
      let (product, overflow) = value.multipliedReportingOverflow(by: 10)
      guard !overflow else { throw .outOfRange }
      value = product
      shift -= 1
    }
    let (count, rest) = value.quotientAndRemainder(dividingBy: UInt128(increment?.mantissa ?? 1))
    guard rest == 0 else { throw .offGrid }
    return count
  }

  /// Its magnitude times 10^`decimals`, rounded; nil if that is too large.
  func rounded(decimals: Int) -> UInt128? {
    var (value, shift) = (digits, exponent + decimals)
    while shift < 0, value > 0 { (value, shift) = (value / 10 + (shift == -1 && value % 10 >= 5 ? 1 : 0), shift + 1) }
    while shift > 0, value > 0 {
      guard value <= .max / 10 else { return nil }
      (value, shift) = (value * 10, shift - 1)
    }
    return value
  }
}

extension FlowNumber {
  /// The number as the size of a tick or lot; nil if it cannot be one.
  var increment: Increment? {
    guard !isNegative, digits != 0 else { return nil }
    var mantissa = digits
    var scale = -exponent
    while scale > 0, mantissa % 10 == 0 {
      mantissa /= 10
      scale -= 1
    }
    while scale < 0, mantissa <= UInt128(UInt64.max) {
      mantissa *= 10
      scale += 1
    }
    guard let small = UInt64(exactly: mantissa), let scale = UInt8(exactly: scale) else { return nil }
    return Increment(mantissa: small, scale: scale)
  }

  fileprivate struct Groups {
    var digits: UInt128 = 0
    var count = 0
    var marks = 0
    /// Digits before the first mark, and after the last one.
    var firstCount = 0
    var lastCount = 0
    var firstMark: UInt8?
    var lastMark: UInt8?
    var startsWithZero = false
    /// Whether each group between two marks has three digits, the first one to three, and all marks but the last are
    /// one.
    var areThousands = true
  }

  fileprivate struct Scanner {
    private let text: UnsafeBufferPointer<UInt8>
    private var index = 0

    /// Multi-byte group separators, each with the byte that stands for it.
    private static let wideMarks: [(bytes: [UInt8], mark: UInt8)] = [
      // No-break, narrow no-break and thin space, right single quotation mark.
      ([0xc2, 0xa0], 0x20), ([0xe2, 0x80, 0xaf], 0x20), ([0xe2, 0x80, 0x89], 0x20), ([0xe2, 0x80, 0x99], 0x27),
      // The no-break space of Windows-1252.
      ([0xa0], 0x20),
    ]
    private static let minusSign: [UInt8] = [0xe2, 0x88, 0x92]

    init(_ text: UnsafeBufferPointer<UInt8>) { self.text = text }

    var isAtEnd: Bool { index == text.count }

    private func isNext(_ bytes: [UInt8]) -> Bool {
      text.count - index >= bytes.count && text[index..<index + bytes.count].elementsEqual(bytes)
    }

    /// - Returns: whether the number is negative.
    mutating func takeSign() -> Bool {
      guard !isAtEnd else { return false }
      if text[index] == UInt8(ascii: "+") {
        index += 1
        return false
      }
      if text[index] == UInt8(ascii: "-") {
        index += 1
        return true
      }
      guard isNext(Self.minusSign) else { return false }
      index += Self.minusSign.count
      return true
    }

    private mutating func takeMark() -> UInt8? {
      if [UInt8(ascii: "."), UInt8(ascii: ","), UInt8(ascii: " "), UInt8(ascii: "'"), UInt8(ascii: "_")]
        .contains(text[index])
      {
        index += 1
        return text[index - 1]
      }
      guard let wide = Self.wideMarks.first(where: { isNext($0.bytes) }) else { return nil }
      index += wide.bytes.count
      return wide.mark
    }

    mutating func takeGroups() throws(Flaw) -> Groups {
      var groups = Groups()
      while !isAtEnd {
        let digit = text[index] &- UInt8(ascii: "0")
        if digit < 10 {
          if groups.count == 0 { groups.startsWithZero = digit == 0 }
          let (product, overflow) = groups.digits.multipliedReportingOverflow(by: 10)
          let (sum, carry) = product.addingReportingOverflow(UInt128(digit))
          guard !overflow, !carry else { throw .outOfRange }
          groups.digits = sum
          groups.count += 1
          groups.lastCount += 1
          index += 1
          continue
        }
        guard let mark = takeMark() else { break }
        if groups.marks == 0 {
          groups.firstCount = groups.lastCount
          groups.firstMark = mark
          groups.areThousands = (1...3).contains(groups.firstCount)
        } else {
          groups.areThousands = groups.areThousands && groups.lastCount == 3 && groups.lastMark == groups.firstMark
        }
        groups.marks += 1
        groups.lastMark = mark
        groups.lastCount = 0
      }
      guard groups.count > 0 else { throw .malformed }
      return groups
    }

    /// The exponent that the number ends with, and whether it is written as in a spreadsheet's cell: `E+05`, `E-05`.
    mutating func takeExponent() throws(Flaw) -> (shift: Int, isCell: Bool) {
      let letter = text[index]
      guard letter | 0x20 == UInt8(ascii: "e") else { throw .malformed }
      index += 1
      let start = index
      let isNegative = takeSign()
      let isCell = letter == UInt8(ascii: "E") && index > start && text.count - index >= 2
      guard (1...4).contains(text.count - index) else { throw .malformed }
      var shift = 0
      while !isAtEnd {
        let digit = text[index] &- UInt8(ascii: "0")
        guard digit < 10 else { throw .malformed }
        shift = shift * 10 + Int(digit)
        index += 1
      }
      return (isNegative ? -shift : shift, isCell)
    }
  }
}
