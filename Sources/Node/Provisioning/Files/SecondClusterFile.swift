import Foundation

/// The marker file in the directory of a node that has founded a cluster while its old one still ran.
package struct SecondClusterFile: Sendable {
  package static let name = "second-cluster"

  private let path: String

  package init(in directory: String) { path = directory + "/" + Self.name }

  package var exists: Bool { FileManager.default.fileExists(atPath: path) }

  package func create() throws(StartError) {
    _ = try SecretFile.create(path, "this node does not serve, because its old cluster runs; see `rialto status`\n")
  }
}
