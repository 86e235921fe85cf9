import Logging
import NIOCore
import Primitives
import Storage

/// Watches for other programs that lock the node's file or keep a read transaction open, and logs them.
struct OtherPrograms {
  /// Nearly all locks are released sooner.
  private static let lockMilliseconds: Int64 = 500
  /// The node's own reads end sooner.
  private static let readerMilliseconds: Int64 = 2_000

  private let disk: NodeDisk
  private let configuration: NodeConfiguration
  /// Whether one has held the write lock for long.
  private(set) var holdsLock = false
  /// Since when a reader keeps much in the write-ahead log.
  private var readingSince: NIODeadline?
  private var hasLongReader = false
  /// The bytes that the node's own backup has held. The figure stays until later commits replace it.
  private var excused: (until: NIODeadline, bytes: UInt64)?

  init(_ disk: NodeDisk, _ configuration: NodeConfiguration) { (self.disk, self.configuration) = (disk, configuration) }

  var lockText: String? { holdsLock ? disk.report.lock.map { "\($0.error)" } : nil }

  /// Says that a reader makes the write-ahead log grow, and what to do; nil if none does.
  var longReaderText: String? {
    guard hasLongReader else { return nil }
    return "a reader keeps a transaction open on \(Store.fileName), so its write-ahead log has grown to "
      + "\((disk.history.walBytes / 1_000_000).grouped) MB and grows with every order; end that query (`fuser -v "
      + "\(configuration.dataDirectory)/\(Store.fileName)` names the program)"
  }

  mutating func excuseReader(at now: NIODeadline) {
    excused = (now + .milliseconds(Self.readerMilliseconds), disk.history.walHeldBytes)
  }

  mutating func watch(at now: NIODeadline) {
    let logger = configuration.logger
    if let lock = disk.report.lock {
      if !holdsLock, now - lock.since >= .milliseconds(Self.lockMilliseconds) {
        holdsLock = true
        logger.warning("\(lock.error). Until then the node still accepts orders, but order history lags")
      }
    } else if exchange(&holdsLock, with: false) {
      logger.notice("the database file is writable again")
    }
    let held = disk.history.walHeldBytes
    if let until = excused?.until, now < until { excused = (until, held) }
    guard held >= configuration.walHeldBytesMax, held != excused?.bytes else {
      if hasLongReader { logger.notice("the write-ahead log has stopped growing") }
      return (readingSince, hasLongReader) = (nil, false)
    }
    let since = readingSince ?? now
    readingSince = since
    guard !hasLongReader, now - since >= .milliseconds(Self.readerMilliseconds) else { return }
    hasLongReader = true
    if let longReaderText { logger.warning("\(longReaderText)") }
  }
}
