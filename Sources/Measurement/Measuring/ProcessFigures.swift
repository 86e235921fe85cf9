import Foundation
import Resources

/// The kernel's counters for one process, from `/proc`.
package struct ProcessFigures: Hashable, Sendable {
  /// It has ended, and its parent has not taken note.
  package var isZombie: Bool
  /// User and system time of all threads, to within 10 ms.
  package var cpuMicroseconds: UInt64
  /// The part of it that was spent in the kernel.
  package var systemMicroseconds: UInt64
  /// The memory that it has resident, and the most that it has had.
  package var residentBytes: UInt64
  package var peakResidentBytes: UInt64
  /// The bytes of the pages that it made dirty; 0 if the kernel does not say. A large page counts in full, so this can
  /// be ten times what reaches the disk.
  package var writtenBytes: UInt64

  /// - Throws: `BenchError` if there is no such process.
  package init(_ pid: Int32 = getpid()) throws {
    // `pid (name) state …`; the name may hold anything.
    let text = ControlGroup.text("/proc/\(pid)/stat")
    let fields = text[(text.lastIndex(of: ")") ?? text.startIndex)...].split(separator: " ")
    guard fields.count > 13, let user = UInt64(fields[12]), let system = UInt64(fields[13]) else {
      throw BenchError("/proc/\(pid)/stat cannot be read")
    }
    isZombie = fields[1] == "Z"
    let ticksPerSecond = UInt64(max(1, sysconf(Int32(_SC_CLK_TCK))))
    cpuMicroseconds = (user + system) * 1_000_000 / ticksPerSecond
    systemMicroseconds = system * 1_000_000 / ticksPerSecond
    residentBytes = Self.value("VmRSS", in: "/proc/\(pid)/status") * 1_024
    peakResidentBytes = Self.value("VmHWM", in: "/proc/\(pid)/status") * 1_024
    writtenBytes = Self.value("write_bytes", in: "/proc/\(pid)/io")
  }

  /// The files and sockets that a process has open; 0 if there is no such process.
  package static func openFiles(of pid: Int32) -> Int {
    (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/fd"))?.count ?? 0
  }

  private static func value(_ name: String, in path: String) -> UInt64 {
    UInt64(ControlGroup.number(after: name + ":", in: ControlGroup.text(path)) ?? 0)
  }
}

/// Sizes of files, and the kernel's counters for a whole disk.
package enum DiskFigures {
  /// The size of all files in a directory and below it.
  package static func bytes(in directory: String) -> UInt64 {
    let names = (try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []
    return names.reduce(0) { sum, name in
      var information = stat()
      return stat(directory + "/" + name, &information) == 0 ? sum + UInt64(information.st_size) : sum
    }
  }

  /// Bytes written since the machine started to the device on which a file is; nil if that is no disk or the kernel
  /// does not tell.
  package static func writtenBytes(under path: String) -> UInt64? {
    var information = stat()
    guard stat(path, &information) == 0 else { return nil }
    let device = UInt64(information.st_dev)
    // As `gnu_dev_major` and `gnu_dev_minor` take it apart, which are macros.
    let major = (device >> 8 & 0xfff) | (device >> 32 & ~0xfff)
    let minor = (device & 0xff) | (device >> 12 & ~0xff)
    return writtenBytes(ControlGroup.text("/sys/dev/block/\(major):\(minor)/stat"))
  }

  /// - Parameter line: of `/sys/dev/block/…/stat`; its seventh number counts sectors of 512 bytes.
  static func writtenBytes(_ line: String) -> UInt64? {
    let words = line.split(whereSeparator: \.isWhitespace)
    guard words.count >= 11 else { return nil }
    return UInt64(words[6]).map { $0 * 512 }
  }
}
