import Foundation

/// The marker file `left` in the directory of a node that has left its cluster. A service manager or a reboot may run
/// the same command again, and the marker keeps the node from rejoining.
package struct LeftFile: Sendable {
  package static let name = "left"

  private let path: String

  package init(in directory: String) { path = directory + "/" + Self.name }

  package var exists: Bool { FileManager.default.fileExists(atPath: path) }

  package func create() throws(StartError) {
    _ = try SecretFile.create(path, "this node has left its cluster; see `rialto leave --help`\n")
  }

  package func remove() throws(StartError) {
    guard exists, unlink(path) != 0 else { return }
    throw StartError("cannot remove \(path): \(String(cString: strerror(errno)))")
  }
}
