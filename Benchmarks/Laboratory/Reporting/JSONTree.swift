import Foundation

/// JSON that was read, asked by names; what is not there is nothing, not an error.
struct JSONTree {
  private let value: Any?

  /// - Returns: nil if it is no JSON object.
  init?(_ text: String) {
    guard let object = try? JSONSerialization.jsonObject(with: Data(text.utf8)), object is [String: Any] else {
      return nil
    }
    value = object
  }

  private init(value: Any?) { self.value = value is NSNull ? nil : value }

  subscript(name: String) -> JSONTree { JSONTree(value: (value as? [String: Any])?[name]) }

  /// Of a list; empty otherwise.
  var items: [JSONTree] { (value as? [Any])?.map { JSONTree(value: $0) } ?? [] }
  var text: String? { value as? String }
  /// Numbers are written as text here and there.
  var number: Double? { (value as? NSNumber)?.doubleValue ?? text.flatMap { Double($0) } }
  var integer: Int? { number.flatMap { Int(exactly: $0.rounded()) } }
  /// Again as JSON; names ascending.
  var json: String? {
    guard let value, JSONSerialization.isValidJSONObject(value),
      let data = try? JSONSerialization.data(withJSONObject: value, options: [.sortedKeys, .withoutEscapingSlashes])
    else { return nil }
    return String(decoding: data, as: UTF8.self)
  }
}
