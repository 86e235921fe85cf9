import EventLog
import Primitives

/// An error in opening, reading or writing a node's file. Every description says what the operator should do.
public enum StoreError: Error, Equatable, Sendable {
  // Opening
  /// Another process, or another `Store` of this one, has the directory open for writing.
  case inUse(path: String)
  /// The directory cannot be made or written to.
  case notWritable(path: String, reason: String)
  /// The file does not exist, or was removed while it was open.
  case missing(path: String)
  /// The file exists, but permissions forbid reading it.
  case notReadable(path: String)
  case notADatabase(path: String)
  /// The node's first start ended before it wrote anything.
  case unfinished(path: String)
  /// A database of another program.
  case otherProgram(path: String, applicationID: Int32)
  case otherCluster(path: String, found: Hash256, expected: Hash256)
  case otherNode(path: String, found: NodeID, expected: NodeID)
  /// Written by a newer version.
  case newerFormat(path: String, found: Int, supported: Int)
  /// Written by an older version that hashes checkpoints differently, so no current node would agree with it.
  case olderFormat(path: String, found: Int, needed: Int)
  /// SQLite did not take a setting that durability rests on.
  case settingRefused(name: String, found: String, expected: String)

  // Reading
  /// SQLite finds its own structure damaged.
  case corrupt(path: String, message: String)
  /// A commit in the journal is not what was written, and it is not the newest one.
  case damagedJournal(path: String, commit: UInt64)
  /// The file refers to a journal that is missing, or that ends before the database does.
  case missingJournal(path: String)
  /// A batch of this node's own log is damaged.
  case damagedOwnLog(LogDamage)
  /// A batch that was to be served to a peer is damaged.
  case damagedBatch(LogDamage)
  /// A protocol record is not what was written.
  case damagedRecord(key: String)
  /// A row of a derived table holds a value that no version writes.
  case damagedHistory(table: String, column: String)
  /// An intact batch holds something that this version does not know.
  case unknownEntry(origin: OriginIndex, sequence: UInt64, detail: CodecError)

  // Writing
  /// Another program holds SQLite's write lock, and nothing was written: the same may be tried again.
  case locked(path: String, by: String?)
  /// There is no room: the disk, a quota or a limit is full. Earlier writes are intact and readable.
  case full(path: String)
  /// The disk failed. The process must stop: after a failed sync, the state of the disk is unknown.
  case io(path: String, code: Int32, message: String)
  /// The batch does not follow the log that is stored.
  case gap(origin: OriginIndex, expected: UInt64, found: UInt64)
  /// An applied run does not ascend in order keys.
  case disorder(after: OrderKey, found: OrderKey)
  /// The history tables can store an origin's entry ids only up to this sequence number.
  case sequenceTooLarge(Dot)
  /// A write failed before; nothing is written any more.
  case stopped
  case closed

  /// The caller's own function ended a recovery.
  case endedByCaller(message: String)
  /// Any other SQLite error, which means a bug in this program.
  case sqlite(code: Int32, message: String)
}

extension StoreError {
  /// The disk has lost a part of the file or of the journal: see `Salvager.salvage`.
  public var needsSalvage: Bool {
    switch self {
    case .corrupt, .damagedJournal: true
    default: false
    }
  }

  /// Nothing was written, since another program holds the lock.
  public var isLocked: Bool { if case .locked = self { true } else { false } }
}

extension StoreError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .inUse(let path):
      "\(path) is in use by another process; stop that one, or give this node a directory of its own"
    case .notWritable(let path, let reason):
      "\(path) cannot be written to (\(reason)); correct its owner and permissions, or choose another directory"
    case .missing(let path):
      "\(path) does not exist; check the directory's name"
    case .notReadable(let path):
      "\(path) cannot be read (permission denied); run as the node's user, or correct its permissions"
    case .unfinished(let path):
      "\(path) is empty: the node's first start was interrupted; start the node again"
    case .notADatabase(let path):
      "\(path) is not an SQLite database; move it away, or choose another directory"
    case .otherProgram(let path, let applicationID):
      """
      \(path) is a database of another program (application id \(applicationID)); nothing was changed in it; \
      choose another directory
      """
    case .otherCluster(let path, let found, let expected):
      """
      \(path) belongs to cluster \(found.prefix(16)), not \(expected.prefix(16)); start the node with that \
      cluster's configuration, or give it an empty directory
      """
    case .otherNode(let path, let found, let expected):
      """
      \(path) belongs to node \(found.hash.prefix(16)), not \(expected.hash.prefix(16)); use that node's key, or \
      give this node an empty directory
      """
    case .newerFormat(let path, let found, let supported):
      "\(path) has format \(found), this version knows formats up to \(supported); upgrade this node"
    case .olderFormat(let path, let found, let needed):
      """
      \(path) has format \(found), this version reads formats from \(needed) on; use the version that wrote it, or \
      start a new cluster in empty directories
      """
    case .settingRefused(let name, let found, let expected):
      """
      SQLite answers \(name) = \(found) where \(expected) was set, so writes would not be durable; use a local file \
      system that supports shared memory files
      """
    case .corrupt(let path, let message):
      """
      \(path) is damaged (\(message)); check the disk, move the file away as evidence, and start the node again: it \
      joins as a new member and fetches everything from its peers; restore a node without peers from a backup
      """
    case .damagedJournal(let path, let commit):
      """
      commit \(commit) in \(path) is damaged; check the disk; a node with peers fetches what is lost when it starts; \
      for a node without peers, `rialto verify --repair` keeps the earlier commits and discards the rest
      """
    case .missingJournal(let path):
      """
      \(path) is missing or incomplete, so the newest orders may be missing; this is expected if \
      \(Store.fileName) was copied while its node ran; otherwise restore the whole directory
      """
    case .damagedOwnLog(let damage):
      """
      this node's own log is damaged: \(damage); the node is the only member, so no peer can supply the lost entries \
      and it will not start; keep a copy of the directory as evidence, check the disk, and restore the newest backup; \
      without a backup, create a new cluster
      """
    case .damagedBatch(let damage):
      "the stored log is damaged: \(damage); restart this node, which drops the damaged part and fetches it from peers"
    case .damagedRecord(let key):
      """
      the protocol record \(key) is damaged, so the node no longer knows what it promised; check the disk, \
      move the directory away as evidence, and start the node in a new one that holds only its key: it joins as a \
      new member and fetches everything from its peers; restore a node without peers from a backup
      """
    case .damagedHistory(let table, let column):
      "the history table \(table) holds an unknown value in \(column); rebuild the history tables from the log"
    case .unknownEntry(let origin, let sequence, let detail):
      "the intact batch of origin \(origin) at \(sequence) cannot be read: \(detail)"
    case .locked(let path, let holder):
      """
      \(holder ?? "another program") holds the write lock of \(path); end its transaction or stop it; it may be a \
      sqlite3 shell, a database browser or a backup
      """
    case .full(let path):
      """
      there is no room for \(path): the disk is full, or a quota or file size limit is reached; free space or raise \
      the limit, then start the node again
      """
    case .io(let path, let code, let message):
      """
      writing or reading \(path) failed: \(message) (code \(code)); the last write may or may not be there after the \
      restart; check the disk, then start the node again
      """
    case .gap(let origin, let expected, let found):
      "a batch of origin \(origin) starts at \(found) instead of \(expected)"
    case .disorder(let after, let found):
      "an applied run has \(found) after \(after)"
    case .sequenceTooLarge(let dot):
      """
      entry \(dot) is too large for order history (limit \(PackedDot.sequenceMax)); restart the node as a new origin
      """
    case .stopped:
      "an earlier write failed; restart the node"
    case .closed:
      "the store is closed"
    case .endedByCaller(let message):
      "reading the log was aborted: \(message)"
    case .sqlite(let code, let message):
      "SQLite: \(message) (code \(code)); this is a bug in rialto, please report it"
    }
  }
}
