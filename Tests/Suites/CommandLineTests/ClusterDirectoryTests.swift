import Foundation
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Directories

/// The state that a local cluster's directory stores about its nodes.
@Suite(.takesTurns) struct ClusterDirectoryTests {
  private func withDirectory(_ nodes: Int, _ body: (ClusterDirectory) throws -> Void) throws {
    let folder = try TemporaryDirectory()
    let directory = ClusterDirectory(path: folder.path)
    try directory.create(.init(nodes: nodes, fanout: 3, seed: 1, logLevel: "info"))
    try body(directory)
  }

  @Test func whoChangesItAtOnceUndoesNothing() throws {
    try withDirectory(3) { directory in
      let names = (0..<64).map { "x\($0)" }
      DispatchQueue.concurrentPerform(iterations: names.count) { try? directory.add(names[$0]) }
      let added = try directory.settings().names
      #expect(Set(added) == Set(names + ["n1", "n2", "n3"]))
      DispatchQueue.concurrentPerform(iterations: names.count) { try? directory.remove(names[$0]) }
      let left = try directory.settings().names
      #expect(left == ["n1", "n2", "n3"])
    }
  }

  @Test func damageIsLeftAloneForTenMinutesAtMost() throws {
    let arguments = ["n1", "--kind", "bitflip-book", "--keep"]
    #expect(try ClusterCommand.Corrupt.parse(arguments + ["10m"]).keep?.milliseconds == 600_000)
    #expect(throws: (any Error).self) { try ClusterCommand.Corrupt.parse(arguments + ["20m"]) }
  }

  @Test func nobodyIsRemovedWithoutAnother() throws {
    try withDirectory(2) { directory in
      let idle = #expect(throws: CommandError.self) { try directory.mayRemove("n1") }
      #expect(idle?.advice?.contains("rialto cluster up") == true, "nobody runs who could let it go")
      try directory.remove("n1")
      let last = #expect(throws: CommandError.self) { try directory.mayRemove("n2") }
      #expect(last?.advice?.contains("rialto cluster down") == true)
    }
  }
}
