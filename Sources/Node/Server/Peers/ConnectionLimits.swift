import Foundation
import Primitives

/// The maximum number of connections of a node, and how many of them it reserves for members.
public struct ConnectionLimits {
  /// Files that the store, its readers and the system open later on.
  private static let otherFiles = 16
  private static let least = 8

  /// The limit of open files; nil if it does not limit connections.
  let files: Int?
  let count: Int

  init() {
    let open = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").count) ?? 0
    let limit = Self.filesMax()
    let free = max(Self.least, limit - open - Self.otherFiles)
    files = free < Limits.connectionsMax ? limit : nil
    count = min(free, Limits.connectionsMax)
  }

  /// How many files this process may have open.
  static func filesMax() -> Int {
    var limit = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    return Int(clamping: limit.rlim_cur)
  }

  /// Raises that as far as this process may.
  public static func raiseFilesMax() {
    var limit = rlimit()
    let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    guard getrlimit(resource, &limit) == 0, limit.rlim_cur < limit.rlim_max else { return }
    limit.rlim_cur = limit.rlim_max
    setrlimit(resource, &limit)
  }

  /// How many clients fit beside the slots that are reserved for members.
  func forClients(members: Int) -> Int {
    // A link may exist twice for a moment, and a node may join.
    count - min(count / 2, max(count * Limits.membersMax / Limits.connectionsMax, 2 * members + 2))
  }
}
