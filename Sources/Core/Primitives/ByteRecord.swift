/// A struct that lists its fields once, in encoding order. The same list serves for encoding and decoding:
///
/// ```swift
/// init(coding field: inout FieldCoder<Self>) throws(CodecError) {
///   number = try field(\.number)
///   names = try field.list(\.names, "names", max: Self.namesMax)
///   try field.require(number > 0, "number")
/// }
/// ```
public protocol ByteRecord: ByteCodable {
  init(coding field: inout FieldCoder<Self>) throws(CodecError)
}

extension ByteRecord {
  @inlinable public func write(to writer: inout ByteWriter) {
    withUnsafePointer(to: self) { source in
      var coder = FieldCoder(source: source, reader: ByteReader(UnsafeRawBufferPointer(start: nil, count: 0)))
      swap(&coder.writer, &writer)
      guard (try? Self(coding: &coder)) != nil else { preconditionFailure("only reading can fail") }
      swap(&coder.writer, &writer)
    }
  }

  @inlinable public init(from reader: inout ByteReader) throws(CodecError) {
    var coder = FieldCoder<Self>(source: nil, reader: reader)
    try self.init(coding: &coder)
    reader = coder.reader
  }
}

/// Encodes or decodes the fields of a `ByteRecord`.
///
/// Every method returns the field's value, even when encoding. So later fields can depend on earlier fields in both
/// directions. Limits and requirements are checked only when decoding.
public struct FieldCoder<Record> {
  /// The record to write; nil when reading. A value would be copied for each field.
  @usableFromInline let source: UnsafePointer<Record>?
  @usableFromInline var writer = ByteWriter()
  @usableFromInline package var reader: ByteReader

  @inlinable init(source: UnsafePointer<Record>?, reader: ByteReader) {
    self.source = source
    self.reader = reader
  }

  @inlinable package var isReading: Bool { source == nil }

  /// A field in the usual form of its type.
  @inlinable package mutating func callAsFunction<Value: ByteCodable>(
    _ get: (Record) -> Value
  ) throws(CodecError) -> Value {
    try isReading ? Value(from: &reader) : write(get)
  }

  /// A field that is there only if an earlier one says so.
  @inlinable package mutating func optional<Value: ByteCodable>(
    _ get: (Record) -> Value?, if isPresent: Bool
  ) throws(CodecError) -> Value? {
    guard let source else { return isPresent ? try Value(from: &reader) : nil }
    let value = get(source.pointee)
    value?.write(to: &writer)
    return value
  }

  /// A number that is never negative, whatever its type.
  @inlinable package mutating func varint<Number: FixedWidthInteger>(
    _ get: (Record) -> Number, _ name: StaticName, in range: ClosedRange<Number> = 0...Number.max
  ) throws(CodecError) -> Number {
    try isReading ? reader.readVarint(name, in: range) : Number(write { UInt64(get($0)) })
  }

  /// Eight bytes, little-endian.
  @inlinable package mutating func fixed(_ get: (Record) -> UInt64, _ name: StaticName) throws(CodecError) -> UInt64 {
    try isReading ? reader.readFixed(name) : write(get) { $0.writeFixed($1) }
  }

  /// A byte of flags, none of them outside `known`.
  @inlinable package mutating func flags(
    _ name: StaticName, known: UInt8, _ get: (Record) -> UInt8
  ) throws(CodecError) -> UInt8 {
    try isReading ? reader.readFlags(name, known: known) : write(get)
  }

  package mutating func text(_ get: (Record) -> String, _ name: StaticName, max: Int) throws(CodecError) -> String {
    try isReading ? reader.readText(name, max: max) : write(get)
  }

  @inlinable package mutating func list<Element: ByteCodable>(
    _ get: (Record) -> [Element], _ name: StaticName, max: Int
  ) throws(CodecError) -> [Element] {
    try isReading ? reader.readList(name, max: max) : write(get)
  }

  /// Refuses what was read unless `condition` holds.
  @inlinable package func require(_ condition: Bool, _ name: StaticName) throws(CodecError) {
    if isReading, !condition { throw .invalid(field: name) }
  }

  /// The writing half of a field.
  /// - Precondition: not `isReading`.
  @inlinable package mutating func write<Value: ByteEncodable>(_ get: (Record) -> Value) -> Value {
    write(get) { $1.write(to: &$0) }
  }

  @inlinable package mutating func write<Value>(
    _ get: (Record) -> Value, using put: (inout ByteWriter, Value) -> Void
  ) -> Value {
    guard let source else { preconditionFailure("the coder is reading") }
    let value = get(source.pointee)
    put(&writer, value)
    return value
  }
}
