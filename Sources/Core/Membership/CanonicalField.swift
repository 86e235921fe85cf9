import EventLog
import Primitives

/// A value that has one form in bytes.
package protocol CanonicalField {
  func write(to writer: inout ByteWriter)
  init(from reader: inout ByteReader) throws(CodecError)
}

extension OriginIndex: CanonicalField {}

extension ByteWriter {
  /// A count (varint), then each value.
  package mutating func write(_ values: [some CanonicalField]) {
    writeVarint(UInt64(values.count))
    for value in values { value.write(to: &self) }
  }

  /// 0, or 1 and the value.
  mutating func write(_ value: (some CanonicalField)?) {
    write(value == nil ? UInt8(0) : 1)
    value?.write(to: &self)
  }

  /// The start of a log has no hash.
  mutating func write(_ head: Head) {
    writeVarint(head.sequence)
    if head.sequence > 0 { write(head.hash) }
  }
}

extension ByteReader {
  /// - Parameter isOrdered: whether one value may follow another.
  package mutating func readList<Value: CanonicalField>(
    _ field: StaticName, max: Int, isOrdered: (Value, Value) -> Bool = { _, _ in true }
  ) throws(CodecError) -> [Value] {
    var values: [Value] = []
    for _ in 0..<(try readCount(field, max: max)) {
      let value = try Value(from: &self)
      if let last = values.last, !isOrdered(last, value) { throw .invalid(field: field) }
      values.append(value)
    }
    return values
  }

  mutating func readOptional<Value: CanonicalField>(_ field: StaticName) throws(CodecError) -> Value? {
    try readFlag(field) ? try Value(from: &self) : nil
  }

  /// An origin that a view may name; see `ViewLimits.admissionsMax`.
  mutating func readViewOrigin() throws(CodecError) -> OriginIndex {
    OriginIndex(UInt32(try readVarint("origin", max: UInt64(ViewLimits.admissionsMax - 1))))
  }

  mutating func readViewHead() throws(CodecError) -> Head {
    let sequence = try readVarint("head sequence", max: UInt64.max >> 1)
    return Head(sequence: sequence, hash: sequence == 0 ? .zero : try readHash("head hash"))
  }

  mutating func readViewNumber() throws(CodecError) -> UInt64 {
    try readVarint("view number", max: ViewLimits.numberMax)
  }
}
