/// Builds one JSON object on one line; keys stay in the order in which they are added.
package struct JSONLine {
  /// As it was added, so that tables can be made of it as well.
  package enum Value {
    case text(String)
    case texts([String])
    /// JSON already: a number, `true`, `null`.
    case raw(String)
    case object(JSONLine)
    case objects([JSONLine])

    package var json: String {
      switch self {
      case .text(let text): JSONLine.quoted(text)
      case .texts(let texts): "[" + texts.map(JSONLine.quoted).joined(separator: ",") + "]"
      case .raw(let json): json
      case .object(let line): line.text
      case .objects(let lines): "[" + lines.map(\.text).joined(separator: ",") + "]"
      }
    }

    /// In a table; nothing for `null`, and for objects, which have cells of their own.
    package var cell: String {
      switch self {
      case .text(let text): text
      case .texts(let texts): texts.joined(separator: " ")
      case .raw(let json): json == "null" ? "" : json
      case .object, .objects: ""
      }
    }
  }

  package private(set) var members: [(key: String, value: Value)] = []

  package init() {}

  /// Keys stay in their order; nil is `null`.
  package init(_ members: KeyValuePairs<String, (any JSONMember)?>) { for (key, value) in members { add(key, value) } }

  package mutating func add(_ key: String, _ value: (any JSONMember)?) {
    members.append((key, value?.member ?? .raw("null")))
  }

  /// Adds those that are there.
  package mutating func add(present members: KeyValuePairs<String, (any JSONMember)?>) {
    for (key, value) in members where value != nil { add(key, value) }
  }

  /// What is JSON already.
  package mutating func add(_ key: String, json: String?) { members.append((key, .raw(json ?? "null"))) }
  package mutating func addNull(_ key: String) { add(key, json: nil) }

  package var text: String {
    "{" + members.map { Self.quoted($0.key) + ":" + $0.value.json }.joined(separator: ",") + "}"
  }

  /// A JSON string: quotes, backslashes and control characters are escaped, everything else stands as it is.
  package static func quoted(_ text: String) -> String {
    var out = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"": out += "\\\""
      case "\\": out += "\\\\"
      default: out.unicodeScalars.append(scalar)
      }
    }
    return out.printable + "\""
  }
}

/// What a member of a JSON object can be.
package protocol JSONMember {
  var member: JSONLine.Value { get }
}

extension String: JSONMember { package var member: JSONLine.Value { .text(self) } }
extension Bool: JSONMember { package var member: JSONLine.Value { .raw(description) } }
extension BinaryInteger { package var member: JSONLine.Value { .raw("\(self)") } }
extension Int: JSONMember {}
extension Int32: JSONMember {}
extension Int64: JSONMember {}
extension UInt8: JSONMember {}
extension UInt16: JSONMember {}
extension UInt32: JSONMember {}
extension UInt64: JSONMember {}
extension UInt128: JSONMember {}
extension JSONLine: JSONMember { package var member: Value { .object(self) } }
extension Array: JSONMember where Element: JSONMember {
  package var member: JSONLine.Value {
    // An empty array passes for one of anything.
    if Element.self == JSONLine.self, let lines = self as? [JSONLine] { return .objects(lines) }
    if let texts = self as? [String] { return .texts(texts) }
    return .raw("[" + map(\.member.json).joined(separator: ",") + "]")
  }
}
