import Foundation
import Inspect
import Membership
import Provisioning
import Storage

package enum DataDirectory {
  /// Whether an argument names a directory, as against a file or an address.
  package static func isDirectory(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory.boolValue
  }

  /// The member list: the one that was given, else beside the node's file, else above it.
  package static func genesis(_ given: String?, near directory: String) throws -> Genesis? {
    if let given { return try GenesisFile.load(given) }
    return try GenesisFile.paths(near: directory).first.map { try GenesisFile.load($0) }
  }

  /// - Parameter warns: says so if the newest commits may be missing.
  package static func open(_ directory: String, genesis given: String?, warns: Bool = true) throws -> NodeFile {
    guard isDirectory(directory) else {
      throw CommandError("\(directory) is not a directory", advice: "give the data directory of a node")
    }
    let file = try NodeFile(directory, genesis: try genesis(given, near: directory))
    guard file.decision != nil else {
      throw CommandError(
        "\(directory): the cluster's members are unknown", advice: "Give the cluster's member list with --genesis.")
    }
    if warns, let fault = file.store.journalFault { Output.note("\(fault)") }
    for origin in warns ? file.earlyOrigins : [] {
      Output.note("origin \(origin) is in no view that this node has stored, so its entries are skipped")
    }
    return file
  }
}

extension ScratchLocation {
  /// Warns if the path is on a file system in memory.
  package static func warnIfInMemory(_ path: String) {
    guard isInMemory(path) else { return }
    Output.note("\(path) is in memory (tmpfs): syncs cost nothing there, and a restart of the machine empties it")
  }
}
