import CommandSupport
import Foundation
import Inspect
import Reports
import RialtoClient
import Storage

/// Finds and opens the replicas that `diff` compares.
extension ClusterDiff {
  struct Participant {
    var name: String
    /// Nil if it cannot be compared.
    var source: (any ReplicaSource)?
    var obstacle = ""
    /// Its data directory, if that is known.
    var directory: String?
    /// The local cluster, if the replica is a node of it.
    var home: ClusterDirectory?
    /// Equal for all names of one replica: a node's id, or the device and inode of a database.
    var identity: String?
    /// The id of the node that is running on this directory.
    var owner: String?
    /// What is wrong with its files, if they cannot be compared for that reason.
    var damage: (reason: ClusterVerdict.Reason, cause: String)?

    var isRunning: Bool { source?.isStored == false }
  }

  /// The local cluster, if the request means that and none of its nodes is running.
  static func stoppedCluster(_ request: Request) throws -> ClusterDirectory? {
    guard request.isWhole, request.addresses.isEmpty, request.contacts == nil,
      try ClusterDirectory.hostNodeInstead() == nil
    else { return nil }
    let local = try ClusterDirectory.local
    let nodes = local.demoNodes
    return !nodes.isEmpty && nodes.allSatisfy { $0.address == nil } ? local : nil
  }

  mutating func connect() async throws {
    var rest = cluster?.nodes ?? []
    for place in request.places {
      var one: Participant
      switch place {
      case .directory(let path): one = try open(path, as: path)
      case .node(let address):
        one = await connect(to: address, cluster?.nodes.first { $0.address == address })
        one.identity = try? await (one.source as? NodeSource)?.client.briefStatus().nodeID
        // The cluster may know the node by another address.
        let index = rest.firstIndex { $0.address == address } ?? rest.firstIndex { $0.name == one.name }
        if let index { rest.remove(at: index) }
      }
      guard let first = participants.first(where: { $0.identity != nil && $0.identity == one.identity }) else {
        participants.append(one)
        continue
      }
      notes.append(first.name == one.name ? "\(one.name) is named twice" : "\(one.name) is the same as \(first.name)")
      await (one.source as? NodeSource)?.client.close()
    }
    guard request.isWhole else {
      notes += participants.compactMap { directory in
        participants.first { directory.owner != nil && $0.identity == directory.owner }
          .map { "\(directory.name) is the directory of \($0.name)" }
      }
      return
    }
    var others: [Participant] = []
    if let stopped {
      for node in stopped.demoNodes { others.append(open(node: node.name, of: stopped)) }
    }
    for node in rest {
      if node.state == .down, let home = try? ClusterDirectory.local {
        others.append(open(node: node.name, of: home))
      } else {
        others.append(await connect(to: node.address, node))
      }
    }
    others.removeAll { other in other.identity != nil && participants.contains { $0.identity == other.identity } }
    participants += others.filter(\.isRunning) + others.filter { $0.source?.isStored == true }
    participants += others.filter { $0.source == nil }
  }

  /// How many different replicas can be compared. A node and its own directory are one.
  var replicaCount: Int {
    participants.count { one in
      one.source != nil && !participants.contains { one.owner != nil && $0.identity == one.owner }
    }
  }

  private func open(_ path: String, as name: String) throws -> Participant {
    var participant = Participant(name: name, obstacle: "its files are damaged", directory: path)
    var status = stat()
    if stat(path + "/" + Store.fileName, &status) == 0 { participant.identity = "\(status.st_dev):\(status.st_ino)" }
    do {
      let file = try NodeFile(path, genesis: try DataDirectory.genesis(request.genesis, near: path))
      if Store.isInUse(directory: path) {
        participant.owner = file.store.identity.node.description
      } else if file.store.journalFault?.needsSalvage == true {
        participant.damage = (.log, "a commit in its journal is damaged")
        return participant
      } else {
        try file.store.checkIndexes()
      }
      participant.source = try DirectorySource(file, label: name)
    } catch {
      guard Inconclusive(error).damagedPages != nil else { throw error }
      participant.damage = (.log, "pages of its file \(Store.fileName) are damaged")
    }
    return participant
  }

  /// The directory of a local cluster's node that is not running.
  private mutating func open(node name: String, of home: ClusterDirectory) -> Participant {
    let path = home.node(name).path
    guard !home.node(name).isInUse else { return Participant(name: name, obstacle: "it is starting or stopping") }
    var participant = Participant(name: name, obstacle: "it has no database", directory: path)
    if !FileManager.default.fileExists(atPath: path + "/" + Store.fileName) {
      participant.damage = (.lostData, "it lost data: \(path)/\(Store.fileName) does not exist")
    } else {
      do { participant = try open(path, as: name) } catch {
        participant.obstacle = "\(error)"
        notes.append("\(name) was not compared: \(error)")
      }
    }
    participant.home = home
    return participant
  }

  private mutating func connect(to address: Address?, _ node: ClusterReport.Node?) async -> Participant {
    let name = node?.name ?? address?.description ?? ""
    guard let address, node == nil || node?.state == .up else {
      return Participant(name: name, obstacle: node?.failure ?? "it is down or cut off")
    }
    // It would answer only once it has caught up.
    if let node, node.verdict == .behind || node.reading?.status.isSyncStalled == true {
      return Participant(name: name, obstacle: "it is behind")
    }
    do {
      let source = try await NodeSource(connectingTo: address)
      let home = (try? ClusterDirectory.local).flatMap { local in
        local.demoNodes.contains { $0.name == source.label && $0.address == address } ? local : nil
      }
      return Participant(name: source.label, source: source, directory: home?.node(source.label).path, home: home)
    } catch {
      wasInterrupted = true
      return Participant(name: name, obstacle: "\(error)")
    }
  }
}
