import ArgumentParser
import Glibc
import Provisioning
import RialtoClient
import Synchronization

/// The credential with which commands connect to a node. It is read from a file, so that `ps` never shows it.
package struct ClientKey: Sendable {
  package static let variable = "RIALTO_KEY_FILE"

  package let credential: Credential
  /// Nil for the key of a node, and for the cluster secret.
  let account: AccountID?
  package private(set) var isAdmin = true
  package private(set) var isNodeKey = false

  package var isClusterSecret: Bool { account == nil && !isNodeKey }

  /// The key of `--cluster-secret`, else of RIALTO_KEY_FILE, else of RIALTO_CLUSTER_SECRET, else of the shared
  /// cluster or the `HostNode` that the command has found.
  /// - Returns: nil if none of them names a file.
  package static func given() throws -> ClientKey? {
    let (option, ambient) = (ClusterSecretOption.given, path(in: ClusterSecretOption.variable))
    if option == nil || option == ambient, let path = path(in: variable) {
      // The value is not repeated: it may be the secret itself.
      guard access(path, F_OK) == 0 || errno == EACCES else {
        throw CommandError("\(variable) names no file", advice: "Set it to the path of a key file, not to the key.")
      }
      do { return try ClientKey(path: path) } catch { throw CommandError("\(variable): \(error)") }
    }
    if let path = option ?? ambient ?? ClusterDirectory.selectedSecretPath { return try ClientKey(secretPath: path) }
    return try HostNode.key.map { try ClientKey(path: $0.path, of: $0.directory) }
  }

  private static func path(in variable: String) -> String? {
    getenv(variable).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
  }

  private init(secretPath path: String) throws {
    (credential, account) = (try ClusterSecret(file: path).credential(following: path), nil)
  }

  /// - Parameter node: the directory that shows the cluster of a node's key; by default, the one that the file is in.
  private init(path: String, of node: NodeDirectory? = nil) throws {
    let text = try AccountKeyFile.read(path)
    guard !text.hasPrefix("-----BEGIN ") else { throw Self.needsSecret(path) }
    guard text.split(whereSeparator: \.isWhitespace).count > 1 else {
      let node = node ?? NodeDirectory(path: path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ".")
      (credential, account) = (Self.credential(of: try KeyFile.load(path), in: node.path), nil)
      isNodeKey = true
      return
    }
    let first = try Self.onlyKey(in: text, path: path)
    credential = Credential {
      let key = Self.successor(of: first, at: path) ?? first
      return (key.key, key.secret)
    }
    (account, isAdmin) = (first.account, first.scopes == .admin)
  }

  /// Reads the directory again for every connection, so that it knows the nodes that have joined meanwhile.
  private static func credential(of key: Ed25519, in directory: String) -> Credential {
    let own = key.publicKey
    return Credential(node: key, cluster: NodeDirectory(path: directory).clusterID) { peer in
      if peer == own || NodeDirectory(path: directory).trusts(peer) { return nil }
      return Refusal(
        .notAMember,
        "the directory of the node whose key was given does not list this node: check the address, and use the key "
          + "in a running member's directory, an admin key or --cluster-secret")
    }
  }

  /// The key that the file has now, if it has the same scopes. So a gateway outlasts a rotation.
  private static func successor(of first: AccountKey, at path: String) -> AccountKey? {
    var status = stat()
    // A pipe can be read only once.
    guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      let key = try? onlyKey(in: AccountKeyFile.read(path), path: path), key.scopes == first.scopes
    else { return nil }
    return key
  }

  private static func onlyKey(in text: String, path: String) throws -> AccountKey {
    let keys = try AccountKeyFile.parse(text, path: path)
    guard keys.count == 1 else {
      throw CommandError("\(path) has \(keys.count) keys", advice: "`rialto account add --out` writes a file with one.")
    }
    guard keys[0].hasSecret else { throw Self.needsSecret(path) }
    return keys[0]
  }

  private static func needsSecret(_ path: String) -> CommandError {
    CommandError(
      "\(path) has a public or private key, and such keys work only over HTTP and WebSocket",
      advice: "Commands need a key with a secret: `rialto account add --out FILE`, without --public-key.")
  }
}

/// The `--cluster-secret` option of a command that connects to nodes. Parsing stores the path globally, where
/// `ClientKey.given` finds it.
package struct ClusterSecretOption: ParsableArguments {
  static let variable = "RIALTO_CLUSTER_SECRET"
  private static let parsed = Mutex<String?>(nil)

  @Option(help: ArgumentHelp("Connect as an admin, with the cluster secret in this file.", valueName: "file"))
  var clusterSecret: String?

  package init() {}

  fileprivate static var given: String? { parsed.withLock { $0 } }

  package func validate() {
    if let clusterSecret { Self.parsed.withLock { $0 = clusterSecret } }
  }
}
