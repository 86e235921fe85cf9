import Glibc
import RialtoClient
import Server

/// The key with which commands connect. It comes from a file, so that no list of processes shows it.
package struct ClientKey: Sendable {
  package static let variable = "RIALTO_KEY_FILE"

  package let credential: Credential
  /// Nil for the key of a node.
  let account: AccountID?
  private(set) var isAdmin = true

  /// - Returns: nil if the environment names no file.
  package static func given() throws -> ClientKey? {
    guard let path = getenv(variable).map({ String(cString: $0) }), !path.isEmpty else { return nil }
    do { return try ClientKey(path: path) } catch { throw CommandError("\(variable): \(error)") }
  }

  private init(path: String) throws {
    let text = try AccountKeyFile.read(path)
    guard text.split(whereSeparator: \.isWhitespace).count > 1 else {
      (credential, account) = (Credential(node: try KeyFile.load(path)), nil)
      return
    }
    let keys = try AccountKeyFile.parse(text, path: path)
    guard keys.count == 1 else {
      throw CommandError("\(path) has \(keys.count) keys", advice: "`rialto account add --out` writes a file with one.")
    }
    (credential, account) = (Credential(keys[0]), keys[0].account)
    isAdmin = keys[0].scopes == .admin
  }
}
