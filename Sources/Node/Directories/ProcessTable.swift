import Foundation

/// Identifies one process by pid and start time, because a pid alone may be reused.
package struct ProcessIdentity: Hashable {
  package let pid: Int32
  /// In clock ticks since the machine started.
  private let started: Substring

  /// - Returns: nil if there is none, or it has ended and its parent has not taken note.
  init?(_ pid: Int32) {
    let fields = ProcessTable.fields(pid)
    guard fields.count > ProcessTable.startField, fields[0] != "Z" else { return nil }
    self.pid = pid
    started = fields[ProcessTable.startField]
  }

  package var isAlive: Bool { ProcessIdentity(pid) == self }

  /// Signals this process, never a later one with its pid. Does nothing if it has ended.
  package func signal(_ number: Int32) throws {
    guard isAlive, kill(pid, number) != 0, errno != ESRCH else { return }
    throw Files.failure("process \(pid) cannot be signalled")
  }
}

package enum ProcessTable {
  fileprivate static let startField = 19

  /// The fields of `/proc/PID/stat` from the state on. The name before them may contain any character.
  package static func fields(_ pid: Int32) -> [Substring] {
    guard let data = FileManager.default.contents(atPath: "/proc/\(pid)/stat") else { return [] }
    let text = String(decoding: data, as: UTF8.self)
    guard let end = text.lastIndex(of: ")") else { return [] }
    return text[text.index(after: end)...].split(separator: " ")
  }

  /// This process's namespace of a kind, such as `pid:[4026531836]`.
  package static func namespace(_ kind: String) -> String? {
    try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/ns/\(kind)")
  }

  /// Whether SIGSTOP has paused the process.
  package static func isStopped(_ pid: Int32) -> Bool { fields(pid).first == "T" }

  /// Whether a process has a file open; nil if this user may not know.
  static func has(_ pid: Int32, open path: String) -> Bool? {
    var wanted = stat()
    guard pid > 0, stat(path, &wanted) == 0 else { return false }
    let folder = "/proc/\(pid)/fd"
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: folder) else {
      return kill(pid, 0) == 0 || errno == EPERM ? nil : false
    }
    return names.contains { name in
      var found = stat()
      return stat("\(folder)/\(name)", &found) == 0 && found.st_ino == wanted.st_ino && found.st_dev == wanted.st_dev
    }
  }

  package static func waitForEnd(_ pid: Int32, seconds: Int) async throws {
    guard let process = ProcessIdentity(pid) else { return }
    if try await poll(seconds: seconds, { process.isAlive ? nil : true }) != nil { return }
    throw CommandError("process \(pid) did not exit", advice: "End it with kill -9 \(pid).")
  }
}
