import ArgumentParser
import CommandSupport
import Foundation
import Provisioning
import RialtoClient

extension ClusterCommand {
  struct Partition: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "partition",
      abstract: "Split a background cluster into groups that cannot reach each other.",
      discussion: """
        Slashes separate the groups. Nodes in no group can reach all others. With --one-way there are two groups, and \
        only messages from the first to the second are lost. A node drops a silent connection after two seconds, as on \
        a real network; until then the other direction works.

        The partition replaces an earlier one and lasts until `rialto cluster heal`. Each node enforces it by itself \
        (with --one-way, only the second group does). A restarted node forgets it, but stays isolated from the nodes \
        that still enforce it. A paused node learns of it at `rialto cluster resume`.

        Examples:
          rialto cluster partition n1,n2/n3
          rialto cluster partition n1/n2 --one-way
          rialto cluster heal

        Exit codes: 0 every running node enforces it, or will once resumed; 2 error.
        """)
    @Argument(help: ArgumentHelp("Node names separated by commas, groups by slashes.", valueName: "n1,n2/n3"))
    var groups: String
    @Flag(help: "Lose only the messages from the first group to the second.") var oneWay = false
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let groups = try PartitionPlan.groups(groups, isOneWay: oneWay)
      _ = try place.claimed(groups.flatMap { $0 })
      let plan = PartitionPlan(groups: groups, isOneWay: oneWay)
      let (nodes, paused) = try await ClusterCommand.apply(plan, place)
      for node in nodes { await node.client.close() }
      let text = groups.map { $0.joined(separator: ", ") }
      Output.result(
        oneWay ? "messages from \(text[0]) to \(text[1]) are lost" : "partitioned: " + text.joined(separator: " | "))
      ClusterCommand.show(ofPaused: paused)
    }
  }

  struct Heal: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "heal", abstract: "End the partition of a background cluster.",
      discussion: """
        Waits up to \(HealProgress.secondsMax) seconds until the running nodes are connected and new entries become \
        final. Meanwhile, a node that the others had dropped catches up and resubmits its orders. A paused node \
        learns of the change at `rialto cluster resume`.

        Exit codes: 0 every running node has ended the partition, or will once resumed; 2 error.
        """)
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let (nodes, paused) = try await ClusterCommand.apply(PartitionPlan(groups: [], isOneWay: false), place)
      // Other commands may change the cluster while this one waits.
      let directory = try place.directory
      directory.release()
      if let obstacle = try await HealProgress(nodes: nodes).obstacle() {
        Output.result(
          "the partition is over, but after \(HealProgress.secondsMax) s \(obstacle); "
            + "see `rialto cluster status\(directory.option)`")
      } else {
        Output.result("all nodes are connected, and new entries become final")
      }
      for node in nodes { await node.client.close() }
      ClusterCommand.show(ofPaused: paused)
    }
  }

  /// Tells every node that runs from whom it is cut off, and takes note of it for those that are paused.
  /// - Returns: the former, connected, and the names of the latter.
  private static func apply(
    _ plan: PartitionPlan, _ place: DirectoryOption
  ) async throws -> (reported: [HealProgress.Node], paused: [String]) {
    let directory = try place.claimed()
    let running = try directory.running()
    guard !running.isEmpty else { throw directory.nothingRuns }
    let paused = running.filter { ProcessTable.isStopped($0.pid) }
    var nodes: [HealProgress.Node] = []
    for node in running where !paused.contains(node) {
      do {
        nodes.append((node.name, try await node.connect()))
      } catch {
        throw CommandError("\(node.name) does not answer, so nothing was changed: \(error)")
      }
    }
    for node in running {
      // This plan replaces any that a node missed earlier.
      try note(paused.contains(node) ? plan : nil, missedBy: node, directory)
    }
    try await directory.enforce([plan], at: nodes)
    return (nodes, paused.map(\.name))
  }

  private static func show(ofPaused names: [String]) {
    for name in names { Output.result("\(name) is paused: `rialto cluster resume \(name)` will notify it") }
  }

  /// Tells a resumed node about a partition that began or ended while it was paused.
  static func reportMissedPartition(_ node: RunningNode, _ directory: ClusterDirectory) async throws {
    guard let plan = node.missedPartition else { return }
    try directory.claim()
    do {
      let client = try await node.connect()
      try await directory.enforce([plan], at: [(node.name, client)])
      await client.close()
    } catch {
      throw CommandError(
        "\(node.name) was resumed, but could not be notified of the partition: \(error)",
        advice: "Try again with `rialto cluster resume \(node.name)`.")
    }
    try note(nil, missedBy: node, directory)
  }

  private static func note(_ plan: PartitionPlan?, missedBy node: RunningNode, _ directory: ClusterDirectory) throws {
    guard node.missedPartition != plan else { return }
    var node = node
    node.missedPartition = plan
    try directory.node(node.name).writeRunning(node)
  }
}

extension ClusterDirectory {
  /// The smallest side goes first. Otherwise its nodes would lose their links one by one, and could have a writer of
  /// the majority dropped while they still hear the others.
  func enforce(_ plans: [PartitionPlan], at nodes: [HealProgress.Node]) async throws {
    let faults = try nodes.map { (client: $0.client, cuts: try cuts(of: $0.name, in: plans)) }
    for (client, cuts) in faults.sorted(by: { $0.cuts.count > $1.cuts.count }) { try await client.inject(.links(cuts)) }
  }

  /// From whom the partitions cut a node off. Others need not run for that, but must have been started once.
  private func cuts(of name: String, in plans: [PartitionPlan]) throws -> [CutLink] {
    let links = try plans.flatMap { $0.cuts(of: name) }.compactMap { cut -> CutLink? in
      let path = node(cut.name).keyPath
      guard FileManager.default.fileExists(atPath: path) else { return nil }
      return CutLink(node: try KeyFile.load(path).publicKey.nodeID, direction: cut.direction)
    }
    // Of two cuts of one link, a node keeps the first.
    return Set(links).sorted { $0.direction == .both && $1.direction != .both }
  }
}
