import Foundation

/// Parsed JSON. A missing key reads as `null`.
package struct JSONTree {
  private let value: Any?

  package static var null: JSONTree { JSONTree(value: nil) }

  /// - Returns: nil unless the text is a JSON object.
  package init?(_ text: String) {
    guard let object = try? JSONSerialization.jsonObject(with: Data(text.utf8)), object is [String: Any] else {
      return nil
    }
    value = object
  }

  init(number: Double?) { value = number.map { NSNumber(value: $0) } }
  private init(value: Any?) { self.value = value is NSNull ? nil : value }

  package subscript(name: String) -> JSONTree { JSONTree(value: (value as? [String: Any])?[name]) }

  /// This object with further texts, and with `copies`: new keys for the values of old ones. `null` stays `null`.
  package func adding(_ texts: [String: String], copies: [String: String] = [:]) -> JSONTree {
    guard var object = value as? [String: Any] else { return self }
    for (key, text) in texts { object[key] = text }
    for (key, old) in copies { object[key] = self[old].value }
    return JSONTree(value: object)
  }

  /// The elements of an array; empty otherwise.
  package var items: [JSONTree] { (value as? [Any])?.map { JSONTree(value: $0) } ?? [] }
  package var text: String? { value as? String }
  /// A text, or a number with all of its digits; empty otherwise.
  package var literal: String { text ?? (value as? NSNumber)?.stringValue ?? "" }
  /// Some fields write their numbers as text.
  package var number: Double? { (value as? NSNumber)?.doubleValue ?? text.flatMap { Double($0) } }
  /// The number that a table shows. A list of numbers shows its maximum.
  var shownNumber: Double? { number ?? items.compactMap(\.number).max() }
  package var integer: Int? { number.flatMap { Int(exactly: $0.rounded()) } }
  package var unsigned: UInt64? { integer.flatMap { UInt64(exactly: $0) } }

  /// The quotient of two members; nil if one is missing, or the divisor is 0.
  package func ratio(_ key: String, _ divisor: String, times factor: Double = 1) -> Double? {
    guard let value = self[key].number, let divisor = self[divisor].number, divisor != 0 else { return nil }
    return value * factor / divisor
  }

  /// The value as JSON again, with sorted keys.
  package var json: String? {
    guard let value, JSONSerialization.isValidJSONObject(value),
      let data = try? JSONSerialization.data(withJSONObject: value, options: [.sortedKeys, .withoutEscapingSlashes])
    else { return nil }
    return String(decoding: data, as: UTF8.self)
  }
}
