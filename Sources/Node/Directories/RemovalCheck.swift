import Foundation
import Inspect
import Membership
import Provisioning
import RialtoClient
import Storage

/// Checks that a stopped node of a background cluster may be forgotten: its log must have ended at the
/// others, and they must hold every order that it accepted.
///
/// A node that asks to leave is not always let go: it may be cut off, or there may be no majority. Then what it
/// accepted last is on its disk and nowhere else.
package struct RemovalCheck {
  /// How long to wait for a view without the node. At the latest, the others drop it after three seconds of silence.
  private static let waitSeconds = 5
  private static let answerMilliseconds: Int64 = 1_000

  private let name: String
  private let directory: ClusterDirectory

  package init(name: String, directory: ClusterDirectory) { (self.name, self.directory) = (name, directory) }

  /// Checks the node's orders, and then has the others record that it has left.
  /// - Returns: why the node must not be removed, with advice; nil if it may be.
  /// - Throws: if the files or settings cannot be read.
  package func obstacle() async throws -> CommandError? {
    if let obstacle = try await obstacleOfOrders() { return obstacle }
    if try await record() { return nil }
    return CommandError(
      "\(name) is still a member: no majority has removed it",
      advice: "`rialto cluster status\(directory.option)` shows the running nodes.")
  }

  private func obstacleOfOrders() async throws -> CommandError? {
    let path = directory.node(name).path
    guard FileManager.default.fileExists(atPath: path + "/" + Store.fileName) else { return try await obstacleOfLost() }
    let file = try NodeFile(path, genesis: try GenesisFile.load(directory.genesisPath))
    guard let index = file.origins.lastIndex(where: { $0.origin.node == file.store.identity.node }) else { return nil }
    let origin = OriginIndex(UInt32(index))
    if let held = try await others({ await held(of: origin, by: $0) }) {
      guard let lost = try order(of: origin, after: held, in: file) else { return nil }
      return CommandError(
        "\(name) was dropped before it had left, and order \(lost) is only on its disk",
        advice: "Its files stay, and it was not removed. " + again)
    }
    if directory.isShared {
      return CommandError(
        "no other member confirms that \(name) has left, and that it has the orders of \(name)",
        advice: "Its files stay; `rialto peer\(directory.option)` resumes it.")
    }
    return CommandError(
      "\(name) could not leave: it exited but is still a member",
      advice: "Its files stay, and it was not removed. Is a majority running and connected? "
        + "`rialto cluster status --dir \(directory.path)` shows it. " + again)
  }

  /// Has the others remove the node and stop missing it: a node that had died could not ask for that.
  /// - Returns: whether they have.
  private func record() async throws -> Bool {
    try await others { node -> Bool? in
      guard let status = await status(of: node), status.origin != nil else { return nil }
      guard status.members.contains(name) || status.dropped.contains(where: { $0.name == name }) else {
        return true
      }
      return try await LeaveRequest.leave(for: name, at: connect(to: node)) == nil ? true : nil
    } ?? false
  }

  /// A node without a file has accepted no orders, unless the file was deleted.
  private func obstacleOfLost() async throws -> CommandError? {
    let isGone = try await others { await status(of: $0).map(isWriter) == false ? true : nil }
    if isGone != nil { return nil }
    return CommandError(
      "\(name) is still a member, but its files are gone",
      advice: "A majority of the members must be running. They drop it within seconds, and then it can be "
        + "removed. `rialto cluster status\(directory.option)` shows the running nodes.")
  }

  /// The first answer from another node; nil if none comes in time.
  private func others<Value>(_ ask: (Address) async throws -> Value?) async throws -> Value? {
    try await poll(seconds: Self.waitSeconds, everyMilliseconds: 50) {
      let local = try directory.running().filter { $0.name != name }.compactMap { Address($0.address) }
      for node in ClusterDirectory.distinct(local + directory.members(knownTo: name) + directory.contacts) {
        if let value = try await ask(node) { return value }
      }
      return nil
    }
  }

  private func connect(to address: Address, patienceMilliseconds: Int64 = 10_000) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: address, account: AccountID(1), name: "rialto", timeoutMilliseconds: patienceMilliseconds,
      requestTimeoutMilliseconds: patienceMilliseconds, credential: directory.credential)
  }

  private func status(of node: Address) async -> NodeStatus? {
    guard let client = try? await connect(to: node, patienceMilliseconds: Self.answerMilliseconds) else { return nil }
    let status = try? await client.statusWithAllLogs()
    await client.close()
    return status
  }

  private func isWriter(at status: NodeStatus) -> Bool { status.writers.contains(name) }

  private var again: String {
    "If there is a partition, end it with `rialto cluster heal --dir \(directory.path)`; then start it with "
      + "`rialto cluster restart \(name) --dir \(directory.path)`: it resubmits what the others lack, and can then be "
      + "removed."
  }

  /// How much of the origin's log `node` holds; nil while that log is open in its view.
  private func held(of origin: OriginIndex, by node: Address) async -> UInt64? {
    // A node that does not know the origin yet is still in an earlier view.
    guard let status = await status(of: node), origin.int < status.vector.count, status.origin != nil,
      !status.peers.contains(where: { $0.origin == origin.value }) || !isWriter(at: status)
    else { return nil }
    return status.vector[origin.int]
  }

  /// The first command that nobody else has, or that was void and has not been sent again; nil if there is none.
  private func order(of origin: OriginIndex, after held: UInt64, in file: NodeFile) throws -> Dot? {
    let key = ViewRecord.Key.resubmission
    if let record = try file.store.record(key.rawValue),
      case .resubmission(let void) = try ViewRecord(key: key, stored: record), let tail = void.tails.first
    {
      return Dot(origin: tail.origin, sequence: tail.next)
    }
    let last = file.store.heads[origin]?.sequence ?? 0
    for sequence in stride(from: held + 1, through: last, by: 1) {
      let dot = Dot(origin: origin, sequence: sequence)
      // Only commands can be lost: the other nodes publish the same checkpoints and fills.
      if case .command? = try file.entry(dot)?.payload { return dot }
    }
    return nil
  }
}
