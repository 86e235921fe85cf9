import EventLog
import Foundation
import Inspect
import Membership
import Primitives
import Provisioning
import Storage

/// Produces the bytes of a backup from a consistent point-in-time view of a node's data directory.
///
/// It copies the tables and columns that `StoreSchema` creates, so a new table needs no code here, and tables that
/// users have added are left out. It copies rows instead of pages: without indexes and free pages a backup is several
/// times smaller, and unpacking it runs no SQL from the backup. It includes the history tables, because a compacted log
/// cannot rebuild them. It does not compress, which would cost the node CPU time.
/// - Important: used from one thread at a time.
package final class BackupSource {
  static let sliceBytes = 128 << 10

  private enum Stage {
    case new
    /// The rest of the file `accounts`.
    case accounts(Data)
    case dumping(TableDump)
    case counting(CommandTally)
    case done
  }

  private let store: StoreReader
  private let view: ViewValue
  private let accounts: Data?
  /// Complete after the last slice.
  package private(set) var summary: BackupSummary
  /// The highest mark that the receiver can decode; nil if it knows all.
  package var markMax: FileMark?
  private var encoder = BackupEncoder()
  private var stage = Stage.new

  /// For a stopped node.
  /// - Parameter genesis: nil takes the member list in the directory, or above it.
  package convenience init(stopped directory: String, genesis: Genesis?) throws {
    guard !Store.isInUse(directory: directory) else {
      throw BackupError("a node is using \(directory); stop it, or take a backup of it with `rialto backup`")
    }
    guard access(directory + "/" + Store.fileName, F_OK) == 0 || errno == EACCES else {
      throw BackupError("\(directory) has no \(Store.fileName); give the data directory of a node")
    }
    guard let genesis = try genesis ?? GenesisFile.paths(near: directory).first.map(GenesisFile.load) else {
      guard access(directory, X_OK) == 0 else { throw StoreError.notReadable(path: directory) }
      throw BackupError("\(directory) has no member list; copy the cluster's genesis.json into it")
    }
    let isSecure = SecureFile(in: directory).isRemembered || Store.isMarkedSecure(directory: directory)
    try self.init(directory: directory, genesis: genesis, isSecure: isSecure)
  }

  package init(directory: String, genesis: Genesis, isSecure: Bool) throws {
    let file = try NodeFile(directory, genesis: genesis, holdingStill: false)
    store = file.store
    if let fault = store.journalFault, fault.needsSalvage { throw fault }
    try store.freeze()
    view = try (Decision.stored(store.record) ?? Decision(genesis: genesis)).value
    // Only a secure node has these secrets, and only there is every connection encrypted.
    let path = directory + "/" + SecretFile.accountsName
    accounts = isSecure && access(path, F_OK) == 0 ? try SecretFile.read(path) : nil
    summary = BackupSummary(
      genesis: genesis, isSecure: isSecure, nodeName: file.nodeName ?? "",
      takenMilliseconds: UInt64(max(0, Date().timeIntervalSince1970 * 1_000)), finalStamp: try file.finalStamp(),
      fills: store.counts().fills, notes: store.journalFault.map { ["\($0)"] } ?? [])
    if isSecure, accounts == nil, file.nodeName == nil {
      summary.notes.append(
        "an observer has no account keys unless it has the cluster secret, and it and the members run 0.8.0 or later; "
          + "this copy has none")
    } else if isSecure, accounts == nil {
      summary.notes.append("the node had no file `accounts`, so this copy has no keys of `rialto account`")
    }
    if let newest = try store.checkpoints().last?.checkpoint {
      (summary.checkpointNumber, summary.checkpointHash) = (newest.number, newest.hash)
      summary.fills = max(summary.fills, newest.fills)
    }
  }

  deinit { store.close() }

  /// Checks the account keys. Call it before `next`, unless the caller checks them itself.
  /// - Parameter areRequired: a running member has the file as soon as it knows the cluster's keys.
  package func checkKeys(of name: String, areRequired: Bool = false) throws(BackupError) {
    if let accounts, let damage = BackupError(keys: Array(accounts), of: name) { throw damage }
    guard areRequired, accounts == nil else { return }
    throw BackupError("\(name) has no file `accounts` with the account keys; retry, or back up another member")
  }

  private var logEnd: Stamp { summary.isCut ? summary.finalStamp : Stamp(.max) }

  /// Ends the log at the newest checkpoint, if nothing else in the file is ahead of it. Call it before `next`.
  /// - Parameter stamp: a timestamp that the checkpoint must cover.
  /// - Returns: false if the backup will hold all stored batches instead.
  package func cut(covering stamp: Stamp) throws -> Bool {
    let number = summary.checkpointNumber
    let end = number > 0 ? Checkpoint.lastStamp(number) : .zero
    guard max(stamp, store.historyPosition.stamp) <= end, store.snapshots.allSatisfy({ $0.number <= number })
    else { return false }
    // A view rests on entries that every member must hold.
    for (index, head) in view.base.enumerated() where head.sequence > 0 {
      if try store.lastBatch(of: OriginIndex(UInt32(index)), through: end).last < head.sequence { return false }
    }
    (summary.isCut, summary.finalStamp) = (true, end)
    return true
  }

  /// The next bytes, `sliceBytes` at most. Each call does a bounded amount of work, so a slice may be empty.
  /// - Returns: nil after the last slice.
  package func next() throws -> [UInt8]? {
    while encoder.count < Self.sliceBytes, try step() {}
    return isAtEnd ? nil : encoder.take(atMost: Self.sliceBytes)
  }

  package var isAtEnd: Bool { if case .done = stage { encoder.count == 0 } else { false } }

  /// - Returns: whether another step may follow in the same slice.
  private func step() throws -> Bool {
    switch stage {
    case .new:
      let (identity, mark) = (store.identity, try store.mark())
      try encoder.add(.begin(cluster: identity.cluster, node: identity.node, mark: min(mark, markMax ?? mark)))
      stage = try accounts.map(Stage.accounts) ?? beginDump()
    case .accounts(let rest):
      let part = rest.prefix(BackupPiece.accountsBytesMax)
      try encoder.add(.accounts([UInt8](part)))
      stage = part.count < rest.count ? .accounts(rest.dropFirst(part.count)) : try beginDump()
    case .dumping(let dump):
      switch try dump.next() {
      case .table(let table)?: try encoder.add(.table(table.name, columns: table.columns))
      case .rows(let bytes)?: try encoder.add(.rows(bytes))
      case nil: stage = .counting(try CommandTally(store, logThrough: logEnd))
      }
    case .counting(var tally):
      let deadline = ContinuousClock.now + .milliseconds(2)
      while try tally.step() {
        guard .now >= deadline else { continue }
        stage = .counting(tally)
        return false
      }
      try end(tally)
    case .done: return false
    }
    return true
  }

  private func beginDump() throws -> Stage { .dumping(try TableDump(store, logThrough: summary.isCut ? logEnd : nil)) }

  private func end(_ tally: CommandTally) throws {
    (summary.orders, summary.transfers) = (tally.orders, tally.transfers)
    for origin in store.origins() { summary.entries += try store.lastBatch(of: origin, through: logEnd).last }
    summary.historyBegins = try [store.historyBeginning()?.stamp, store.transfersBeginning()].compactMap { $0 }.max()
    if let lack = try store.lackOfTransfers() { summary.notes.append(lack) }
    try encoder.add(.end(summary))
    stage = .done
  }
}
