/// Two parities of a run of words. Together they say which word is damaged, and how.
///
/// It guards long-lived values outside the book. They have no hash and no scrubber, so they repair themselves.
/// - Source: `docs/internals/protocol.md#corruption`.
@usableFromInline package struct ErrorCode: Equatable, Sendable {
  private var plain: UInt64 = 0
  /// Each word counts rotated by its distance from the last word.
  private var rotated: UInt64 = 0

  /// The code covers the value's padding, so the value MUST stay in its place, or be moved as plain bytes.
  /// - Precondition: the value is aligned as a word is, and has at most 64 words.
  @inlinable package init<Value>(of value: UnsafeMutablePointer<Value>) { self.init(of: Self.words(of: value)) }

  /// Undoes a flipped bit, and nearly any other damage to one word. Damage that it cannot locate ends the process.
  @inlinable package func repair<Value>(_ value: UnsafeMutablePointer<Value>) { repair(words: Self.words(of: value)) }

  @inlinable static func words<Value>(of value: UnsafeMutablePointer<Value>) -> UnsafeMutableBufferPointer<UInt64> {
    let count = (MemoryLayout<Value>.size + 7) / 8
    precondition(count <= UInt64.bitWidth && MemoryLayout<Value>.alignment >= 8, "no code fits this type")
    return UnsafeMutableBufferPointer(
      start: UnsafeMutableRawPointer(value).assumingMemoryBound(to: UInt64.self), count: count)
  }

  @usableFromInline @inline(never) init(of words: UnsafeMutableBufferPointer<UInt64>) {
    for word in words { (plain, rotated) = (plain ^ word, Self.rotate(rotated, by: 1) ^ word) }
  }

  /// Copies a value's bytes. Its padding has no defined content until a function that the caller cannot see writes it.
  @usableFromInline @inline(never) init(
    copying bytes: UnsafeRawBufferPointer, to words: UnsafeMutableBufferPointer<UInt64>
  ) {
    UnsafeMutableRawBufferPointer(words).copyMemory(from: bytes)
    self.init(of: words)
  }

  @usableFromInline @inline(never) func repair(words: UnsafeMutableBufferPointer<UInt64>) {
    let found = ErrorCode(of: words)
    if found == self { return }
    let (error, moved) = (found.plain ^ plain, found.rotated ^ rotated)
    let places = words.indices.filter { Self.rotate(error, by: words.count - 1 - $0) == moved }
    if places.count == 1 {
      words[places[0]] ^= error
      return
    }
    let isCodeFlipped = error.nonzeroBitCount + moved.nonzeroBitCount == 1
    precondition(isCodeFlipped, "memory has failed beyond repair")
  }

  private static func rotate(_ word: UInt64, by bits: Int) -> UInt64 { word &<< bits | word &>> (64 - bits) }
}

/// A plain value of at most `count` words, which reads as it was written even after a bit has flipped.
@usableFromInline package struct SelfRepairing<let count: Int, Value>: Sendable {
  @usableFromInline var words: InlineArray<count, UInt64>
  @usableFromInline var code: ErrorCode

  @inlinable package init(_ value: Value) {
    precondition(_isPOD(Value.self) && MemoryLayout<Value>.size <= 8 * count, "the value does not fit")
    var words = InlineArray<count, UInt64>(repeating: 0)
    code = withUnsafeBytes(of: value) { bytes in
      withUnsafeMutablePointer(to: &words) { ErrorCode(copying: bytes, to: ErrorCode.words(of: $0)) }
    }
    self.words = words
  }

  @inlinable package var value: Value {
    get {
      var words = words
      return withUnsafeMutablePointer(to: &words) {
        code.repair($0)
        return UnsafeRawPointer($0).loadUnaligned(as: Value.self)
      }
    }
    set { self = Self(newValue) }
  }
}

extension SelfRepairing: Equatable where Value: Equatable {
  @inlinable package static func == (one: Self, other: Self) -> Bool { one.value == other.value }
}

extension SelfRepairing: Hashable where Value: Hashable {
  @inlinable package func hash(into hasher: inout Hasher) { hasher.combine(value) }
}
