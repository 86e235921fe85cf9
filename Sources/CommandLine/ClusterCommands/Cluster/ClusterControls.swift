import CommandSupport
import Foundation
import Reports
import RialtoClient

/// The actions behind the live page's buttons for a local cluster. They run `rialto cluster`, as a person would.
///
/// Each command is a process of its own, so it finishes even if it kills or pauses the node that started it.
package struct ClusterControls: DemoCluster {
  let path: String

  package init(path: String) { self.path = path }

  private var directory: ClusterDirectory { ClusterDirectory(path: path) }

  package func nodes() -> [DemoNode] { directory.demoNodes }

  package func perform(_ action: DemoAction) async throws -> String {
    switch action {
    case .kill(let name): try await run(["kill"], known(name))
    case .pause(let name): try await run(["pause"], known(name))
    case .corrupt(let name): try await run(["corrupt", "--kind", Corruption.bitflipBook.name], known(name))
    case .cut(let names): try await run(["partition"], others(than: names) + "/" + names)
    case .add: try await run(["add"], directory.unusedName())
    case .heal: try await heal()
    }
  }

  private func heal() async throws -> String {
    var done: [String] = []
    for node in nodes() where node.isPaused { done.append(try await run(["resume"], node.name)) }
    for node in nodes() where node.address == nil { done.append(try await run(["restart"], node.name)) }
    return (done + [try await run(["heal"])]).joined(separator: "; ")
  }

  private func known(_ name: String) throws -> String {
    try directory.knows(name)
    return name
  }

  private func others(than names: String) throws -> String {
    let side = try names.components(separatedBy: ",").map { try known($0) }
    let others = try directory.settings().names.filter { !side.contains($0) }
    guard !others.isEmpty else { throw CommandError("there is no other node, so \(names) cannot be cut off") }
    return others.joined(separator: ",")
  }

  /// - Returns: what the command printed.
  /// - Throws: the same, if it failed.
  private func run(_ command: [String], _ operand: String? = nil) async throws -> String {
    let arguments = ["cluster"] + command + ["--dir", path] + (operand.map { ["--", $0] } ?? [])
    let program = URL(fileURLWithPath: try Program.rialto.path())
    return try await withCheckedThrowingContinuation { continuation in
      Thread.detachNewThread { continuation.resume(with: Result { try Self.output(of: program, arguments) }) }
    }
  }

  private static func output(of program: URL, _ arguments: [String]) throws -> String {
    let (process, pipe) = (Process(), Pipe())
    process.executableURL = program
    process.arguments = arguments
    process.standardInput = FileHandle.nullDevice
    process.standardOutput = pipe
    process.standardError = pipe
    try process.run()
    let bytes = try pipe.fileHandleForReading.readToEnd() ?? Data()
    process.waitUntilExit()
    let text = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
      .map { $0.trimmingCharacters(in: .whitespaces) }.joined(separator: "; ")
    guard process.terminationStatus == 0 else { throw CommandError(String(text.trimmingPrefix("error: "))) }
    return text
  }
}
