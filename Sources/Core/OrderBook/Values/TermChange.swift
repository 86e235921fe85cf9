import Primitives

/// An update to an optional setting.
public enum TermChange<Value: Hashable & Sendable>: Hashable, Sendable {
  case keep
  case remove
  case set(Value)

  /// Sets a value, or removes the term if it is nil.
  public init(to value: Value?) { self = value.map { .set($0) } ?? .remove }

  /// The term after the change.
  public func applied(to term: Value?) -> Value? {
    switch self {
    case .keep: term
    case .remove: nil
    case .set(let value): value
    }
  }
}

extension TermChange: ByteEncodable, ByteCodable where Value: ByteCodable {
  public func write(to writer: inout ByteWriter) {
    switch self {
    case .keep: writer.write(UInt8(0))
    case .set(let value): writer.writeKind(1, value)
    case .remove: writer.write(UInt8(2))
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("change of a term") {
    case 0: self = .keep
    case 1: self = .set(try Value(from: &reader))
    case 2: self = .remove
    default: throw .invalid(field: "change of a term")
    }
  }
}
