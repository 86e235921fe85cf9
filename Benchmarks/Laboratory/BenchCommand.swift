import ArgumentParser
import Foundation
import Primitives

/// `rialto bench`: figures of this machine, each with the result that it came from.
struct BenchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench",
    abstract: "Measure parts of Rialto on this machine.",
    subcommands: [
      All.self, Engine.self, Funds.self, Stops.self, Stages.self, Converge.self, Scale.self, Detect.self, Sick.self,
      Join.self,
      Latency.self, Replicate.self, Growth.self, Crowded.self, Soak.self, HTTP.self, Diff.self, Backups.self,
      EngineChild.self,
      ReplicateChild.self,
    ])
}

/// Validates the value of an option, if it was given.
func require<Value: BinaryInteger>(_ option: String, _ value: Value?, in range: ClosedRange<Value>) throws {
  guard let value, !range.contains(value) else { return }
  throw ValidationError("\(option) must be between \(range.lowerBound.grouped) and \(range.upperBound.grouped).")
}

/// - Throws: `ValidationError` if the option names no program.
func require(program: String?, _ option: String) throws {
  var isDirectory: ObjCBool = false
  guard let program else { return }
  guard FileManager.default.fileExists(atPath: program, isDirectory: &isDirectory), !isDirectory.boolValue,
    FileManager.default.isExecutableFile(atPath: program)
  else { throw ValidationError("\(option): \(program) is not a program.") }
}

/// The help of options that several benchmarks have.
extension ArgumentHelp {
  static let directory = ArgumentHelp("Keep all files in this directory. (default: a temporary one)")
  static let secure = ArgumentHelp("Run the nodes with --secure: every connection uses TLS.")
  static let strict = ArgumentHelp("Treat a missed goal as a failure.")
  static let program = ArgumentHelp(
    "The nodes run this program, such as an earlier version. (default: the rialto beside this one)", valueName: "path")
  static let peers = ArgumentHelp(
    "Where Scripts/peers has put the programs. (default: rialto-peers in the user's cache directory)")
}
