import Foundation
import Measuring

/// Finds connections that bypass a `DelayRelay`. Members exchange addresses, so their settings do not prove that they
/// use the relay.
package enum DirectLinks {
  /// - Throws: `BenchError` if a TCP connection leads from one of these processes straight to another.
  package static func requireNone(among pids: [Int32]) throws {
    var owners: [String: Int32] = [:]
    for pid in pids {
      let folder = "/proc/\(pid)/fd/"
      for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
        if let file = try? FileManager.default.destinationOfSymbolicLink(atPath: folder + name) { owners[file] = pid }
      }
    }
    guard let table = try? FileHandle(forReadingAtPath: "/proc/net/tcp")?.readToEnd(), !owners.isEmpty else {
      throw BenchError("/proc does not show whether all links have the delay")
    }
    let count = count(in: String(decoding: table, as: UTF8.self), owners: owners)
    if count > 0 { throw BenchError("links between members that bypassed the delay: \(count)") }
  }

  /// - Parameter table: a line for each socket, with its two addresses as words 1 and 2, and its inode as word 9.
  static func count(in table: String, owners: [String: Int32]) -> Int {
    var ends: [[Substring]: Int32] = [:]
    for words in table.split(separator: "\n").map({ $0.split(separator: " ") }) where words.count > 9 {
      if let owner = owners["socket:[\(words[9])]"] { ends[[words[1], words[2]]] = owner }
    }
    return ends.count { addresses, owner in ends[addresses.reversed()].map { $0 < owner } ?? false }
  }
}
