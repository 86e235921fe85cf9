import Glibc

/// The CPU and memory limits that a process's cgroups (version 1 or 2) impose.
///
/// Containers and systemd set these limits. Machine-wide figures, such as those in `/proc/stat`, do not reflect them.
package struct ControlGroup: Sendable {
  /// One cgroup's memory limit, and the unreclaimable memory of all its processes.
  package struct Memory: Equatable, Sendable {
    package var limitBytes: Int
    package var usedBytes: Int
  }

  /// Version 1 writes "no limit" as a number near the largest one.
  private static let unlimitedBytes = 1 << 60

  /// This process's cgroups, as they were when it first asked.
  package static let own = ControlGroup.current()

  /// From the root down to the process's own cgroup; only those with a limit.
  package private(set) var memories: [Memory] = []
  /// The tightest CPU quota, in thousandths of a processor; nil without one.
  package private(set) var milliprocessors: Int?

  package static func current() -> ControlGroup { ControlGroup(membership: text("/proc/self/cgroup"), read: text) }

  /// - Parameters:
  ///   - membership: the text of `/proc/self/cgroup`.
  ///   - read: the text of a file; empty if there is none.
  init(membership: String, read: (String) -> String) {
    for line in membership.split(separator: "\n") {
      let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3 else { continue }
      let (controllers, names) = (parts[1].split(separator: ","), parts[2].split(separator: "/").map(String.init))
      // A container may see its own cgroup as the root, under the path that the host uses.
      for depth in 0...names.count {
        let path = names.prefix(depth).map { "/" + $0 }.joined()
        if controllers.isEmpty { addVersion2("/sys/fs/cgroup" + path, read) }
        if controllers.contains("memory") { addMemoryOfVersion1("/sys/fs/cgroup/memory" + path, read) }
        if controllers.contains("cpu") {
          let files = "/sys/fs/cgroup/cpu\(path)/cpu.cfs_"
          addQuota(Self.number(in: read(files + "quota_us")), per: Self.number(in: read(files + "period_us")))
        }
      }
    }
  }

  /// The tightest limit; nil without one.
  var memoryLimitBytes: Int? { memories.map(\.limitBytes).min() }

  /// How many threads can be busy at once without being throttled, on a machine with `count` processors.
  package func processors(of count: Int) -> Int { min(count, milliprocessors.map { ($0 + 999) / 1_000 } ?? count) }

  /// The size of a cache or queue: `usual`, unless that takes more than one part in `parts` of the memory limit.
  /// - Parameter unitBytes: the memory for one unit of the size.
  package func fit(_ usual: Int, unitBytes: Int = 1, parts: Int) -> Int {
    min(usual, memoryLimitBytes.map { max(1, $0 / parts / unitBytes) } ?? usual)
  }

  private mutating func addVersion2(_ folder: String, _ read: (String) -> String) {
    let quota = read(folder + "/cpu.max").split(whereSeparator: \.isWhitespace).map { Int($0) }
    if quota.count == 2 { addQuota(quota[0], per: quota[1]) }
    // Beyond `high` the kernel does not kill a process, but it all but stops it.
    let limits = ["max", "high"].compactMap { Self.number(in: read("\(folder)/memory.\($0)")) }
    guard let limit = limits.min() else { return }
    addMemory(limit, usage: read(folder + "/memory.current"), statistics: read(folder + "/memory.stat"), prefix: "")
  }

  private mutating func addMemoryOfVersion1(_ folder: String, _ read: (String) -> String) {
    guard let limit = Self.number(in: read(folder + "/memory.limit_in_bytes")), limit < Self.unlimitedBytes else {
      return
    }
    addMemory(
      limit, usage: read(folder + "/memory.usage_in_bytes"), statistics: read(folder + "/memory.stat"),
      prefix: "total_")
  }

  private mutating func addMemory(_ limit: Int, usage: String, statistics: String, prefix: String) {
    guard limit > 0 else { return }
    // The kernel drops cached files before it kills anything.
    let cached = ["active_file ", "inactive_file "].compactMap { Self.number(after: prefix + $0, in: statistics) }
    let used = cached.reduce(Self.number(in: usage) ?? 0) { max(0, $0 - $1) }
    memories.append(Memory(limitBytes: limit, usedBytes: used))
  }

  private mutating func addQuota(_ quota: Int?, per period: Int?) {
    guard let quota, let period, (1...Int.max / 1_000).contains(quota), period > 0 else { return }
    milliprocessors = min(milliprocessors ?? .max, max(1, quota * 1_000 / period))
  }

  // MARK: Files of the kernel

  /// The first 16 KiB of a file; empty if it cannot be read.
  package static func text(_ path: String) -> String {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return "" }
    defer { close(file) }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 16_384) { bytes in
      String(decoding: bytes.prefix(max(0, read(file, bytes.baseAddress, bytes.count))), as: UTF8.self)
    }
  }

  /// The first word of the line that starts with `name`, after that name.
  package static func number(after name: String = "", in text: String) -> Int? {
    let line = text.utf8.split(separator: UInt8(ascii: "\n")).first { $0.starts(with: name.utf8) }
    let word = line?.dropFirst(name.utf8.count).split { $0 <= UInt8(ascii: " ") }.first
    return word.flatMap { UInt(String(decoding: $0, as: UTF8.self)) }.map { Int(clamping: $0) }
  }
}
