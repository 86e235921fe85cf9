import Primitives

/// Whether an order buys or sells (FIX tag 54).
public enum Side: UInt8, Hashable, Sendable, CaseIterable {
  case buy = 0
  case sell = 1
  @inlinable public var opposite: Side { self == .buy ? .sell : .buy }

  /// As commands and exports spell it.
  package var word: String { self == .buy ? "buy" : "sell" }
}

/// The type of an order, such as limit or market (FIX tag 40).
public enum OrderType: UInt8, Hashable, Sendable, CaseIterable {
  case limit = 0
  case market = 1
  case stop = 2
  case stopLimit = 3
}

/// How long an order remains active (FIX tag 59).
public enum TimeInForce: UInt8, Hashable, Sendable, CaseIterable {
  case goodTillCancel = 0
  case immediateOrCancel = 1
  case fillOrKill = 2
  case goodTillDate = 3

  /// Whether the remainder of a limit order stays in the book.
  @inlinable package var rests: Bool { self == .goodTillCancel || self == .goodTillDate }

  /// As commands and exports spell it.
  package var word: String {
    switch self {
    case .goodTillCancel: "gtc"
    case .immediateOrCancel: "ioc"
    case .fillOrKill: "fok"
    case .goodTillDate: "gtd"
    }
  }
}

/// The action to take when both sides of a trade belong to one account.
public enum SelfTradePrevention: UInt8, Hashable, Sendable, CaseIterable {
  case none = 0
  case cancelNewest = 1
  case cancelOldest = 2
  case cancelBoth = 3
  case decrement = 4

  /// As commands and exports spell it.
  package var word: String {
    switch self {
    case .none: "none"
    case .cancelNewest: "cancel-newest"
    case .cancelOldest: "cancel-oldest"
    case .cancelBoth: "cancel-both"
    case .decrement: "decrement"
    }
  }
}

/// The owner of an order. Only this account may cancel or amend it.
public struct AccountID: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let value: UInt64
  @inlinable public init(_ value: UInt64) { self.value = value }
  public var description: String { "\(value)" }
  @inlinable public static func < (left: AccountID, right: AccountID) -> Bool { left.value < right.value }
}

/// The id that a client gives to its order: none, an integer, or 1 to 36 bytes of UTF-8.
///
/// It is stored inline, so orders are copied through the log, the undo log and the book without heap allocation. An
/// integer and its decimal string are the same id, which is always stored as the integer.
public struct ClientOrderID: Hashable, Sendable, CustomStringConvertible {
  public enum Kind: UInt8, Sendable { case none = 0, integer = 1, text = 2 }

  @usableFromInline var word0: UInt64
  @usableFromInline var word1, word2, word3: UInt64
  @usableFromInline var tail: UInt32
  @usableFromInline var length: UInt8
  public let kind: Kind

  @inlinable public static var none: ClientOrderID { ClientOrderID(kind: .none) }

  @inlinable init(kind: Kind) {
    word0 = 0
    word1 = 0
    word2 = 0
    word3 = 0
    tail = 0
    length = 0
    self.kind = kind
  }

  @inlinable public init(_ integer: UInt64) {
    self.init(kind: .integer)
    word0 = integer
  }

  /// - Returns: nil if `utf8` is longer than 36 bytes. Empty means `none`; canonical decimal digits become an integer.
  public init?(utf8: [UInt8]) {
    guard let id = utf8.withUnsafeBytes({ ClientOrderID(bytes: $0) }) else { return nil }
    self = id
  }

  /// As `init(utf8:)`. It allocates nothing: every node reads every id of every log.
  package init?(bytes: UnsafeRawBufferPointer) {
    guard bytes.count <= Limits.clientOrderIDBytesMax else { return nil }
    if bytes.isEmpty {
      self = .none
    } else if let integer = Self.integer(spelled: bytes) {
      self.init(integer)
    } else {
      self.init(text: bytes)
    }
  }

  /// - Precondition: there are 1 to 36 bytes, and they spell no integer.
  @inline(__always) init(text bytes: UnsafeRawBufferPointer) {
    self.init(kind: .text)
    length = UInt8(truncatingIfNeeded: bytes.count)
    (word0, word1, word2, word3) = (Self.word(0, bytes), Self.word(1, bytes), Self.word(2, bytes), Self.word(3, bytes))
    tail = UInt32(truncatingIfNeeded: Self.word(4, bytes))
  }

  /// The most digits that a 64-bit integer has.
  private static var digitsMax: Int { 20 }

  /// Whether any bytes of this number are an id of the kind `text`.
  @inline(__always) static func isLong(_ count: Int) -> Bool {
    count > digitsMax && count <= Limits.clientOrderIDBytesMax
  }

  /// Eight of the bytes, with zeros after the last one.
  @inline(__always) private static func word(_ number: Int, _ bytes: UnsafeRawBufferPointer) -> UInt64 {
    let start = 8 * number
    if start + 8 <= bytes.count { return bytes.loadUnaligned(fromByteOffset: start, as: UInt64.self).littleEndian }
    if start >= bytes.count { return 0 }
    if bytes.count >= 8 {
      let last = bytes.loadUnaligned(fromByteOffset: bytes.count &- 8, as: UInt64.self).littleEndian
      return last &>> UInt64(truncatingIfNeeded: 8 &* (start &+ 8 &- bytes.count))
    }
    var word: UInt64 = 0
    for byte in bytes.reversed() { word = word &<< 8 | UInt64(byte) }
    return word
  }

  /// Nil unless the bytes are the shortest decimal form of a 64-bit integer.
  private static func integer(spelled bytes: UnsafeRawBufferPointer) -> UInt64? {
    guard bytes.count <= digitsMax, bytes.count == 1 || bytes[0] != UInt8(ascii: "0") else { return nil }
    var value: UInt64 = 0
    for byte in bytes {
      let digit = UInt64(byte &- UInt8(ascii: "0"))
      guard digit < 10, value <= (UInt64.max - digit) / 10 else { return nil }
      value = value &* 10 &+ digit
    }
    return value
  }

  public init?(_ text: String) {
    var text = text
    guard let id = text.withUTF8({ ClientOrderID(bytes: UnsafeRawBufferPointer($0)) }) else { return nil }
    self = id
  }

  @inlinable public var isNone: Bool { kind == .none }
  @inlinable public var integer: UInt64? { kind == .integer ? word0 : nil }

  /// The id as its client wrote it.
  public var utf8: [UInt8] { withText { Array($0) } }

  /// As `utf8`, for use within `body`. It allocates nothing.
  @inlinable package func withText<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    var words = (word0.littleEndian, word1.littleEndian, word2.littleEndian, word3.littleEndian, tail.littleEndian)
    return withUnsafeMutableBytes(of: &words) { bytes in
      guard kind == .integer else { return body(UnsafeRawBufferPointer(rebasing: bytes.prefix(Int(length)))) }
      var (rest, start) = (word0, bytes.count)
      repeat {
        start -= 1
        bytes[start] = UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: rest % 10)
        rest /= 10
      } while rest > 0
      return body(UnsafeRawBufferPointer(rebasing: bytes[start...]))
    }
  }

  public func hash(into hasher: inout Hasher) {
    guard kind == .text else { return hasher.combine(word0) }
    withUnsafeBytes(of: (word0, word1, word2, word3, tail, length)) { hasher.combine(bytes: $0) }
  }

  public var description: String { withText { String(decoding: $0, as: UTF8.self) } }
}

/// An instrument's name: 1 to 16 characters from `A-Z 0-9 - . _ /`, stored inline.
public struct Symbol: Hashable, Sendable, CustomStringConvertible {
  let low, high: UInt64

  /// - Returns: nil if `text` is empty, too long, or holds another character.
  public init?(_ text: some StringProtocol) {
    var text = String(text)
    guard let symbol = text.withUTF8({ Symbol(bytes: UnsafeRawBufferPointer($0)) }) else { return nil }
    self = symbol
  }

  init?(bytes: UnsafeRawBufferPointer) {
    guard (1...Limits.symbolBytesMax).contains(bytes.count),
      bytes.allSatisfy({ (65...90).contains($0) || (45...57).contains($0) || $0 == 95 })
    else { return nil }
    let packed: UInt128 = bytes.reversed().reduce(0) { $0 << 8 | UInt128($1) }
    (low, high) = (UInt64(truncatingIfNeeded: packed), UInt64(packed >> 64))
  }

  public var utf8: [UInt8] { withText { Array($0) } }

  /// As `utf8`, for use within `body`. It allocates nothing.
  package func withText<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    let count = high == 0 ? 8 - low.leadingZeroBitCount / 8 : 16 - high.leadingZeroBitCount / 8
    return withUnsafeBytes(of: (low.littleEndian, high.littleEndian)) {
      body(UnsafeRawBufferPointer(rebasing: $0.prefix(count)))
    }
  }

  public var description: String { withText { String(decoding: $0, as: UTF8.self) } }
}

/// The size of one tick or one lot: `mantissa × 10^-scale`, exactly.
public struct Increment: Hashable, Sendable {
  public static let scaleMax: UInt8 = 18
  public let mantissa: UInt64
  public let scale: UInt8

  /// - Returns: nil if `mantissa` is 0 or above 10^18, or `scale` is above 18.
  public init?(mantissa: UInt64, scale: UInt8) {
    guard mantissa > 0, mantissa <= 1_000_000_000_000_000_000, scale <= Self.scaleMax else { return nil }
    self.mantissa = mantissa
    self.scale = scale
  }

  public static let one = Increment(mantissa: 1, scale: 0)!
}

/// How a cancel or amend identifies its target order. The order must belong to the command's account.
public enum OrderReference: Hashable, Sendable {
  case dot(Dot)
  case client(ClientOrderID)
}
