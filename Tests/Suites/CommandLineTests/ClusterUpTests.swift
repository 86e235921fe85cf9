import Foundation
import Storage
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Commands
@testable import Directories

/// `rialto cluster up` and related commands, when they are interrupted or run concurrently.
@Suite(.takesTurns, .endsIfItHangs) struct ClusterUpTests {
  /// Nodes that run, by whatever command they were started.
  private func used(_ directory: ClusterDirectory) -> [String] {
    directory.nodesOnDisk().filter { directory.node($0).isInUse }.sorted()
  }

  /// Waits and keeps its thread: while other tests compute, a task that gave it up would go on seconds later.
  private func block(until isSo: () -> Bool) {
    let deadline = ContinuousClock.now + .seconds(Patience.seconds)
    while !isSo(), ContinuousClock.now < deadline { usleep(1_000) }
  }

  @Test func ofTwoAtOnceOneMakesTheCluster() async throws {
    try await BackgroundCluster.with { background in
      // Neither may be done before the other has begun.
      try background.directory.make(background.path)
      let lock = try FileLock.acquire(background.directory.lockPath)
      let both = try (0..<2).map { _ in try background.start("up", "--nodes", "2") }
      block { both.allSatisfy { !$0.isRunning || $0.errors.contains("waiting for it") } }
      lock.release()
      for process in both {
        let code = try await process.exitCode()
        #expect(code == 0, "\(process.errors)")
        #expect(process.output.hasPrefix("2 nodes run in"))
      }
      #expect(both.allSatisfy { $0.errors.contains("waiting for it") })
      try await eventually("all agree") { try await background.run("status").code == 0 }
      #expect(used(background.directory) == ["n1", "n2"])
    }
  }

  /// A killed process leaves a state from which the next one can continue.
  @Test(arguments: ["n1/key", "genesis.json", "settings.json", "n1/node.log", "n1/running.json"])
  func theNextCommandCompletesWhatAKilledOneBegan(_ file: String) async throws {
    try await BackgroundCluster.with { background in
      let killed = try background.start("up", "--nodes", "2")
      try await eventually("\(file) is there") { background.directory.exists(background.directory.path + "/" + file) }
      killed.signal(SIGKILL)
      _ = try await killed.exitCode()
      let next = try await background.run("up", "--nodes", "2")
      #expect(next.code == 0, "\(next.errors)")
      #expect(try background.directory.running().map(\.name) == ["n1", "n2"])
      try await eventually("all agree") { try await background.run("status").code == 0 }
      let down = try await background.run("down")
      #expect(down.output.hasPrefix("2 nodes stopped"), "\(down.output)\(down.errors)")
      #expect(used(background.directory).isEmpty)
    }
  }

  @Test func filesThatAKilledCommandLeftHalfWrittenAreRemovedToo() async throws {
    try await BackgroundCluster.with(nodes: 1) { background in
      for name in ["genesis.json.4242.partial", "settings.json.4242.partial"] {
        try #require(FileManager.default.createFile(atPath: background.directory.path + "/" + name, contents: nil))
      }
      let down = try await background.run("down", "--remove")
      #expect(down.code == 0 && !background.directory.exists(background.directory.path), "\(down)")
      #expect(try await background.run("up", "--nodes", "1").code == 0)
    }
  }

  @Test func anInterruptedOneEndsWhatItHasStarted() async throws {
    try await BackgroundCluster.with { background in
      let up = try background.start("up", "--nodes", "9")
      block { !up.isRunning || background.directory.exists(background.directory.path + "/n1/key") }
      up.signal(SIGINT)
      #expect(try await up.exitCode() == 1)
      #expect(up.errors.contains("interrupted"), "\(up.errors)")
      #expect(used(background.directory).isEmpty)
      let next = try await background.run("up")
      #expect(next.code == 0 && next.output.hasPrefix("9 nodes run"), "\(next.output)\(next.errors)")
      let order = try background.directory.running().map(\.name)
      #expect(order == ClusterDirectory.names(9))
    }
  }

  /// Whatever the command that started it ignores.
  @Test(arguments: [SIGHUP, SIGINT, SIGTERM]) func aNodeHearsSignals(_ number: Int32) async throws {
    try await BackgroundCluster.with { background in
      #expect(try await background.run("up", "--nodes", "1").code == 0)
      let process = try #require(background.directory.node("n1").process)
      try process.signal(number)
      try await eventually("the node ends") { !process.isAlive }
    }
  }

  @Test func theDemoQuotesTheLogThatItDeletes() async throws {
    try await BackgroundCluster.with { background in
      let directory = background.directory
      try directory.create(.init(nodes: 3, fanout: 3, seed: 0, logLevel: "info"))
      try Data("nothing".utf8).write(to: URL(fileURLWithPath: directory.node("n1").keyPath))
      let error = await #expect(throws: CommandError.self) {
        try await DemoRun.start(LocalCluster(directory: directory))
      }
      #expect(error?.quoted.isEmpty == false && error?.description.contains(directory.node("n1").logPath) == false)
    }
  }

  @Test func oneThatDoesNotStartIsNamedAndTheOthersRun() async throws {
    try await BackgroundCluster.with { background in
      let directory = background.directory
      try directory.create(.init(nodes: 3, fanout: 3, seed: 0, logLevel: "info"))
      let key = try Data(contentsOf: URL(fileURLWithPath: directory.node("n1").keyPath))
      try Data("nothing".utf8).write(to: URL(fileURLWithPath: directory.node("n1").keyPath))
      let up = try await background.run("up", "--json")
      #expect(up.code == 1)
      #expect(up.errors.contains("node n1 does not start"), "\(up.errors)")
      let said = try up.json()
      #expect((said["nodes"] as? [[String: Any]])?.compactMap { $0["name"] as? String } == ["n2", "n3"])
      #expect((said["failed"] as? [[String: Any]])?.compactMap { $0["name"] as? String } == ["n1"])
      try key.write(to: URL(fileURLWithPath: directory.node("n1").keyPath))
      let again = try await background.run("up")
      #expect(again.code == 0 && again.output.hasPrefix("3 nodes run"), "\(again.output)\(again.errors)")
    }
  }

  @Test func aNodeStartsIfItsOwnListenerGetsItsFormerHTTPPort() async throws {
    try await BackgroundCluster.with { background in
      #expect(try await background.run("up", "--nodes", "1").code == 0)
      #expect(try await background.run("down").code == 0)
      let former = try #require(background.directory.settings().httpAddresses?["n1"])
      let node = try await background.directory.start("n1", attached: false, further: ["--listen", former])
      #expect(node.address == former && node.http != nil && node.http != former)
    }
  }

  /// The number of a node that was killed belongs to a stranger later.
  @Test func strangersAreNeitherCountedNorSignalled() async throws {
    try await BackgroundCluster.with { background in
      let directory = background.directory
      #expect(try await background.run("up", "--nodes", "2").code == 0)
      #expect(try await background.run("kill", "n1").code == 0)
      let stranger = try RialtoProcess([], shell: "exec sleep 600")
      // As a node writes it that is killed: without a word about its end.
      let old = "{\"name\":\"n1\",\"address\":\"127.0.0.1:1\",\"pid\":\(stranger.pid)}"
      try Data(old.utf8).write(to: URL(fileURLWithPath: directory.node("n1").runningPath))
      #expect(try directory.running().map(\.name) == ["n2"])
      for command in ["kill", "pause", "resume"] {
        let refused = try await background.run(command, "n1")
        #expect(refused.code == 2 && refused.errors.contains("n1 is not running"), "\(refused.errors)")
      }
      #expect(try await background.run("down").output.hasPrefix("1 node stopped"))
      let up = try await background.run("up")
      #expect(up.code == 0 && up.output.hasPrefix("2 nodes run"), "\(up.errors)")
      #expect(try await background.run("down").output.hasPrefix("2 nodes stopped"))
      #expect(stranger.isRunning)
    }
  }
}

extension BackgroundCluster {
  var directory: ClusterDirectory { ClusterDirectory(path: path) }
}
