import Experiments
import Foundation
import Measuring
import Resources

/// What one run of a feature has cost.
struct FeatureCost: Sendable {
  var microseconds: UInt64
  /// Of the command and of the node.
  var cpuMicroseconds: UInt64 = 0
  var historyMicroseconds: UInt64 = 0
  var writtenBytes: UInt64 = 0
  var floorMicroseconds: UInt64 = 0

  mutating func add(_ work: NodeWork) {
    cpuMicroseconds += work.cpuMicroseconds
    (historyMicroseconds, writtenBytes) = (work.historyMicroseconds, work.writtenBytes)
  }
}

/// The kernel's counters for the newest node of a cluster.
struct NodeWork {
  private let pid: Int32
  private(set) var cpuMicroseconds: UInt64
  /// The CPU time of the thread that writes the history tables.
  private(set) var historyMicroseconds: UInt64 = 0
  private(set) var writtenBytes: UInt64

  init(_ cluster: BenchCluster) throws {
    pid = cluster.names.last.flatMap(cluster.nodes.process)?.pid ?? 0
    let figures = try ProcessFigures(pid)
    (cpuMicroseconds, writtenBytes) = (figures.cpuMicroseconds, figures.writtenBytes)
    for thread in try FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/task")
    where ControlGroup.text("/proc/\(pid)/task/\(thread)/comm").hasPrefix("tables") {
      let nanoseconds = ControlGroup.text("/proc/\(pid)/task/\(thread)/schedstat").prefix(while: \.isNumber)
      historyMicroseconds += (UInt64(nanoseconds) ?? 0) / 1_000
    }
  }

  /// A process that has started since counts in full.
  func since(_ before: NodeWork) -> NodeWork {
    guard pid == before.pid else { return self }
    var work = self
    work.cpuMicroseconds -= before.cpuMicroseconds
    work.historyMicroseconds -= min(historyMicroseconds, before.historyMicroseconds)
    work.writtenBytes -= before.writtenBytes
    return work
  }
}

/// Runs a program to its end. Foundation's `Process` would notice that end too late for a command of milliseconds.
enum TimedCommand {
  /// - Parameter output: the file that gets its stdout.
  /// - Throws: `BenchFailure` with its last messages, if it has another exit code.
  static func run(_ words: [String], output: String, exitCode: Int32 = 0) throws -> FeatureCost {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    for (descriptor, path) in [(STDOUT_FILENO, output), (STDERR_FILENO, output + "-errors")] {
      posix_spawn_file_actions_addopen(&actions, descriptor, path, O_WRONLY | O_CREAT | O_TRUNC, 0o600)
    }
    let arguments = words.map { strdup($0) }
    defer { for argument in arguments { free(argument) } }
    var (pid, status, usage) = (pid_t(0), Int32(0), rusage())
    let start = Timing.microseconds()
    guard posix_spawnp(&pid, words[0], &actions, nil, arguments + [nil], environ) == 0 else {
      throw BenchError("\(words[0]) cannot be started; install it")
    }
    while wait4(pid, &status, 0, &usage) < 0 { guard errno == EINTR else { throw BenchError.system(words[0]) } }
    let took = Timing.microseconds() - start
    guard status == exitCode << 8 else {
      let messages = try [output, output + "-errors"].flatMap(RunningCommand.lastLines).joined(separator: " / ")
      throw BenchFailure("`\(words.joined(separator: " "))` has failed: \(messages)")
    }
    let cpu = [usage.ru_utime, usage.ru_stime].reduce(0) { $0 + $1.tv_sec * 1_000_000 + $1.tv_usec }
    return FeatureCost(microseconds: took, cpuMicroseconds: UInt64(cpu))
  }
}
