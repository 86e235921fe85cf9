import Foundation
import Primitives

/// The file that lists the public keys of expelled nodes: 64 hexadecimal digits on each line.
package enum ExpelledFile {
  /// About twice the lines of the most nodes that a cluster can expel.
  private static let bytesMax = 128 * Limits.originsMax

  private static func path(_ directory: String) -> String { directory + "/expelled" }

  package static func load(_ directory: String) throws(StartError) -> [PublicKey] {
    let path = path(directory)
    guard FileManager.default.fileExists(atPath: path) else { return [] }
    let words = try TextFile.read(path, bytesMax: bytesMax).map {
      TextFile.trimmed($0).split(whereSeparator: \.isWhitespace)
    }
    guard let words, case let keys = words.compactMap({ PublicKey(hex: String($0)) }), keys.count == words.count else {
      throw StartError("\(path) is damaged or cannot be read; copy it from another member")
    }
    return keys
  }

  package static func save(_ keys: [PublicKey], in directory: String) throws(StartError) {
    try SecretFile.replace(path(directory), keys.map { "\($0)\n" }.joined())
  }
}
