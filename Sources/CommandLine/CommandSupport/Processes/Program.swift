import Foundation

/// The project's two executables, `rialto` and `rialto-lab`. Each can start the other.
package enum Program: String {
  case rialto
  /// Simulations, benchmarks and injected faults, which operators do not need.
  case laboratory = "rialto-lab"

  /// This process's command line, for messages.
  package static var commandLine: String {
    ([rialto.rawValue] + CommandLine.arguments.dropFirst()).joined(separator: " ")
  }

  /// Where this process's program is.
  package static func ownPath() throws -> String {
    guard let path = Bundle.main.executablePath else {
      throw CommandError("cannot find the path of this program", advice: "Is /proc mounted?")
    }
    return path
  }

  /// Where this program is: beside the one that runs, else on the PATH.
  package func path() throws -> String {
    let own = try Self.ownPath()
    if own.hasSuffix("/\(rawValue)") { return own }
    let beside = own.prefix(through: own.lastIndex(of: "/") ?? own.startIndex) + rawValue
    if FileManager.default.isExecutableFile(atPath: String(beside)) { return String(beside) }
    guard let path = Self.onPath(rawValue) else {
      throw CommandError(
        "cannot find the program \(rawValue) beside \(own) or on the PATH",
        advice: "Install the package \(rawValue). In a checkout, run: Scripts/build \(rawValue)")
    }
    return path
  }

  /// The program of that name on the PATH; nil if there is none.
  package static func onPath(_ name: String) -> String? {
    let folders = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"
    return folders.split(separator: ":").map { "\($0)/\(name)" }.first(where: FileManager.default.isExecutableFile)
  }
}
