import Foundation
import Provisioning

/// The nodes of `rialto peer`, which choose their own names.
extension ClusterDirectory {
  /// The identity that a starting peer assumes: a node name, and whether it creates, resumes or joins the cluster.
  package struct Seat: Equatable, Sendable {
    package enum Role: Sendable { case founder, resumed, joiner }

    package var name: String
    package var role: Role
  }

  /// Founds the cluster, or picks a node that is not running, or else adds one.
  /// - Precondition: the cluster is claimed, and stays so until that node listens.
  package func takeSeat() throws -> Seat {
    guard let settings = try recover() else {
      var settings = Settings(nodes: 1, fanout: 3, seed: 0, logLevel: "info")
      settings.http = true
      try create(settings)
      return Seat(name: settings.names[0], role: .founder)
    }
    guard !settings.names.isEmpty || isShared else { throw noNodeLeft }
    let idle = settings.names.filter { !node($0).isInUse }.sorted(byName: \.self)
    if let name = idle.first(where: mayBeMember) ?? idle.first { return Seat(name: name, role: .resumed) }
    let name = try unusedName()
    try add(name)
    return Seat(name: name, role: .joiner)
  }

  /// A name for a new node. None is used twice: the orders of a peer that has left still trade under its name.
  /// - Throws: `CommandError` if the cluster is full.
  package func unusedName() throws -> String {
    let settings = try settings()
    guard settings.names.count < Self.nodesMax else {
      throw CommandError("a local cluster has at most \(Self.nodesMax) nodes")
    }
    return isShared ? Self.nameOnThisHost() : "n\(highestNumber(in: settings) + 1)"
  }

  /// Removes a node from the settings, and deletes its directory.
  package func delete(_ name: String) throws {
    try remember(members(knownTo: name))
    try change { settings in
      settings.highestNumber = highestNumber(in: settings)
      settings.names.removeAll { $0 == name }
      settings.nodePorts?[name] = nil
      settings.httpAddresses?[name] = nil
      settings.fixAddresses?[name] = nil
    }
    try FileManager.default.removeItem(atPath: node(name).path)
  }

  /// How many more members must run for a quorum; nil if members may run on other machines.
  package func nodesLackingForQuorum() throws -> Int? {
    if isShared { return nil }
    let members = try settings().names.filter(mayBeMember)
    return max(0, members.count / 2 + 1 - members.count { node($0).isInUse })
  }

  private func mayBeMember(_ name: String) -> Bool { !LeftFile(in: node(name).path).exists }

  private func highestNumber(in settings: Settings) -> Int {
    let names = settings.names + ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [])
    let numbers = names.compactMap { $0.hasPrefix("n") ? UInt32($0.dropFirst()).map(Int.init) : nil }
    return max(settings.highestNumber ?? 0, numbers.max() ?? 0)
  }
}
