import Glibc
import Primitives

/// How much more memory this process may take, and which limit decides that.
///
/// A failed allocation aborts a Swift program, and a cgroup kills it. So commands ask before they load a large file.
struct AvailableMemory: Equatable {
  var bytes: Int
  /// The subject of "… leaves 1 GB".
  var limit: String
  /// Whether the limit also counts pages that are reserved and never touched.
  var countsAddressSpace = false

  /// Smaller needs are not checked, and this much stays free for threads and buffers.
  static let smallBytes = 16 << 20
  /// A table that doubles holds its old and its new place for a moment, and most of the new one is untouched.
  private static let growthFactor = 2

  /// The tightest of `ulimit -v`, `ulimit -d`, the cgroups and the machine's free memory.
  /// - Parameter isGrowing: the memory is for tables that grow by doubling.
  static func now(isGrowing: Bool = false) -> AvailableMemory {
    let (status, machine) = (text("/proc/self/status"), text("/proc/meminfo"))
    var rooms = cgroups(text("/proc/self/cgroup"), read: text)
    for (resource, field, name) in [(RLIMIT_AS, "VmSize:", "ulimit -v"), (RLIMIT_DATA, "VmData:", "ulimit -d")] {
      var limit = rlimit()
      guard getrlimit(Int32(resource.rawValue), &limit) == 0, let bytes = Int(exactly: limit.rlim_cur) else { continue }
      let used = (number(after: field, in: status) ?? 0) << 10
      rooms.append(AvailableMemory(bytes: bytes - used, limit: name, countsAddressSpace: true))
    }
    if let free = number(after: "MemAvailable:", in: machine) {
      let swap = number(after: "SwapFree:", in: machine) ?? 0
      rooms.append(AvailableMemory(bytes: (free + swap) << 10, limit: "this machine"))
    }
    let usable = rooms.map { room in
      var room = room
      room.bytes = max(0, room.bytes - smallBytes) / (isGrowing && room.countsAddressSpace ? growthFactor : 1)
      room.bytes = max(smallBytes, room.bytes)
      return room
    }
    return usable.min { $0.bytes < $1.bytes } ?? AvailableMemory(bytes: .max, limit: "this machine")
  }

  /// - Parameter what: begins the error: "big.csv has 3 GB".
  /// - Throws: if `bytes` more do not fit.
  static func require(_ bytes: Int, _ what: @autoclosure () -> String) throws {
    guard bytes > smallBytes else { return }
    let room = now()
    if bytes > room.bytes { throw room.refusal(what()) }
  }

  /// Makes room for `count` bytes in all, at least doubling the capacity.
  static func reserve(_ count: Int, in bytes: inout [UInt8], _ what: @autoclosure () -> String) throws {
    guard count > bytes.capacity else { return }
    let capacity = max(count, 2 * bytes.capacity)
    try require(capacity, what())
    bytes.reserveCapacity(capacity)
  }

  func refusal(_ what: String) -> CommandError {
    CommandError(
      "\(what) and does not fit into memory: \(limit) leaves \(bytes.byteText) for it",
      advice: "split the file, or allow more memory")
  }

  /// The memory left under each limit, from the process's own cgroup up to the root; cgroups of version 1 and 2.
  /// - Parameter membership: the text of `/proc/self/cgroup`.
  static func cgroups(_ membership: String, read: (String) -> String) -> [AvailableMemory] {
    var rooms: [AvailableMemory] = []
    for line in membership.split(separator: "\n") {
      let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3, parts[1].isEmpty || parts[1].split(separator: ",").contains("memory") else { continue }
      let (root, limitFile, usageFile, prefix) =
        parts[1].isEmpty
        ? ("/sys/fs/cgroup", "max", "current", "")
        : ("/sys/fs/cgroup/memory", "limit_in_bytes", "usage_in_bytes", "total_")
      let names = parts[2].split(separator: "/").map(String.init)
      for depth in 0...names.count {
        let files = ([root] + names.prefix(depth)).joined(separator: "/") + "/memory."
        guard let limit = number(in: read(files + limitFile)) else { continue }
        // The kernel drops cached files before it kills anything.
        let statistics = read(files + "stat")
        let cached = ["active_file ", "inactive_file "].compactMap { number(after: prefix + $0, in: statistics) }
        let used = max(0, (number(in: read(files + usageFile)) ?? 0) - cached.reduce(0, +))
        rooms.append(AvailableMemory(bytes: limit - used, limit: "the cgroup's limit"))
      }
    }
    return rooms
  }

  private static func text(_ path: String) -> String { String(decoding: (try? Files.read(path)) ?? [], as: UTF8.self) }

  /// The first word of the line that starts with `name`, after that name.
  private static func number(after name: String = "", in text: String) -> Int? {
    let line = text.split(separator: "\n").first { $0.hasPrefix(name) }
    return line?.dropFirst(name.count).split(whereSeparator: \.isWhitespace).first.flatMap { Int($0) }
  }
}
