import Foundation
import Storage

/// The marker file `secure` in a node's directory. While it exists, the node refuses `--insecure`, because one stray
/// flag would otherwise expose the whole log to anybody.
///
/// The file is empty, except while a running cluster is switched to secure mode node by node.
package struct SecureFile: Sendable {
  private static let transition = "other members may still run without --secure\n"

  private let directory: String
  package var path: String { directory + "/secure" }

  package init(in directory: String) { self.directory = directory }

  /// Whether the node has been secure, and so must stay secure.
  ///
  /// A backup of the node's SQLite file comes without this file and without a journal. If only this file is missing,
  /// the operator has removed it deliberately.
  package var isRemembered: Bool {
    exists(path) || !exists(directory + "/" + JournalFiles.directoryName) && Store.isMarkedSecure(directory: directory)
  }

  /// Whether the directory holds the data of a node that is not secure.
  package var isOfOpenNode: Bool { exists(directory + "/" + Store.fileName) && !isRemembered }

  /// Whether a secure node still admits members that are not secure. Only a node that has run open before does.
  package var isInTransition: Bool {
    if exists(path) { return (try? TextFile.read(path)) == Data(Self.transition.utf8) }
    return isOfOpenNode && !Store.isMarkedSecure(directory: directory)
  }

  /// Writes the file if there is none.
  package func create() throws(StartError) {
    if !exists(path) { _ = try SecretFile.create(path, isInTransition ? Self.transition : "") }
  }

  package func remove() { unlink(path) }

  package func endTransition() throws(StartError) { try SecretFile.replace(path, "") }

  private func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }
}
