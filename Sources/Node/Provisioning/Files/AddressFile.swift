import Foundation
import Logging
import Wire

/// The file `addresses` in a node's directory: the node's port, and the last known addresses of the other members.
///
/// It lets nodes that were started without `--listen` and `--peer` find each other after all of them have stopped. To
/// the node it is only a hint: it ignores it if it is damaged, and keeps running if it cannot write it.
package struct AddressFile: Codable, Equatable, Sendable {
  package static let name = "addresses"
  private static let writer = DispatchQueue(label: "addresses")

  package var port: UInt16
  /// By the member's public key.
  package var members: [String: String]
  /// The public keys of the nodes that a command with this node's key believes; nil in the files of earlier versions.
  package var trusted: [String]?

  package init(port: UInt16, members: [String: String] = [:]) { (self.port, self.members) = (port, members) }

  package var peers: [Address] { members.values.sorted().compactMap { Address($0) }.filter { $0.port > 0 } }

  package static func load(from directory: String) -> AddressFile? {
    (try? TextFile.read(directory + "/" + name)).flatMap { try? JSONDecoder().decode(AddressFile.self, from: $0) }
  }

  /// Returns before the file is written.
  package func save(in directory: String, logger: Logger) {
    Self.writer.async {
      do {
        let text = String(decoding: try JSONEncoder().encode(self), as: UTF8.self)
        try SecretFile.replace(directory + "/" + Self.name, text + "\n")
      } catch {
        logger.warning("cannot save this node's port and peers: \(error)")
      }
    }
  }

  /// Waits briefly for a write in progress, before the process exits.
  package static func flush() {
    let done = DispatchSemaphore(value: 0)
    writer.async { done.signal() }
    _ = done.wait(timeout: .now() + .milliseconds(200))
  }
}
