import Backups
import Foundation
import Logging
import NIOCore
import Provisioning
import RialtoClient
import Synchronization

/// The file `accounts` in a member's directory: `"rialto.accounts.1\n" · records · SHA-256 of all before`.
///
/// It is replaced as a whole, off the event loop. An unreadable file is never replaced, because it may be a file of the
/// operator's, or the last copy of the keys.
final class SharedKeyFile {
  static let name = SecretFile.accountsName
  private static let magic = Array("rialto.accounts.1\n".utf8)
  static let bytesMax = 56 << 20
  private static let retrySeconds: Int64 = 1

  private final class Slot: Sendable { let result = Mutex<Result<UInt64, StartError>?>(nil) }

  private let path: String
  private let logger: Logger
  private let queue = DispatchQueue(label: "rialto.keys")
  private let slot = Slot()
  private var isWriting = false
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

  static func encode(_ records: [KeyRecord]) -> [UInt8] {
    var writer = ByteWriter()
    writer.write(magic)
    writer.writeFields(records)
    return writer.bytes + SHA256().hash(writer.bytes).bytes
  }

  static func decode(_ bytes: [UInt8]) -> [KeyRecord]? {
    let content = Array(bytes.dropLast(Hash256.byteCount))
    guard content.starts(with: magic), SHA256().hash(content).bytes == Array(bytes[content.count...]) else {
      return nil
    }
    return try? Array(content[magic.count...]).decode { (reader) throws(CodecError) -> [KeyRecord] in
      try reader.readList("records", max: SharedKeys.mergedRecordsMax)
    }
  }

  func load() -> SharedKeys {
    var keys = SharedKeys()
    guard FileManager.default.fileExists(atPath: path) else { return keys }
    let data = try? FileHandle(forReadingAtPath: path)?.read(upToCount: Self.bytesMax)
    if let records = data.flatMap({ Self.decode(Array($0)) }) {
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
      case .success(let serial):
        if fault != nil { logger.warning("the account keys are stored again") }
        (stored, fault, mayReplace, isWritten) = (serial, nil, true, true)
      case .failure(let error):
        nextTry = now + .seconds(Self.retrySeconds)
        report(error)
      }
    }
    guard isIntact, !isWriting, stored < keys.serial || hasFailed || !isWritten, now >= nextTry else { return }
    isWriting = true
    queue.async { [slot, path, mayReplace, onWritten] in
      let result = Result { () throws(StartError) -> UInt64 in
        guard mayReplace || !FileManager.default.fileExists(atPath: path) else { throw Self.unreadable(path) }
        try SecretFile.replace(path, bytes: Self.encode(keys.all))
        return keys.serial
      }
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
  /// A secure member has the file even if its cluster has never had a key.
  package static func hasAccountKeys(in directory: String) -> Bool {
    let data = FileManager.default.contents(atPath: directory + "/" + SharedKeyFile.name)
    return data.map { Array($0) != SharedKeyFile.encode([]) } ?? false
  }
}
