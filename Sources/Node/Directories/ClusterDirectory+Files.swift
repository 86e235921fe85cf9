import Foundation
import Membership
import Provisioning

/// Creates and removes a cluster's directory. If either is interrupted, the next command completes it.
extension ClusterDirectory {
  /// `settings.json` is renamed to this when the removal of its cluster begins.
  private var removedPath: String { path + "/removed.json" }

  /// Makes keys, member list and settings. Ends what an interrupted command has begun: uses the keys that it has made,
  /// or removes what it has left.
  package func create(_ settings: Settings) throws {
    try exclusively(making: true) {
      guard !exists(settingsPath) else {
        throw CommandError("\(path) already holds a cluster", advice: "Name another --dir, or remove it.")
      }
      if exists(removedPath) { try removeFiles() }
      try expectNoOtherCluster()
      // The secret of an interrupted join would expose the new cluster.
      for file in sharingPaths where exists(file) { try FileManager.default.removeItem(atPath: file) }
      var members: [Genesis.Member] = []
      for name in Self.names(settings.nodes) {
        try make(node(name).path)
        members.append(
          Genesis.Member(
            publicKey: try KeyFile.loadOrCreate(node(name).keyPath).publicKey, name: name,
            token: try TokenFile.loadOrCreate(node(name).path)))
      }
      try OutputFile.write(GenesisFile.encode(Genesis(members: members)), to: genesisPath)
      // The settings come last, so their presence shows that the directory is complete.
      try write(settings)
    }
  }

  /// Refuses to overwrite another cluster's member list.
  private func expectNoOtherCluster() throws {
    guard exists(genesisPath) else { return }
    let members = try GenesisFile.load(genesisPath).members.map(\.name)
    guard members.allSatisfy(Self.names(members.count).contains),
      !(members + nodesOnDisk()).contains(where: { exists(node($0).storePath) })
    else {
      // Was made a moment ago, and says nothing here.
      try? FileManager.default.removeItem(atPath: lockPath)
      throw CommandError(
        "\(path) holds the nodes of another cluster: \(members.sorted(byName: \.self).joined(separator: ", "))",
        advice: "Name another --dir.")
    }
  }

  /// The settings; replaces damaged ones.
  /// - Returns: nil if there is no cluster, or less than a whole one: `create` completes it.
  package func recover() throws -> Settings? {
    try exclusively(making: true) {
      if let settings = try? settings() { return settings }
      guard exists(settingsPath) else { return nil }
      let members = try GenesisFile.load(genesisPath).members.map(\.name)
      var settings = Settings(nodes: members.count, fanout: 3, seed: 0, logLevel: "info")
      // Nodes that have joined are not in the member list, and all founders may have left.
      let joined = nodesOnDisk().filter { exists(node($0).storePath) && !LeftFile(in: node($0).path).exists }
      settings.names = Set(members.filter { exists(node($0).keyPath) } + joined).sorted(byName: \.self)
      note("\(settingsPath) was damaged; it was rebuilt from the member list, with default settings")
      try write(settings)
      return settings
    }
  }

  /// Removes the cluster's files, and the directory unless there are other files in it.
  package func removeAll() throws -> Bool {
    try exclusively {
      if exists(settingsPath), rename(settingsPath, removedPath) != 0 {
        throw Files.failure("\(path) cannot be removed")
      }
      try removeFiles()
      try? FileManager.default.removeItem(atPath: lockPath)
      return rmdir(path) == 0
    }
  }

  func removeFiles() throws {
    for name in nodesOnDisk() { try FileManager.default.removeItem(atPath: node(name).path) }
    // A command that was killed while it replaced a file has left the new one under another name.
    let partial = ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).map { path + "/" + $0 }
      .filter { $0.hasSuffix(".partial") && [genesisPath + ".", settingsPath + "."].contains(where: $0.hasPrefix) }
    let files = sharingPaths + [genesisPath, initiatorFolder, path + "/remove.lock", removedPath]
    for file in partial + files where exists(file) {
      try FileManager.default.removeItem(atPath: file)
    }
  }

  /// All nodes whose files are here, if the cluster has them or not: one that was removed from it has left its store,
  /// one that was being made its key and token at most.
  package func nodesOnDisk() -> [String] {
    let named = [settingsPath, removedPath].compactMap { FileManager.default.contents(atPath: $0) }
      .compactMap { try? JSONDecoder().decode(Settings.self, from: $0).names }.joined()
    let usual = Set(Self.names(Self.nodesMax))
    let found = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    return found.filter { name in
      let node = node(name)
      let files = try? FileManager.default.contentsOfDirectory(atPath: node.path)
      return named.contains(name) || exists(node.keyPath) && exists(node.storePath)
        || usual.contains(name) && files?.allSatisfy { $0.hasPrefix("key") || $0.hasPrefix(TokenFile.name) } == true
    }
  }

  /// Adds the files needed to start an existing member directory, as a cluster that lists only this node.
  package func adopt(_ name: String, key seed: [UInt8], genesis: Genesis) throws {
    try KeyFile.create(node(name).keyPath, seed: seed)
    try OutputFile.write(GenesisFile.encode(genesis), to: genesisPath)
    var settings = Settings(nodes: genesis.members.count, fanout: 3, seed: 1, logLevel: "info")
    settings.names = [name]
    try write(settings)
  }
}
