import Primitives

/// A value with a checksum, which lets the self-check verify state that has no cached hash.
///
/// An update adjusts the checksum by the difference instead of recomputing it, so earlier corruption stays detectable.
@propertyWrapper struct Checked<Value: Checksummed> {
  /// Only injected faults change it directly.
  var raw: Value
  private var checksum: Int

  init(wrappedValue: Value) { (raw, checksum) = (wrappedValue, wrappedValue.checksum) }

  var wrappedValue: Value {
    @inline(__always) get { raw }
    @inline(__always) set {
      checksum &+= newValue.checksum &- raw.checksum
      raw = newValue
    }
  }

  var projectedValue: Self {
    get { self }
    set { self = newValue }
  }

  var isSound: Bool { checksum == raw.checksum }
}

extension Checked: Sendable where Value: Sendable {}

protocol Checksummed: Hashable {
  /// It may differ from process to process, and never leaves one.
  var checksum: Int { get }
}

extension Checksummed {
  var checksum: Int { hashValue }
}

extension Int: Checksummed {
  @inline(__always) var checksum: Int { ~self }
}

extension UInt64: Checksummed {}
extension UInt128: Checksummed {}
extension Hash256: Checksummed {}
extension Optional: Checksummed where Wrapped: Hashable {}
extension ContiguousArray: Checksummed where Element: Hashable {}

// Checksums for records that have only a few bits to spare. Any single flipped bit changes them.

@inline(__always) func parityShort(_ word: UInt64) -> UInt16 {
  let half = word ^ word &>> 32
  return UInt16(truncatingIfNeeded: half ^ half &>> 16)
}

@inline(__always) func parityByte(_ word: UInt64) -> UInt8 {
  let short = parityShort(word)
  return UInt8(truncatingIfNeeded: short ^ short &>> 8)
}

@inline(__always) func parityNibble(_ word: UInt64) -> UInt32 {
  let byte = UInt32(parityByte(word))
  return (byte ^ byte &>> 4) & 15
}
