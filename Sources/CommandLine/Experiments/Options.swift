import ArgumentParser
import Foundation
import Primitives

/// Validates the value of an option, if it was given.
package func require<Value: BinaryInteger>(_ option: String, _ value: Value?, in range: ClosedRange<Value>) throws {
  guard let value, !range.contains(value) else { return }
  throw ValidationError("\(option) must be between \(range.lowerBound.grouped) and \(range.upperBound.grouped).")
}

/// - Throws: `ValidationError` if the option names no program.
package func require(program: String?, _ option: String) throws {
  var isDirectory: ObjCBool = false
  guard let program else { return }
  guard FileManager.default.fileExists(atPath: program, isDirectory: &isDirectory), !isDirectory.boolValue,
    FileManager.default.isExecutableFile(atPath: program)
  else { throw ValidationError("\(option): \(program) is not a program.") }
}

/// The help of options that several benchmarks have.
extension ArgumentHelp {
  package static let directory = ArgumentHelp("Keep all files in this directory. (default: a temporary one)")
  package static let secure = ArgumentHelp("Run the nodes with --secure: every connection uses TLS.")
  package static let strict = ArgumentHelp("Treat a missed goal as a failure.")
  package static let program = ArgumentHelp(
    "The nodes run this program, such as an earlier version. (default: the rialto beside this one)", valueName: "path")
  package static let peers = ArgumentHelp(
    "Where Scripts/peers has put the programs. (default: rialto-peers in the user's cache directory)")
}
