import Foundation
import OrderBook
import Primitives

/// The file `incidents` in a node's directory. Each line records one loss of final entries that the node knows of.
package struct IncidentFile: Sendable {
  package static let name = "incidents"

  private let path: String

  package init(in directory: String) { path = directory + "/" + Self.name }

  package func load() throws(StartError) -> [Incident] {
    guard FileManager.default.fileExists(atPath: path) else { return [] }
    let lines = try TextFile.read(path).map { TextFile.trimmed($0).split(whereSeparator: \.isWhitespace) } ?? []
    let incidents = lines.compactMap { try? Incident(bytes: [UInt8](hex: String($0)) ?? []) }
    guard !lines.isEmpty, incidents.count == lines.count else {
      throw StartError(
        "\(path) is damaged or cannot be read; copy it from another member, or remove it if withdrawals are reconciled")
    }
    return incidents
  }

  package func save(_ incidents: [Incident]) throws(StartError) {
    try SecretFile.replace(path, incidents.map { $0.bytes.hex + "\n" }.joined())
  }
}
