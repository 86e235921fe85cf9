import Foundation
import Membership
import Primitives
import Provisioning
import Storage

/// The progress of unpacking a backup.
package enum BackupProgress: Equatable, Sendable {
  /// The total is nil unless the source is a regular file.
  case reading(bytes: UInt64, total: UInt64?)
  case indexing(done: Int, total: Int)
}

package enum Backup {
  /// Rebuilds the files of the node that a backup came from, except its key.
  ///
  /// Afterwards `directory` has `node.sqlite` under that node's identity and without a journal, `genesis.json`, and
  /// `secure` and `accounts` where they apply. After an error the caller must discard the directory.
  /// - Parameters:
  ///   - source: a backup, `-` for stdin, or the directory of a stopped node. From a directory, all stored batches are
  ///     copied, including those in the journal.
  ///   - directory: is created if it does not exist.
  ///   - genesis: the member list, for a source directory that has none.
  ///   - dropsDamagedKeys: leaves out account keys that cannot be decoded, with a note in the summary.
  /// - Throws: `BackupError` if the source is damaged or truncated; `StoreError`.
  /// - Complexity: O(bytes), and a sort of each index; constant memory.
  package static func unpack(
    _ source: String, into directory: String, genesis: Genesis? = nil, dropsDamagedKeys: Bool = false,
    progress: (BackupProgress) -> Void = { _ in }
  ) throws -> BackupSummary {
    guard SecretFile.makeDirectory(directory) else {
      throw failure("cannot create \(directory)")
    }
    return try Store.withTemporaryFiles(in: directory) {
      var status = stat()
      if source != "-", stat(source, &status) == 0, status.st_mode & S_IFMT == S_IFDIR {
        let node = try BackupSource(stopped: source, genesis: genesis)
        return try unpack(name: source, total: nil, into: directory, dropsDamagedKeys, progress, node.next)
      }
      let name = source == "-" ? "stdin" : source
      let descriptor = source == "-" ? dup(STDIN_FILENO) : open(source, O_RDONLY | O_CLOEXEC)
      guard descriptor >= 0 else { throw failure("cannot read \(name)") }
      defer { close(descriptor) }
      let isFile = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
      let total = isFile ? UInt64(status.st_size) : nil
      return try unpack(name: name, total: total, into: directory, dropsDamagedKeys, progress) {
        try readSlice(descriptor, name: name)
      }
    }
  }

  private static func unpack(
    name: String, total: UInt64?, into directory: String, _ dropsDamagedKeys: Bool,
    _ progress: (BackupProgress) -> Void, _ next: () throws -> [UInt8]?
  ) throws -> BackupSummary {
    var decoder = BackupDecoder(name: name)
    var loader: TableLoader?
    do {
      while let bytes = try next() {
        try decoder.feed(bytes) { piece in
          switch piece {
          case .begin(let cluster, let node, let mark):
            let identity = StoreIdentity(cluster: cluster, node: node)
            loader = try TableLoader(directory: directory, identity: identity, mark: mark)
          case .table(let name, let columns): try loader?.add(.table(TableShape(name: name, columns: columns)))
          case .rows(let bytes): try loader?.add(.rows(bytes))
          case .accounts, .end: break
          }
        }
        progress(.reading(bytes: decoder.byteCount, total: total))
      }
    } catch let error as CodecError {
      throw decoder.unreadable(error)
    }
    var summary = try decoder.finish()
    if let damage = decoder.keyDamage {
      guard dropsDamagedKeys else {
        throw BackupError("\(damage). `rialto restore --unverified` restores all but the keys", isDamage: true)
      }
      summary.notes.append("the account keys are damaged, and are left out; add them again with `rialto account add`")
    } else if let accounts = decoder.accounts {
      try SecretFile.replace(directory + "/" + SecretFile.accountsName, bytes: accounts)
    }
    try loader?.finish(isSecure: summary.isSecure) { progress(.indexing(done: $0, total: $1)) }
    if summary.isSecure { try SecureFile(in: directory).create() }
    try SecretFile.replace(directory + "/genesis.json", bytes: GenesisFile.encode(summary.genesis))
    return summary
  }

  /// Nil unless a secure node's directory has account keys that cannot be decoded.
  package static func keyDamage(in directory: String) throws -> BackupError? {
    let path = directory + "/" + SecretFile.accountsName
    guard access(path, F_OK) == 0, SecureFile(in: directory).isRemembered else { return nil }
    return BackupError(keys: Array(try SecretFile.read(path)), of: directory)
  }

  /// Refuses to let a backup replace a file that holds what the new one lacks.
  ///
  /// That is a backup of another cluster, unless the new one's was restored from it, or one with more entries.
  /// - Complexity: O(bytes of the file).
  package static func expectReplaceable(_ path: String, by new: BackupSummary) throws {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw failure("cannot read \(path)") }
    defer { close(descriptor) }
    var decoder = BackupDecoder(name: path)
    var log = new.genesis.logID
    while let bytes = try readSlice(descriptor, name: path) {
      // Only the beginning of a damaged backup counts.
      do { try decoder.feed(bytes) { if case .begin(let id, _, _) = $0 { log = id } } } catch { break }
    }
    let (old, own) = (decoder.summary, new.genesis.clusterID)
    let cluster = old?.genesis.clusterID ?? own
    let advice = "it is kept. Give another name, or move it away"
    guard log == new.genesis.logID, cluster == own || new.genesis.earlierClusterIDs.contains(cluster) else {
      throw BackupError("\(path) is a backup of another cluster than \(own.prefix(16)), so \(advice)")
    }
    if let old, cluster == own, old.entries > new.entries {
      throw BackupError("\(path) holds more entries than this node has, so \(advice)")
    }
  }

  /// - Returns: nil at the end of the file.
  private static func readSlice(_ descriptor: Int32, name: String) throws -> [UInt8]? {
    var bytes = [UInt8](repeating: 0, count: BackupSource.sliceBytes)
    let count = read(descriptor, &bytes, BackupSource.sliceBytes)
    guard count >= 0 || errno == EINTR else { throw failure("cannot read \(name)") }
    bytes.removeLast(bytes.count - max(count, 0))
    return count == 0 ? nil : bytes
  }

  private static func failure(_ action: String) -> BackupError {
    BackupError("\(action): \(String(cString: strerror(errno)))")
  }
}
