import ArgumentParser

package struct DirectoryOption: ParsableArguments {
  @Option(
    help: """
      Directory of the cluster. (default: RIALTO_CLUSTER, or rialto-cluster; if neither exists, a running `rialto \
      demo`, except for `peer`, `up` and `down`)
      """, transform: Self.plain)
  package var dir: String?
  package var directory: ClusterDirectory { get throws { try (dir.map(ClusterDirectory.init) ?? .local).select() } }
  /// For commands that create or stop a whole cluster: they never fall back on a demo.
  package var directoryWithoutDemo: ClusterDirectory { (dir.map(ClusterDirectory.init) ?? .usual).select() }

  package init() {}

  /// The cluster, which no other command changes until this one ends.
  /// - Throws: `CommandError` if there is none, or if it lacks one of these nodes.
  package func claimed(_ names: [String] = []) throws -> ClusterDirectory {
    let directory = try directory
    try directory.claim()
    for name in names { try directory.knows(name) }
    return directory
  }

  @Sendable package static func plain(_ text: String) throws -> String {
    guard !text.isEmpty else { throw ValidationError("--dir is empty; name a directory, or leave it out.") }
    return ClusterDirectory.plain(text)
  }
}
