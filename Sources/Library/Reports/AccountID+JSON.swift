import Formats
import RialtoClient

// JavaScript and jq round numbers above 2^53, so JSON has each account as a string too.

extension AccountID: JSONMember {
  package var member: JSONLine.Value { value.member }
  package var exactText: String? { description }
}

extension JSON {
  /// Nil is `null`, and has no string.
  package mutating func write(_ account: AccountID?, as name: StaticString, text textName: StaticString) {
    guard let account else { return literal(name, "null") }
    self[name] = account.value
    self[textName] = account.description
  }
}
