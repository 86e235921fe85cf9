import ArgumentParser
import CommandSupport
import Foundation
import OperatorCommands
import RialtoClient
import Storage
import Workloads

extension ClusterCommand {
  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "add", abstract: "Add a node to a background cluster.",
      discussion: """
        The node fetches the history, takes the join mutex, and becomes a member one view change later. The cluster \
        accepts orders the whole time.

        Example:
          rialto cluster add n4
        """)
    @Argument(help: "Its name, such as n4.") var name: String
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let directory = try place.directory
      guard try !directory.running().isEmpty else { throw directory.nothingRuns }
      try directory.add(name)
      let started = ContinuousClock.now
      let process: StartedNode
      do {
        process = try await directory.start(name, attached: false)
      } catch {
        try directory.remove(name)
        throw error
      }
      let status = try await ClusterCommand.waitForMembership(
        RunningNode(name: name, address: process.address, pid: process.pid))
      let took = (ContinuousClock.now - started).microseconds / 1_000
      Output.result(
        "\(name) listens on \(process.places), a member of view \(status.view) after \(took) ms: "
          + status.members.joined(separator: ", "))
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove", abstract: "Remove a node from a background cluster and stop it; its files stay.",
      discussion: """
        The node leaves as with `rialto leave`: its orders become final first, and no timeout is needed. The command \
        then checks that a remaining node holds all those orders. The last node cannot be removed.

        Exit codes: 0 it has left; 1 it is still a member, or has orders that no other node has; 2 error.
        """)
    @Argument(help: "The node, such as n2.") var name: String
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let directory = try place.directory
      try directory.knows(name)
      // One after the other: of the last two, each would rely on the other.
      let lock = try FileLock.acquire(directory.path + "/remove.lock")
      defer { lock.release() }
      try directory.knows(name)
      try directory.mayRemove(name)
      if let running = directory.node(name).running {
        let client = try await ClusterCommand.answering(running)
        if let refusal = try await LeaveRequest.leave(client) {
          throw ExitCode.notGood(
            "\(name) could not leave: \(refusal.text)",
            advice: "`rialto cluster status --dir \(directory.path)` shows the running nodes.")
        }
        try await ProcessTable.waitForEnd(running.pid, seconds: 10)
      }
      if let obstacle = try await RemovalCheck(name: name, directory: directory).obstacle() {
        throw ExitCode.notGood(obstacle.message, advice: obstacle.advice)
      }
      try directory.remove(name)
      Output.result("\(name) has left; its files stay in \(directory.node(name).path)")
    }
  }

  struct Pause: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "pause", abstract: "Pause a node of a background cluster with SIGSTOP.",
      discussion: """
        As soon as the paused node delays an order, the other nodes drop it as a writer and continue without it. It \
        stays a member. Once resumed, it catches up and accepts orders again after about a second.
        """)
    @Argument(help: "The node, such as n2.") var name: String
    @OptionGroup var place: DirectoryOption

    func run() throws {
      let node = try place.directory.signal(name, SIGSTOP)
      // On a busy machine that takes a moment.
      for _ in 0..<500 where !ProcessTable.isStopped(node.pid) { Thread.sleep(forTimeInterval: 0.001) }
      Output.result("\(name) is paused")
    }
  }

  struct Resume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "resume", abstract: "Resume a paused node.",
      discussion: "The node learns of any partition that began or ended while it was paused.")
    @Argument(help: "The node, such as n2.") var name: String
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let node = try place.directory.signal(name, SIGCONT)
      try await ClusterCommand.reportMissedPartition(node, place.directory)
      Output.result("\(name) is resumed")
    }
  }

  /// Connects first, because a paused process cannot leave.
  private static func answering(_ node: RunningNode) async throws -> RialtoClient {
    do {
      return try await node.connect()
    } catch {
      throw CommandError(
        "\(node.name) does not answer, so nothing was changed: \(error)",
        advice: "If it was paused, resume it first: `rialto cluster resume \(node.name)`.")
    }
  }

  private static func waitForMembership(_ node: RunningNode) async throws -> NodeStatus {
    let wait = StatusWait(seconds: 15) { try await node.connect() }
    let (client, member) = try await wait.until { $0.origin != nil && $0.ready }
    await client.close()
    if let member { return member }
    throw CommandError(
      "the node is running but has not joined after 15 s",
      advice: "Check with `rialto cluster status` that a majority is running.")
  }
}
