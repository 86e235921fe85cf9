import Foundation
import Testing
import Wire

/// A cluster as people use it: `rialto cluster` starts nodes in the background, and separate commands control them.
public struct BackgroundCluster: Sendable {
  private let folder: TemporaryDirectory
  /// Every command has to cope with the space.
  public var path: String { folder.path + "/my cluster" }

  private func start(_ arguments: [String]) throws -> RialtoProcess {
    try RialtoProcess(["cluster"] + arguments + ["--dir", path])
  }

  /// Starts a command of `rialto cluster`.
  public func start(_ arguments: String...) throws -> RialtoProcess { try start(arguments) }

  /// Runs a command of `rialto cluster` to its end.
  public func run(_ arguments: String...) async throws -> CommandOutcome { try await start(arguments).outcome() }

  /// Runs any command of `rialto` and expects its exit code. It gets no `--to`, and so finds the cluster itself.
  @discardableResult
  public func command(_ line: String, code: Int32 = 0) async throws -> CommandOutcome {
    let run = try await shell("RIALTO_CLUSTER=\"$1\" \"$0\" \(line)", [path])
    #expect(run.code == code, "\(line): \(run)")
    return run
  }

  /// Where a node listens.
  public func address(_ name: String) throws -> Address {
    let file = try String(contentsOfFile: "\(path)/\(name)/running.json", encoding: .utf8)
    return try #require((file.jsonLines().first?["address"] as? String).flatMap { Address($0) }, "\(file)")
  }

  private func readyCount() async throws -> Int {
    let said = try await run("status", "--json").output.jsonLines()
    let nodes = said.first?["nodes"] as? [[String: Any]] ?? []
    return nodes.filter { $0["ready"] as? Bool == true }.count
  }

  /// Runs `body`, then ends the cluster and removes its directory.
  /// - Parameter nodes: how many take orders at the beginning; nil if `body` starts them.
  public static func with(nodes: Int? = nil, _ body: (BackgroundCluster) async throws -> Void) async throws {
    let cluster = BackgroundCluster(folder: try TemporaryDirectory())
    try await attempt {
      if let nodes {
        // A busy machine must not drop a writer.
        let up = try await cluster.run("up", "--nodes", "\(nodes)", "--drop-after", "1m")
        try #require(up.code == 0, "\(up)")
        // `up` has waited until they listen, not until they have heard of each other.
        try await eventually("all nodes take orders") { try await cluster.readyCount() == nodes }
      }
      try await body(cluster)
    } finally: {
      let down = try await cluster.run("down", "--remove")
      #expect(down.code == 0 && !FileManager.default.fileExists(atPath: cluster.path), "\(down)")
    }
  }
}
