import Foundation

/// The file `first-start`, which a node with the cluster secret writes when it starts with an empty log. It decides
/// which of two clusters is the newer one.
package struct FirstStartFile: Codable, Sendable {
  package static let name = "first-start"

  /// Since 1970, by this node's clock.
  package let milliseconds: UInt64
  package let isFounder: Bool
  /// The node does not serve, because an older cluster runs.
  package var isSecondCluster = false

  package init(milliseconds: UInt64, isFounder: Bool) {
    (self.milliseconds, self.isFounder) = (milliseconds, isFounder)
  }

  /// - Returns: nil if there is no such file.
  package static func load(from directory: String) throws(StartError) -> FirstStartFile? {
    let path = directory + "/" + name
    guard FileManager.default.fileExists(atPath: path) else { return nil }
    guard let data = try TextFile.read(path), let file = try? JSONDecoder().decode(Self.self, from: data) else {
      throw StartError("\(path) is damaged or cannot be read; check that no older cluster runs, and delete it")
    }
    return file
  }

  package func save(in directory: String) throws(StartError) {
    guard let data = try? JSONEncoder().encode(self) else { throw StartError("cannot encode \(Self.name)") }
    try SecretFile.replace(directory + "/" + Self.name, bytes: [UInt8](data))
  }
}
