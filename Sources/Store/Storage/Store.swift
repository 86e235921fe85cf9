import Foundation
import Primitives
import Resources

/// The cluster and node that own a file.
public struct StoreIdentity: Hashable, Sendable {
  public var cluster: Hash256
  public var node: NodeID
  /// The newest format that the caller understands.
  public var formatVersion: Int
  public init(cluster: Hash256, node: NodeID, formatVersion: Int = Store.formatVersion) {
    self.cluster = cluster
    self.node = node
    self.formatVersion = formatVersion
  }
}

/// One node's SQLite file: its log, its protocol records, and the audit tables derived from final entries.
///
/// While a node runs, commits go into its journal first and are copied ("filed") from there. Anyone may read the file
/// with `sqlite3` meanwhile; only one `Store` may write. It hands out the parts of the file.
/// - Important: used from one thread at a time.
public final class Store {
  public static let fileName = "node.sqlite"
  public static let lockFileName = "node.lock"
  /// Kept in `user_version`.
  public static let formatVersion = 8
  /// Replaces `formatVersion` while the journal may hold commits that the file lacks.
  static let journalFormat = 9
  /// Replaces both for good once the file holds an entry of money, or old rows were dropped from its tables.
  static let moneyFormat = 10
  /// Replaces all of them for good once an operator has set the limit of client order ids.
  static let idLimitFormat = 11
  /// Replaces all of them for good once the cluster follows rules 4.
  static let sharesFormat = 12
  /// The same for rules 5.
  static let budgetsFormat = 13
  /// The oldest format of a file that can be opened.
  static let oldestFormat = 8
  /// "Rial", kept in `application_id`.
  public static let applicationID: Int32 = 0x5269_616C
  /// The page size of a new file. A commit writes every page it touches, so large pages cost small commits and audit
  /// runs more than they save on batches of 8 to 35 kB. Measured from 4 to 32 kB, this size is best or nearly best for
  /// all three.
  static let pageBytes = 8_192
  static let cacheKilobytes = ControlGroup.own.fit(65_536, unitBytes: 1_024, parts: 32)

  public let file: StoreFile
  /// Shares the writers' connection, so it sees each of their commits at once.
  public let reader: StoreReader
  public let log: StoreLog
  public let tables: TableWriter

  init(_ file: StoreFile, identity: StoreIdentity) {
    self.file = file
    reader = StoreReader(file.database, identity: identity, lender: file)
    let index = IndexWriter(reader)
    log = StoreLog(file, reader, index)
    tables = TableWriter(file, reader, index, log)
  }

  /// Ends the use of the file. Every later call throws `closed`.
  ///
  /// Fast: the write-ahead log stays where it is and is read at the next opening.
  /// - Parameter checkpointingWAL: first moves the write-ahead log into the main file, which may take seconds.
  public func close(checkpointingWAL: Bool = false) { file.close(checkpointingWAL: checkpointingWAL) }

  // MARK: Opening

  package static func syncDirectory(_ path: String) throws(StoreError) {
    let descriptor = Foundation.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    // A directory that we may not read, such as another user's parent directory, cannot be synced.
    guard descriptor >= 0 else { return }
    defer { _ = Foundation.close(descriptor) }
    guard fsync(descriptor) != 0, errno != EINVAL else { return }
    throw .system(path)
  }
}
