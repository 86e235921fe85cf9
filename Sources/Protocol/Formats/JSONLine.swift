/// A JSON object whose members can be read back, in insertion order. `JSON` serialises it.
package struct JSONLine {
  /// The value of a JSON member. A table or a metric can display it too.
  package enum Value {
    case text(String)
    case texts([String])
    /// JSON already: a number, `true`, `null`.
    case raw(String)
    case object(JSONLine)
    case objects([JSONLine])

    fileprivate func write(to json: inout JSON) {
      switch self {
      case .text(let text): json.element(printable: text)
      case .texts(let texts): json.list { for text in texts { $0.element(printable: text) } }
      case .raw(let text): json.element(JSON(Array(text.utf8)))
      case .object(let line): json.element(JSON(line))
      case .objects(let lines): json.element(.array(lines.map { JSON($0) }))
      }
    }

    /// The value in a table. Empty for `null`, and for objects, which have cells of their own.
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
    if let text = value?.exactText { members.append((key + "_text", .text(text))) }
  }

  /// Adds the members that are not nil.
  package mutating func add(present members: KeyValuePairs<String, (any JSONMember)?>) {
    for (key, value) in members where value != nil { add(key, value) }
  }

  /// Adds text that is JSON already.
  package mutating func add(_ key: String, json: String?) { members.append((key, .raw(json ?? "null"))) }

  package var text: String { JSON(self).text }
}

extension JSON {
  package init(_ line: JSONLine) {
    self = .object { json in
      for (key, value) in line.members {
        json.key(key)
        value.write(to: &json)
      }
    }
  }
}

/// A value that a `JSONLine` can hold.
package protocol JSONMember {
  var member: JSONLine.Value { get }
  /// The digits of a number that readers may round. They follow it as a string, under its key plus `_text`.
  var exactText: String? { get }
}

extension JSONMember { package var exactText: String? { nil } }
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
    return .raw(JSON.array { for element in self { element.member.write(to: &$0) } }.text)
  }
}
