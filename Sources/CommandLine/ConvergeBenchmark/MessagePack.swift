import Measuring

/// The part of MessagePack that Serf's RPC uses for joins and user events.
enum MessagePack: Equatable {
  case null
  case bool(Bool)
  case number(UInt64)
  /// Binary data reads as text, too.
  case text(String)
  case list([MessagePack])
  case map([String: MessagePack])

  /// `null` unless this is a map with that key.
  subscript(key: String) -> MessagePack {
    if case .map(let members) = self { members[key] ?? .null } else { .null }
  }

  /// - Precondition: no text, list or map is longer than 65,535.
  var bytes: [UInt8] {
    func head(_ tag: UInt8, _ value: some FixedWidthInteger) -> [UInt8] {
      [tag] + withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }
    switch self {
    case .null: return [0xc0]
    case .bool(let value): return [value ? 0xc3 : 0xc2]
    case .number(let value): return head(0xcf, value)
    case .text(let text): return head(0xda, UInt16(text.utf8.count)) + text.utf8
    case .list(let items): return head(0xdc, UInt16(items.count)) + items.flatMap(\.bytes)
    case .map(let members):
      return members.reduce(into: head(0xde, UInt16(members.count))) { $0 += Self.text($1.key).bytes + $1.value.bytes }
    }
  }

  /// Reads one value.
  /// - Parameter next: returns exactly the requested number of further bytes.
  static func read(_ next: (Int) throws -> ArraySlice<UInt8>) throws -> MessagePack {
    func unsigned(_ bytes: Int) throws -> UInt64 { try next(bytes).reduce(0) { $0 << 8 | UInt64($1) } }
    let tag = try unsigned(1)
    switch tag {
    case 0...0x7f: return .number(tag)
    case 0xcc...0xcf: return .number(try unsigned(1 << Int(tag - 0xcc)))
    case 0xc0: return .null
    case 0xc2, 0xc3: return .bool(tag == 0xc3)
    case 0xa0...0xbf, 0xc4, 0xc5, 0xd9, 0xda:
      let count = tag < 0xc0 ? tag - 0xa0 : try unsigned(tag == 0xc4 || tag == 0xd9 ? 1 : 2)
      return .text(String(decoding: try next(Int(count)), as: UTF8.self))
    case 0x90...0x9f, 0xdc:
      let count = tag < 0xa0 ? tag - 0x90 : try unsigned(2)
      return .list(try (0..<count).map { _ in try read(next) })
    case 0x80...0x8f, 0xde:
      let count = tag < 0x90 ? tag - 0x80 : try unsigned(2)
      var members: [String: MessagePack] = [:]
      for _ in 0..<count {
        guard case .text(let key) = try read(next) else { throw BenchError("MessagePack: a key is not a text") }
        members[key] = try read(next)
      }
      return .map(members)
    default: throw BenchError("MessagePack: type 0x\(String(tag, radix: 16)) is not supported")
    }
  }
}
