import ArgumentParser
import CommandSupport
import RialtoClient

/// The argument of `leave --from`: selects and removes the highest-numbered nodes before a scale-down, such as that of
/// a StatefulSet.
struct ScaleDown: ExpressibleByArgument {
  private struct Leaver {
    var name: String
    /// Nil if the node is down.
    var address: Address?
  }

  private let stem: Substring
  private let first: UInt

  /// - Parameter name: of the first node that leaves, such as `rialto-3`.
  /// - Returns: nil if the name does not end in a number.
  init?(argument name: String) {
    guard let parts = Self.split(name) else { return nil }
    (stem, first) = parts
  }

  private static func split(_ name: String) -> (stem: Substring, number: UInt)? {
    let digits = name.reversed().prefix { $0.isASCII && $0.isNumber }.count
    return UInt(name.suffix(digits)).map { (name.dropLast(digits), $0) }
  }

  private func includes(_ name: String) -> Bool {
    Self.split(name).map { $0.stem == stem && $0.number >= first } ?? false
  }

  /// The nodes that are down come first, so that the running members are a majority after every step.
  /// - Parameter status: of a member that stays.
  /// - Throws: `CommandError` if the members that stay could not continue.
  private func leavers(seenBy status: NodeStatus) throws -> [Leaver] {
    guard !includes(status.name), status.members.contains(status.name) else {
      throw CommandError("\(status.name) is not among the members that stay", advice: "Give --to one of those.")
    }
    let running = status.peers.filter(\.connected)
    let known = Set(status.members + status.dropped.map(\.name))
    let all = known.filter(includes).sorted(by: >).map { name in
      let peer = status.members.contains(name) ? running.first { $0.name == name } : nil
      return Leaver(name: name, address: peer.flatMap { Address($0.address) })
    }
    let staying = status.members.filter { !includes($0) }
    let down = staying.filter { name in name != status.name && !running.contains { $0.name == name } }
    guard all.isEmpty || down.count * 2 < staying.count else {
      throw CommandError(
        "the members that stay would have no majority without \(down.joined(separator: ", "))",
        advice: "Start them first. No node has left.")
    }
    return all.filter { $0.address == nil } + all.filter { $0.address != nil }
  }

  /// Removes one node after the other, and stops at the first that stays.
  /// - Parameter report: called for each node, with the reason if it stays.
  func run(at client: RialtoClient, report: (String, RequestRefusal?) throws -> Void) async throws {
    let leavers = try leavers(seenBy: try await client.briefStatus())
    if leavers.isEmpty { Output.note("no member is named \(stem)\(first) or has a higher number") }
    for leaver in leavers {
      guard let address = leaver.address else {
        try report(leaver.name, try await LeaveRequest.leave(for: leaver.name, at: client))
        continue
      }
      let own = try await NodeConnector.connect(to: address, cluster: client.clusterID)
      // Addresses of pods are used again.
      guard own.welcome.nodeName == leaver.name else {
        throw CommandError("\(leaver.name) is no longer at \(address)", advice: "Run the command again.")
      }
      try report(leaver.name, try await LeaveRequest.leave(own))
    }
  }
}
