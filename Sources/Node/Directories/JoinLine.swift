import Foundation
import Provisioning
import RialtoClient

/// The line that `rialto peer --share` prints: addresses of a shared cluster, and its secret.
///
/// ```
/// rialto-peers:10.0.0.1:7001,10.0.0.2:7001/SECRET
/// ```
///
/// The addresses are plain text, so that a person can check and edit them. The secret is percent-encoded.
package struct JoinLine: Equatable, Sendable {
  package static let prefix = "rialto-peers:"
  static let addressesMax = 8
  private static let unescaped = CharacterSet.alphanumerics.intersection(.urlPathAllowed)

  /// Never empty.
  package let addresses: [Address]
  let secret: ClusterSecret

  init(addresses: [Address], secret: ClusterSecret) { (self.addresses, self.secret) = (addresses, secret) }

  /// - Parameter text: the line, or a text that contains it, such as the whole command.
  /// - Throws: `CommandError`, which does not repeat the text: most of it may be right, and a secret.
  package init(_ text: String) throws {
    let word = text.firstRange(of: Self.prefix).map { text[$0.upperBound...].prefix { !$0.isWhitespace } }
    let parts = word?.split(separator: "/", maxSplits: 1) ?? []
    let listed = parts.first?.split(separator: ",") ?? []
    let addresses = listed.compactMap { Address(String($0)) }.filter { $0.port > 0 }
    guard parts.count == 2, addresses.count == listed.count, (1...Self.addressesMax).contains(addresses.count),
      let secret = parts[1].removingPercentEncoding.flatMap({ try? ClusterSecret(text: $0, source: "") })
    else {
      throw CommandError(
        text.contains(Invitation.prefix)
          ? "this is an invitation, which only `rialto node --join` takes"
          : "the line to join with is missing or incomplete",
        advice: "Copy the line that `rialto peer --share` prints, from \(Self.prefix) to the end.")
    }
    self.init(addresses: addresses, secret: secret)
  }

  package var text: String {
    let encoded = secret.presented.addingPercentEncoding(withAllowedCharacters: Self.unescaped) ?? ""
    return Self.prefix + addresses.map(\.description).joined(separator: ",") + "/" + encoded
  }
}
