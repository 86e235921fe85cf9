import CBenchmark
import CommandSupport
import Foundation
import Measuring
import RialtoClient

/// Controls the disk and network faults of one node through a preloaded library. The node is unaware of it.
final class SoakMachine: Sendable {
  struct Stall: OptionSet {
    let rawValue: UInt32
    static let journal = Stall(rawValue: 1)
    static let database = Stall(rawValue: 2)
    /// Writes still reach the cache.
    static let syncs = Stall(rawValue: 4)
  }

  /// The fields of the control file that the preloaded library maps into memory.
  private enum Word: Int, CaseIterable { case syncMilliseconds, stalled, cutNodes, isLoaded }

  private let number: Int
  private let dataPath: String
  private let library: FileHandle
  private let control: FileHandle
  private var path: String { dataPath + ".machine" }

  /// - Returns: the library; nil if this machine has no C compiler.
  static func compileLibrary(in directory: String) async throws -> FileHandle? {
    guard let compiler = ["cc", "clang"].first(where: { Program.onPath($0) != nil }) else { return nil }
    let (source, library) = (directory + "/faults.c", directory + "/faults.so")
    try String(cString: rialto_fault_library_source()).write(toFile: source, atomically: false, encoding: .utf8)
    let command = try RunningCommand(
      "/usr/bin/env", [compiler, "-shared", "-fPIC", "-pthread", source, "-o", library, "-ldl"], outputPath: nil,
      messagesPath: directory + "/faults.log")
    do { try await command.finish(seconds: SoakVenue.patienceSeconds) } catch let failure as BenchFailure {
      throw BenchError("\(compiler) cannot compile the soak's faults: \(failure)")
    }
    return try FileHandle(forReadingFrom: URL(fileURLWithPath: library))
  }

  /// - Parameter name: that of the node's directory within `directory`.
  init(_ name: String, number: Int, in directory: String, library: FileHandle) throws {
    guard let resolved = realpath(directory, nil) else { throw BenchError.system(directory) }
    defer { free(resolved) }
    (self.number, self.library, dataPath) = (number, library, "\(String(cString: resolved))/\(name)")
    let file = URL(fileURLWithPath: dataPath + ".machine/control")
    try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
    try Data(count: Word.allCases.count * 4).write(to: file)
    control = try FileHandle(forUpdating: file)
  }

  /// Ends all faults of the disk, and counts its files as synced.
  /// - Returns: the variables for the node's process.
  func boot() throws -> [String] {
    try? FileManager.default.removeItem(atPath: path + "/undo")
    try FileManager.default.createDirectory(atPath: path + "/undo/journal", withIntermediateDirectories: true)
    for word in [Word.syncMilliseconds, .stalled, .isLoaded] { try set(word, 0) }
    // The loader would split the library's own path at a space.
    let preload = "/proc/\(getpid())/fd/\(library.fileDescriptor)"
    return ["LD_PRELOAD=\(preload)", "SOAK_MACHINE=\(path)", "SOAK_DATA=\(dataPath)", "SOAK_NUMBER=\(number)"]
  }

  var isLoaded: Bool {
    var value: UInt32 = 0
    return pread(control.fileDescriptor, &value, 4, Word.isLoaded.rawValue * 4) == 4 && value == 1
  }

  func delaySyncs(milliseconds: Int) throws { try set(.syncMilliseconds, UInt32(milliseconds)) }
  func stall(_ parts: Stall) throws { try set(.stalled, parts.rawValue) }

  /// Nothing from this node reaches those, until the next call. The other direction is untouched.
  func cut(towards others: [SoakMachine]) throws { try set(.cutNodes, others.reduce(0) { $0 | 1 << $1.number }) }

  /// - Precondition: the node's process has ended.
  func loseUnsyncedWrites(_ random: inout SeededGenerator) throws -> [(file: String, loss: UnsyncedWrites.Loss)] {
    try FileManager.default.subpathsOfDirectory(atPath: path + "/undo").filter { $0 != "journal" }.sorted().map {
      ($0, try UnsyncedWrites(log: "\(path)/undo/\($0)").lose(in: "\(dataPath)/\($0)", &random))
    }
  }

  private func set(_ word: Word, _ value: UInt32) throws {
    guard pwrite(control.fileDescriptor, [value], 4, word.rawValue * 4) == 4 else { throw BenchError.system(path) }
  }
}
