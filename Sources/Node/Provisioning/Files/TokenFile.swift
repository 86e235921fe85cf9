import Foundation
import Membership
import Storage

/// The file that holds the token for a store that is not created yet: 16 hexadecimal digits, which also appear in the
/// member list. A token is used once. A lost store is recreated with another token, so its node becomes a different
/// member.
public enum TokenFile {
  public static let name = "token"

  private static func path(_ directory: String) -> String { directory + "/" + name }

  /// Reads the token that the next store in a directory will have; draws one if there is none.
  /// - Throws: if there is a store already.
  public static func loadOrCreate(_ directory: String) throws(StartError) -> StoreToken {
    guard !FileManager.default.fileExists(atPath: directory + "/" + Store.fileName) else {
      throw StartError(
        "\(directory) already has a store: write the member list before the node's first start")
    }
    if let token = try load(directory) {
      try SecretFile.requirePrivate(path(directory), holding: "the node's token")
      return token
    }
    let token = StoreToken.random()
    if try SecretFile.create(path(directory), token.digits + "\n") { return token }
    // Another process was faster.
    guard let token = try load(directory) else { throw StartError("\(path(directory)) cannot be read") }
    return token
  }

  package static func load(_ directory: String) throws(StartError) -> StoreToken? {
    guard let data = try TextFile.read(path(directory)) else { return nil }
    guard let token = StoreToken(digits: TextFile.trimmed(data)) else {
      throw StartError(
        "\(path(directory)) is damaged: it must hold 16 hexadecimal digits. Remove it to join as a new member")
    }
    return token
  }

  static func replace(_ directory: String, with token: StoreToken) throws(StartError) {
    try SecretFile.replace(path(directory), token.digits + "\n")
  }

  package static func remove(_ directory: String) { try? FileManager.default.removeItem(atPath: path(directory)) }
}
