import Primitives

/// One item of the engine's state, as `diff` shows it.
package struct StateItem: Hashable, Sendable, ByteCodable {
  package struct Field: Hashable, Sendable {
    package var name: String
    package var value: String
  }

  private static var textBytesMax: Int { 256 }

  package var name: String
  /// The fields that are not zero.
  package var fields: [Field] = []

  init(name: String) { self.name = name }

  package init(unreadable bytes: [UInt8]) {
    name = "an item with an impossible value"
    fields = [Field(name: "invalid_bytes", value: Array(bytes.prefix(Self.textBytesMax / 2)).hex)]
  }

  package func write(to writer: inout ByteWriter) {
    writer.writeFields(name, fields.count)
    for field in fields { writer.writeFields(field.name, field.value) }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    name = try reader.readText("item", max: Self.textBytesMax)
    for _ in 0..<(try reader.readCount("fields", max: 64)) {
      let name = try reader.readText("field", max: Self.textBytesMax)
      fields.append(Field(name: name, value: try reader.readText("value", max: Self.textBytesMax)))
    }
  }
}

/// A compact list of state items, with a few bytes per field. Only items that differ are formatted as text.
struct ItemList: Sendable {
  private enum Format: UInt8 { case number, negative, wide, dot, name, rate, flag }

  private var heads: [(key: UInt64, start: UInt32, kind: ItemKind)] = []
  private var out = ByteWriter()

  var count: Int { heads.count }

  mutating func begin(_ kind: ItemKind, key: UInt64) { heads.append((key, UInt32(clamping: out.count), kind)) }

  // MARK: Fields

  @inline(__always) mutating func add(_ field: ItemField, _ number: some FixedWidthInteger) {
    guard number != 0 else { return }
    let (low, high) = (UInt64(truncatingIfNeeded: number.magnitude), UInt64(truncatingIfNeeded: number.magnitude >> 64))
    put(field, high != 0 ? .wide : number < 0 ? .negative : .number, low)
    if high != 0 { out.writeVarint(high) }
  }

  mutating func add(_ field: ItemField, _ isSet: Bool) { if isSet { put(field, .flag, 1) } }
  mutating func add(_ field: ItemField, _ rate: FeeRate?) { if let rate { put(field, .rate, UInt64(rate.word)) } }

  mutating func add(_ field: ItemField, _ dot: Dot) {
    guard dot.sequence != 0 || dot.origin.value != 0 else { return }
    put(field, .dot, dot.sequence)
    out.writeVarint(UInt64(dot.origin.value))
  }

  /// Takes all words of the name, because matching compares them all.
  mutating func add(_ field: ItemField, _ name: ClientOrderID) {
    guard !name.isSame(as: .none) else { return }
    put(field, .name, UInt64(name.kind.rawValue) | UInt64(name.length) << 2 | UInt64(name.tail) << 10)
    out.write(atMost: 40) { out in
      out.writeVarint(name.word0)
      out.writeVarint(name.word1)
      out.writeVarint(name.word2)
      out.writeVarint(name.word3)
    }
  }

  @inline(never) private mutating func put(_ field: ItemField, _ format: Format, _ word: UInt64) {
    out.write(atMost: 12) { out in
      out.write(field.rawValue)
      out.write(format.rawValue)
      out.writeVarint(word)
    }
  }

  // MARK: Reading

  var marks: [LedgerImage.Mark] {
    heads.indices.map { LedgerImage.mark(key: heads[$0].kind.mark(of: heads[$0].key), bytes: bytes(at: $0)) }
  }

  func item(at index: Int) -> StateItem {
    var item = StateItem(name: heads[index].kind.name(of: heads[index].key))
    Array(bytes(at: index)).withUnsafeBytes { bytes in
      var reader = ByteReader(bytes)
      while let field: ItemField = try? reader.readCase("field"), let value = try? Self.readValue(&reader) {
        item.fields.append(StateItem.Field(name: field.name, value: value))
      }
    }
    return item
  }

  private func bytes(at index: Int) -> ArraySlice<UInt8> {
    out.bytes[Int(heads[index].start)..<(index + 1 < heads.count ? Int(heads[index + 1].start) : out.count)]
  }

  private static func readValue(_ reader: inout ByteReader) throws(CodecError) -> String {
    let format: Format = try reader.readCase("format")
    func next() throws(CodecError) -> UInt64 { try reader.readVarint("word") }
    let word = try next()
    switch format {
    case .number: return "\(word)"
    case .negative: return "-\(word)"
    case .wide: return "\(UInt128(try next()) << 64 | UInt128(word))"
    case .dot: return "\(try next())-\(word)"
    case .flag: return "yes"
    case .rate:
      let rate = FeeRate(unchecked: UInt32(word))
      return rate.isExact ? "\(rate) exactly" : "\(rate)"
    case .name:
      var name = ClientOrderID(kind: ClientOrderID.Kind(rawValue: UInt8(word & 3)) ?? .none)
      (name.length, name.tail) = (UInt8(truncatingIfNeeded: word >> 2), UInt32(word >> 10))
      (name.word0, name.word1, name.word2, name.word3) = try (next(), next(), next(), next())
      return name.shownText
    }
  }
}

extension ClientOrderID {
  /// The name as text; its words if no entry can have given it.
  var shownText: String {
    if isSame(as: ClientOrderID(naming: namedDot)) { return "former dot \(namedDot)" }
    if isSame(as: ClientOrderID(cancelAllIn: namedDot)) { return "cancel-all in \(namedDot)" }
    if isSame(as: ClientOrderID(request: word0)) { return "request \(word0)" }
    if length <= 36, ClientOrderID(description)?.isSame(as: self) == true { return description }
    let words = [UInt64(kind.rawValue), UInt64(length), word0, word1, word2, word3, UInt64(tail)]
    return "unreadable (" + words.map { String($0, radix: 16) }.joined(separator: " ") + ")"
  }
}
