import CMemory
import Dispatch
import Glibc
import Synchronization

/// How close a process is to its memory limit.
package struct MemoryUse: Equatable, Sendable {
  package enum Pressure: Int, Sendable {
    case low = 0
    /// Worth a warning.
    case high = 70
    /// The process takes no more work that needs memory. The rest of the limit is for what it cannot refuse.
    case short = 80
    case critical = 90
  }

  /// A pressure ends this many percent below its beginning, so that it does not flap.
  private static let marginPercent = 5
  /// A process that uses less than the limit divided by this number cannot help by shrinking: others fill the cgroup.
  private static let ownPartsMax = 8

  package let limitBytes: Int
  /// With what the process has reserved.
  package let usedBytes: Int
  package let pressure: Pressure

  /// - Parameter residentBytes: this process's own memory.
  init(limitBytes: Int, usedBytes: Int, residentBytes: Int, after last: Pressure = .low) {
    (self.limitBytes, self.usedBytes) = (limitBytes, usedBytes)
    let percent = residentBytes < limitBytes / Self.ownPartsMax ? 0 : usedBytes / max(1, limitBytes / 100)
    let reached = [Pressure.critical, .short, .high].first {
      percent >= $0.rawValue - (last.rawValue >= $0.rawValue ? Self.marginPercent : 0)
    }
    pressure = reached ?? .low
  }

  package var isShort: Bool { pressure == .short || pressure == .critical }

  /// "410 of 512 MiB".
  package var text: String { "\(usedBytes >> 20) of \(limitBytes >> 20) MiB" }
}

/// Monitors this process's memory use in the background, so that no event loop has to read the kernel's files.
package final class MemoryWatch: Sendable {
  private static let nearMilliseconds = 50
  private static let farMilliseconds = 250
  /// A limit may be set while the process runs.
  private static let unlimitedMilliseconds = 5_000
  /// Returning freed memory to the kernel blocks every thread that allocates.
  private static let trimSeconds = 5

  private let latest = Mutex<MemoryUse?>(nil)
  private let reservedBytes = Atomic(0)
  private let onChange: @Sendable (_ from: MemoryUse.Pressure, _ to: MemoryUse) -> Void

  /// Watches for as long as the process runs.
  /// - Parameter onChange: called when the pressure changes, on any thread.
  package init(onChange: @escaping @Sendable (_ from: MemoryUse.Pressure, _ to: MemoryUse) -> Void) {
    self.onChange = onChange
    sample(trimmingFrom: .now())
  }

  /// The use of the fullest cgroup; nil without a limit.
  package var use: MemoryUse? { latest.withLock { $0 } }

  /// Counts memory as used that the process may need at any moment. Replaces the last reservation.
  package func reserve(_ bytes: Int) { reservedBytes.store(bytes, ordering: .relaxed) }

  /// The allocator keeps freed memory for later use. That is worth it for less than this, since it saves page faults.
  private static let keptBytesMax = 64 << 20

  /// Returns freed memory to the kernel if it is much. It waits a moment, so that the caller can release its values.
  package static func returnMemory(freedBytes: Int) {
    guard freedBytes >= keptBytesMax else { return }
    DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(100)) { rialto_memory_trim() }
  }

  package static var residentBytes: Int? {
    let fields = ControlGroup.text("/proc/self/statm").split(separator: " ")
    return fields.dropFirst().first.flatMap { Int($0) }.map { $0 * Int(getpagesize()) }
  }

  private func sample(trimmingFrom trimTime: DispatchTime) {
    let (last, resident) = (use?.pressure ?? .low, Self.residentBytes ?? 0)
    let reserved = reservedBytes.load(ordering: .relaxed)
    let uses = ControlGroup.current().memories.map {
      MemoryUse(limitBytes: $0.limitBytes, usedBytes: $0.usedBytes + reserved, residentBytes: resident, after: last)
    }
    let fullest = uses.max {
      ($0.pressure.rawValue, $0.usedBytes - $0.limitBytes) < ($1.pressure.rawValue, $1.usedBytes - $1.limitBytes)
    }
    latest.withLock { $0 = fullest }
    if let fullest, fullest.pressure != last { onChange(last, fullest) }
    let trims = fullest?.pressure ?? .low != .low && .now() >= trimTime
    if trims { rialto_memory_trim() }
    let next = trims ? .now() + .seconds(Self.trimSeconds) : trimTime
    let pause = fullest.map { resident > $0.limitBytes / 4 ? Self.nearMilliseconds : Self.farMilliseconds }
    DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(pause ?? Self.unlimitedMilliseconds)) {
      self.sample(trimmingFrom: next)
    }
  }
}
