/// The file `last-backup` in a node's directory: when its newest backup began, in milliseconds since 1970.
package struct LastBackupFile: Sendable {
  package static let name = "last-backup"

  private let path: String

  package init(in directory: String) { path = directory + "/" + Self.name }

  /// - Returns: 0 if the file is missing or damaged.
  package func load() -> UInt64 { (try? TextFile.read(path)).flatMap { UInt64(TextFile.trimmed($0)) } ?? 0 }

  package func save(_ milliseconds: UInt64) throws(StartError) { try SecretFile.replace(path, "\(milliseconds)\n") }
}
