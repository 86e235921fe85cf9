import Foundation
import Storage

/// The marker file `secure` in a node's directory. It makes every later start secure, because one forgotten flag would
/// otherwise expose the whole log to anybody.
///
/// The file is empty, except while a running cluster is switched to secure mode node by node.
package struct SecureFile: Sendable {
  private static let transition = "other members may still run without --secure\n"

  private let directory: String
  private var path: String { directory + "/secure" }

  package init(in directory: String) { self.directory = directory }

  /// Whether the node must start secure even without the flag.
  ///
  /// A backup of the node's SQLite file comes without this file and without a journal. If only this file is missing,
  /// the operator has removed it deliberately.
  package var isRemembered: Bool {
    exists(path) || !exists(directory + "/" + JournalFiles.directoryName) && Store.isMarkedSecure(directory: directory)
  }

  /// Whether the node still admits members that are not secure.
  package var isInTransition: Bool { FileManager.default.contents(atPath: path) == Data(Self.transition.utf8) }

  /// Writes the file if there is none. Only a node that has run open before begins a transition.
  package func create() throws(StartError) {
    if exists(path) { return }
    let hasRunOpen = exists(directory + "/" + Store.fileName) && !Store.isMarkedSecure(directory: directory)
    _ = try SecretFile.create(path, hasRunOpen ? Self.transition : "")
  }

  package func endTransition() throws(StartError) { try SecretFile.replace(path, "") }

  private func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }
}
