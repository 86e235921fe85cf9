import CSQLite
import Primitives

/// Encodes and decodes a sequence of rows of any table. The values follow each other, and each is preceded by a type
/// tag.
///
/// An integer is encoded as its difference from the previous integer of the same column in the sequence. So an entry
/// id, a timestamp or a row number usually takes one byte.
/// - Source: `docs/internals/formats.md#a-backup`.
struct RowCodec {
  private enum Tag {
    static let null: UInt8 = 0
    static let integer: UInt8 = 1
    static let real: UInt8 = 2
    static let text: UInt8 = 3
    static let blob: UInt8 = 4
    /// The tags from here on hold a small difference themselves.
    static let small: UInt8 = 5
  }

  /// A decoded value. Text and blobs point into the buffer of encoded rows.
  enum Value: SQLiteValue {
    case null
    case integer(Int64)
    case real(Double)
    case text(UnsafeRawBufferPointer)
    case blob(UnsafeRawBufferPointer)

    func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
      switch self {
      case .null: sqlite3_bind_null(statement, place)
      case .integer(let value): sqlite3_bind_int64(statement, place, value)
      case .real(let value): sqlite3_bind_double(statement, place, value)
      case .text(let raw):
        sqlite3_bind_text(statement, place, raw.baseAddress?.assumingMemoryBound(to: CChar.self), CInt(raw.count), nil)
      case .blob(let raw): sqlite3_bind_blob(statement, place, raw.baseAddress, CInt(raw.count), nil)
      }
    }
  }

  private var previous: [Int64]

  init(columns: Int) { previous = Array(repeating: 0, count: columns) }

  mutating func write(_ row: SQLiteStatement, to writer: inout ByteWriter) {
    for column in previous.indices {
      let value = sqlite3_column_value(row.handle, CInt(column))
      switch sqlite3_value_type(value) {
      case SQLITE_INTEGER:
        let number = sqlite3_value_int64(value)
        let difference = number &- exchange(&previous[column], with: number)
        let folded = UInt64(bitPattern: (difference << 1) ^ (difference >> 63))
        if folded <= UInt64(.max - Tag.small) {
          writer.write(Tag.small + UInt8(folded))
        } else {
          writer.write(Tag.integer)
          writer.writeVarint(folded)
        }
      case SQLITE_NULL: writer.write(Tag.null)
      case SQLITE_FLOAT:
        writer.write(Tag.real)
        writer.writeFixed(sqlite3_value_double(value).bitPattern)
      case let type:
        let raw = row.raw(CInt(column))
        writer.write(type == SQLITE_TEXT ? Tag.text : Tag.blob)
        writer.writeVarint(UInt64(raw.count))
        writer.write(raw)
      }
    }
  }

  /// Appends the values of the next row.
  private mutating func read(from reader: inout ByteReader, into values: inout [Value]) throws(CodecError) {
    for column in previous.indices {
      let tag = try reader.readByte("tag")
      switch tag {
      case Tag.null: values.append(.null)
      case Tag.real: values.append(.real(Double(bitPattern: try reader.readFixed("real"))))
      case Tag.text, Tag.blob:
        let raw = try reader.readRaw(Int(try reader.readVarint("length", max: UInt64(CInt.max))), "value")
        values.append(tag == Tag.text ? .text(raw) : .blob(raw))
      default:
        let folded = tag == Tag.integer ? try reader.readVarint("integer") : UInt64(tag - Tag.small)
        previous[column] &+= Int64(bitPattern: folded >> 1) ^ -Int64(bitPattern: folded & 1)
        values.append(.integer(previous[column]))
      }
    }
  }

  private static let rowsAtOnce = 64

  static func load(
    _ bytes: UnsafeRawBufferPointer, columns: Int, with insert: BulkStatement, into database: SQLiteConnection
  ) throws {
    var (reader, codec) = (ByteReader(bytes), RowCodec(columns: columns))
    var values: [RowCodec.Value] = []
    while reader.remaining > 0 {
      values.removeAll(keepingCapacity: true)
      while reader.remaining > 0, values.count < Self.rowsAtOnce * columns {
        try codec.read(from: &reader, into: &values)
      }
      do throws(StoreError) {
        try insert.run(values.count / columns, in: database) { row, statement in
          for index in row * columns..<(row + 1) * columns { statement.put(value: values[index]) }
        }
      } catch {
        guard case .sqlite = error else { throw error }
        throw CodecError.invalid(field: "row")
      }
    }
  }
}
