import Glibc
import Primitives
import Resources

/// The amount of memory that this process may still allocate, and the limit that determines it.
///
/// A failed allocation aborts a Swift program, and exceeding a cgroup limit kills it. So commands check the available
/// memory before they load a large file.
package struct AvailableMemory: Equatable {
  package var bytes: Int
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
  package static func now(isGrowing: Bool = false) -> AvailableMemory {
    let (status, machine) = (ControlGroup.text("/proc/self/status"), ControlGroup.text("/proc/meminfo"))
    var rooms = Self.rooms(in: .current())
    for (resource, field, name) in [(RLIMIT_AS, "VmSize:", "ulimit -v"), (RLIMIT_DATA, "VmData:", "ulimit -d")] {
      var limit = rlimit()
      guard getrlimit(Int32(resource.rawValue), &limit) == 0, let bytes = Int(exactly: limit.rlim_cur) else { continue }
      let used = (ControlGroup.number(after: field, in: status) ?? 0) << 10
      rooms.append(AvailableMemory(bytes: bytes - used, limit: name, countsAddressSpace: true))
    }
    if let free = ControlGroup.number(after: "MemAvailable:", in: machine) {
      let swap = ControlGroup.number(after: "SwapFree:", in: machine) ?? 0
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
  package static func require(_ bytes: Int, _ what: @autoclosure () -> String) throws {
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

  package func refusal(_ what: String) -> CommandError {
    CommandError(
      "\(what) and does not fit into memory: \(limit) leaves \(bytes.byteText) for it",
      advice: "split the file, or allow more memory")
  }

  /// The memory left under each limit of the cgroups.
  static func rooms(in group: ControlGroup) -> [AvailableMemory] {
    group.memories.map { AvailableMemory(bytes: $0.limitBytes - $0.usedBytes, limit: "the cgroup's limit") }
  }
}
