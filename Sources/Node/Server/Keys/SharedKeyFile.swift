import Backups
import Foundation
import Logging
import NIOCore
import Provisioning
import RialtoClient
import Synchronization

/// Keeps the file `accounts` in a node's directory up to date, off the event loop.
///
/// It appends changes, and rewrites the file when a third of its records are outdated. An unreadable file is never
/// replaced, because it may be a file of the operator's, or the last copy of the keys.
///
/// The file names neither node nor cluster, so a restored node can read it. Until it is rewritten, it still has the
/// secrets of removed keys.
final class SharedKeyFile {
  static let name = SecretFile.accountsName
  private static let retrySeconds: Int64 = 1

  /// The serial number through which a write has stored the keys, and the log if changes can be appended to it.
  private typealias Written = (serial: UInt64, log: KeyLog?)
  private final class Slot: Sendable { let result = Mutex<Result<Written, StartError>?>(nil) }

  private let path: String
  private let logger: Logger
  private let queue = DispatchQueue(label: "rialto.keys")
  private let slot = Slot()
  private var isWriting = false
  /// Nil if the next write must replace the file, and while a write is in flight.
  private var log: KeyLog?
  private var mayReplace = true
  private var nextTry = NIODeadline.distantPast
  /// The serial number through which the keys are on disk.
  private(set) var stored: UInt64 = 0
  /// Whether this node has all that it ever stored. Until then it writes nothing: the next start would trust the file.
  private(set) var isIntact = false
  private var isWritten = false
  /// Why the last read or write has failed.
  private var fault: String?

  /// Called on another thread when a write has ended, so that `save` need not wait for a tick.
  var onWritten: @Sendable () -> Void = {}

  var hasFailed: Bool { fault != nil }

  init(in directory: String, logger: Logger) { (path, self.logger) = (directory + "/" + Self.name, logger) }

  func load() -> SharedKeys {
    var keys = SharedKeys()
    guard FileManager.default.fileExists(atPath: path) else { return keys }
    let data = try? SecretFile.read(path)
    if let records = data.flatMap({ KeyLog.decode(Array($0)) }) {
      keys.merge(records)
      (stored, isIntact, isWritten) = (keys.serial, true, true)
    } else {
      mayReplace = false
      report(Self.unreadable(path))
    }
    return keys
  }

  /// The other members have made up for a file that was missing or damaged.
  func noteIntact() { isIntact = true }

  private static func unreadable(_ path: String) -> StartError {
    StartError(
      "\(path) is damaged, unreadable or not a node's file, so this node cannot store the cluster's account keys; "
        + "move it away, and the node writes it again with the keys that the other members have")
  }

  /// Takes the result of the last write, and starts the next one if the keys have changed.
  func save(_ keys: SharedKeys, now: NIODeadline) {
    if isWriting, let result = slot.result.withLock({ $0.take() }) {
      isWriting = false
      switch result {
      case .success(let written):
        if fault != nil { logger.warning("the account keys are stored again") }
        (stored, log, fault, mayReplace, isWritten) = (written.serial, written.log, nil, true, true)
      case .failure(let error):
        nextTry = now + .seconds(Self.retrySeconds)
        report(error)
      }
    }
    guard isIntact, !isWriting, stored < keys.serial || hasFailed || !isWritten, now >= nextTry else { return }
    if let log = log.take(), 2 * (log.recordCount + Int(keys.serial - stored)) <= 3 * keys.count {
      // If this closure held `keys`, the next change would copy them all on the event loop.
      write {
        [path, stored, serial = keys.serial, changes = keys.changes(after: stored)] () throws(StartError) -> Written in
        try log.append(changes, to: path) ? (serial, log) : (stored, nil)
      }
    } else {
      write { [path, mayReplace] () throws(StartError) -> Written in
        guard mayReplace || !FileManager.default.fileExists(atPath: path) else { throw Self.unreadable(path) }
        return (keys.serial, try KeyLog(keys.changes(after: 0), replacing: path))
      }
    }
  }

  private func write(_ body: @escaping @Sendable () throws(StartError) -> Written) {
    isWriting = true
    queue.async { [slot, onWritten] in
      let result = Result(catching: body)
      slot.result.withLock { $0 = result }
      onWritten()
    }
  }

  /// Waits for the write in progress.
  func close() { queue.sync {} }

  private func report(_ error: StartError) {
    if exchange(&fault, with: error.description) != error.description { logger.error("\(error)") }
  }
}

extension Backup {
  /// Marks the admin keys of an unpacked copy as unconfirmed: the copy cannot know which were removed later.
  /// - Returns: the keys that the directory has now.
  package static func suspendAdminKeys(in directory: String) throws -> SharedKeys {
    let path = directory + "/" + SharedKeyFile.name
    var keys = SharedKeys()
    guard FileManager.default.fileExists(atPath: path) else { return keys }
    guard let records = KeyLog.decode(Array(try SecretFile.read(path))) else { throw StartError("\(path) is damaged") }
    keys.merge(records)
    for case .key(let key, let comment, let version) in keys.inForce where key.onlyAccount == nil {
      keys.merge([.unconfirmed(key, comment: comment, version: version)])
    }
    _ = try KeyLog(keys.changes(after: 0), replacing: path)
    return keys
  }
}
