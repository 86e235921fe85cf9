import Foundation
import Inspect
import Membership
import Primitives
import Server
import Storage

enum DataDirectory {
  /// Whether an argument names a directory, as against a file or an address.
  static func isDirectory(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory.boolValue
  }

  /// The member list: the one that was given, else beside the node's file, else above it.
  static func genesis(_ given: String?, near directory: String) throws -> Genesis? {
    if let given { return try GenesisFile.load(given) }
    return try memberLists(near: directory).first.map { try GenesisFile.load($0) }
  }

  /// Paths of the member lists that are in a node's directory and above it.
  static func memberLists(near directory: String) -> [String] {
    [directory + "/genesis.json", directory + "/../genesis.json"].filter(FileManager.default.fileExists(atPath:))
  }

  /// - Parameter warns: says so if the newest commits may be missing.
  static func open(_ directory: String, genesis given: String?, warns: Bool = true) throws -> NodeFile {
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
      Output.note("origin \(origin) is not yet in any view of this file; its entries are skipped")
    }
    return file
  }
}

extension ScratchPlace {
  /// Warns if the path is on a file system in memory.
  package static func warnIfInMemory(_ path: String) {
    guard isInMemory(path) else { return }
    Output.note("\(path) is in memory (tmpfs): syncs cost nothing there, and a restart of the machine empties it")
  }
}

/// A position in a log: `final`, a stamp, stamp and origin, an entry, or a time.
enum HistoryPosition: Hashable {
  case final
  /// A range of keys, because a time has many stamps, and a stamp many origins.
  case keys(ClosedRange<OrderKey>)
  case entry(Dot)

  /// - Returns: nil if it is none of them.
  init?(_ text: String) {
    if text == "final" {
      self = .final
    } else if let dot = Dot(text) {
      self = .entry(dot)
    } else if let at = text.firstIndex(of: "@") {
      guard let stamp = Stamp(argument: String(text[..<at])), let origin = UInt32(text[text.index(after: at)...]) else {
        return nil
      }
      let key = OrderKey(stamp: stamp, origin: OriginIndex(origin))
      self = .keys(key...key)
    } else if let stamp = Stamp(argument: text) {
      self = Self.all(from: stamp, through: stamp)
    } else if let milliseconds = EntryText.milliseconds(text) {
      self = Self.all(
        from: Stamp(milliseconds: milliseconds), through: Stamp(milliseconds: milliseconds, counter: .max))
    } else {
      return nil
    }
  }

  private static func all(from first: Stamp, through last: Stamp) -> HistoryPosition {
    .keys(OrderKey(stamp: first, origin: OriginIndex(0))...OrderKey(stamp: last, origin: OriginIndex(.max)))
  }

  static let advice =
    "give 'final', a stamp (1795287243123.4), stamp@origin, an entry (2-1841) or a time "
    + "(2026-11-21T22:19:07Z)"

  /// - Parameter isFirst: whether something begins there, else it ends there; it includes the place in both cases.
  /// - Throws: for an entry that the file does not have.
  func key(in file: NodeFile, isFirst: Bool = false) throws -> OrderKey {
    switch self {
    case .final:
      let last = max(OrderKey(stamp: try file.finalStamp(), origin: OriginIndex(.max)), file.store.auditPosition)
      return isFirst ? OrderKey(stamp: last.stamp, origin: OriginIndex(0)) : last
    case .keys(let keys): return isFirst ? keys.lowerBound : keys.upperBound
    case .entry(let dot):
      guard let entry = try file.entry(dot) else { throw CommandError("entry \(dot) is not in this log") }
      return OrderKey(stamp: entry.stamp, origin: dot.origin)
    }
  }
}

/// Lines on stdout, many at once; ends the command cleanly when the reader closes the pipe.
final class LineStream {
  private static let bytesMax = 64 * 1024
  private var buffer: [UInt8] = []

  init() { signal(SIGPIPE, SIG_IGN) }

  func write(_ line: String) throws {
    buffer.append(contentsOf: line.printable.utf8)
    buffer.append(UInt8(ascii: "\n"))
    if buffer.count >= Self.bytesMax { try flush() }
  }

  func flush() throws {
    defer { buffer.removeAll(keepingCapacity: true) }
    do {
      try Files.writeToStdout(buffer)
    } catch {
      if errno == EPIPE { throw CleanEnd() }
      throw error
    }
  }

  struct CleanEnd: Error {}
}
