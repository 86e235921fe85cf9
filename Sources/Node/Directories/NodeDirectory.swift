import Foundation
import Primitives
import Provisioning
import Storage

/// The contents of `running.json`, in which a running node publishes its pid and addresses to local commands.
package struct RunningNode: Codable, Hashable {
  package var name: String
  package var address: String
  package var pid: Int32
  /// Where it answers HTTP and WebSocket; nil if it does not.
  package var http: String?
  /// Where it answers FIX; nil if it does not.
  package var fix: String?
  /// A partition that began or ended while the process was paused. It is delivered on resume.
  package var missedPartition: PartitionPlan?
  /// Where other hosts reach it; nil if it does not know.
  package var outsideAddress: String?
  /// The path of its key, if `--key` has named one.
  var key: String?
  /// The id of its cluster; nil while it has none, and in the records of earlier versions.
  var cluster: String?
  /// The namespaces in which `pid` and `address` have their meaning; nil in the records of earlier versions.
  var pidNamespace = ProcessTable.namespace("pid")
  var networkNamespace = ProcessTable.namespace("net")

  package init(
    name: String, address: String, pid: Int32, http: String? = nil, fix: String? = nil, outsideAddress: String? = nil,
    key: String? = nil, cluster: Hash256? = nil
  ) {
    (self.name, self.address, self.pid, self.http, self.fix) = (name, address, pid, http, fix)
    (self.outsideAddress, self.key, self.cluster) = (outsideAddress, key, cluster?.description)
  }

  /// Whether it runs in another container than this process, so that its pid here is another's or nobody's.
  var hasForeignPID: Bool { pidNamespace != nil && pidNamespace != ProcessTable.namespace("pid") }
}

package struct NodeDirectory {
  /// How often a node that is being started is asked whether it listens: for some 30 seconds.
  package static let startAsksMax = 3_000

  package var path: String

  package init(path: String) { self.path = path }

  package var genesisPath: String { path + "/genesis.json" }
  package var keyPath: String { path + "/key" }
  var runningPath: String { path + "/running.json" }
  package var logPath: String { path + "/node.log" }
  package var storePath: String { path + "/" + Store.fileName }
  package var lockPath: String { path + "/" + Store.lockFileName }

  package func writeRunning(_ running: RunningNode) throws {
    let data = try JSONEncoder().encode(running)
    try data.write(to: URL(fileURLWithPath: runningPath), options: .atomic)
  }

  /// Makes the directory if there is none, and takes other users' access off it.
  ///
  /// A directory that belongs to somebody else, or is shared like `/tmp`, keeps its mode. So the files that hold the
  /// ledger are restricted too.
  package func create(warn: (String) -> Void) throws {
    guard SecretFile.makeDirectory(path) else {
      throw Files.failure("cannot create the data directory \(path)", advice: "Choose another --data.")
    }
    let ledger = [Store.fileName + "-wal", Store.fileName, Salvager.damagedFileName, JournalFiles.directoryName]
    for place in [path] + ledger.map({ path + "/" + $0 }) {
      var status = stat()
      guard stat(place, &status) == 0, status.st_uid == geteuid(), status.st_mode & S_ISVTX == 0,
        status.st_mode & 0o077 != 0
      else { continue }
      // Some file systems have no modes.
      if chmod(place, status.st_mode & 0o7700) != 0 {
        warn("other users may be able to read \(place): \(String(cString: strerror(errno)))")
      }
    }
    // Kubernetes' `fsGroup` opens a volume's files to their group. What everybody can read stays so, and is refused.
    for place in [keyPath, path + "/" + TokenFile.name] {
      var status = stat()
      if stat(place, &status) == 0, status.st_mode & 0o777 == 0o660 { chmod(place, 0o600) }
    }
  }

  /// The key of the node that runs here, or else the directory's.
  package var runningKeyPath: String { running?.key ?? keyPath }

  /// The cluster of the node that runs here, or else of the directory's member list; nil if neither shows it.
  package var clusterID: Hash256? {
    running?.cluster.flatMap { Hash256(hex: $0) } ?? (try? GenesisFile.load(genesisPath))?.clusterID
  }

  /// Whether the node here knows a key as one of its cluster. Anybody may join an open cluster, so there every key is.
  package func trusts(_ key: PublicKey) -> Bool {
    if SecureFile(in: path).isOfOpenNode { return true }
    if let file = AddressFile.load(from: path) {
      return file.trusted?.contains(key.description) ?? (file.members[key.description] != nil)
    }
    return GenesisFile.paths(near: path).first.flatMap { try? GenesisFile.load($0) }?.founderName(of: key) != nil
  }

  package func removeRunning() { try? FileManager.default.removeItem(atPath: runningPath) }

  /// Removes the record of a node that has stopped, but not that of another node which has the directory by now.
  package func removeStaleRunning() { if !isInUse { removeRunning() } }

  /// The record of the running process; nil if there is none.
  ///
  /// The file may be stale and its pid reused, and a copy of the directory still names the
  /// original node. So the record counts only if the process has this directory's lock open.
  /// A process in another container cannot be found by its pid; it is enough that the lock is held.
  package var running: RunningNode? {
    guard let data = FileManager.default.contents(atPath: runningPath),
      var running = try? JSONDecoder().decode(RunningNode.self, from: data),
      running.hasForeignPID ? isInUse : ProcessTable.has(running.pid, open: lockPath) ?? isInUse
    else { return nil }
    if let outside = running.outsideAddress, running.networkNamespace != ProcessTable.namespace("net") {
      running.address = outside
    }
    return running
  }

  /// The running process, distinct from any later one with its pid.
  package var process: ProcessIdentity? {
    guard let running, !running.hasForeignPID, let process = ProcessIdentity(running.pid),
      self.running?.pid == process.pid
    else { return nil }
    return process
  }

  /// Whether any process works on the node's files: one that does not listen yet, too.
  package var isInUse: Bool { Store.isInUse(directory: path) }

  /// The record of the running process, once it listens.
  ///
  /// A command that was killed may have started it a moment ago.
  package func runningSoon() async throws -> RunningNode? {
    for _ in 0..<Self.startAsksMax {
      if let running { return running }
      guard isInUse else { return nil }
      try await Task.sleep(for: .milliseconds(10))
    }
    return nil
  }
}
