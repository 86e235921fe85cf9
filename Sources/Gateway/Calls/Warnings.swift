/// The warnings of a response: sentences that say what the gateway has ignored, assumed or omitted.
struct Warnings: Sendable {
  /// Proxies have room for 4 KiB of headers.
  static let countMax = 8
  private static let bytesMax = 360
  private static let nameBytesMax = 64

  /// Printable ASCII, since they quote the client and become headers.
  private(set) var texts: [String] = []

  var isFull: Bool { texts.count > Self.countMax }

  mutating func add(_ text: @autoclosure () -> String) {
    if isFull { return }
    if texts.count == Self.countMax { return texts.append("Further warnings are left out.") }
    let bytes = text().utf8.prefix(Self.bytesMax).map { (0x20..<0x7f).contains($0) ? $0 : UInt8(ascii: "?") }
    texts.append(String(decoding: bytes, as: UTF8.self))
  }

  mutating func add(ignoring name: String, because reason: String) {
    add("Parameter '\(name.clipped(utf8Max: Self.nameBytesMax))' was ignored: \(reason).")
  }

  /// Names the members of a socket's message that nobody reads.
  mutating func add(strayMembers names: [String]) {
    for name in names {
      add(ignoring: name, because: "a message has one 'id', one 'method' and one 'params'")
    }
  }

  /// The member `warnings`, if there are any.
  func write(to json: inout JSON) {
    if !texts.isEmpty { json.array("warnings") { for text in texts { $0.element(text) } } }
  }

  /// For the header `X-Rialto-Warning`; nil if there are none.
  var header: String? { texts.isEmpty ? nil : texts.joined(separator: " ") }
}

extension JSONValue {
  /// The names in a socket's message besides its first `id`, `method` and `params`.
  var strayMembers: [String] {
    guard case .object(let members) = content else { return [] }
    var (expected, stray) = (["id", "method", "params"], [String]())
    for member in members {
      if let index = expected.firstIndex(of: member.name) {
        expected.remove(at: index)
      } else {
        stray.append(member.name)
      }
    }
    return stray
  }
}
