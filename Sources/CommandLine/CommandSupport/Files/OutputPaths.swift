import Glibc
import Provisioning
import Storage

/// Checks that the output paths of a command overwrite neither its input nor the files of a node.
package enum OutputPaths {
  /// Files that make a directory a node's or a cluster's, and the files that such a directory keeps.
  private static let homes: [(marks: [String], files: [String])] = [
    (
      [Store.fileName, TokenFile.name],
      [
        "key", TokenFile.name, Store.lockFileName, "secure", "invitation", "expelled", "running.json", "node.log",
        "accounts", memberList, AddressFile.name, LeftFile.name, LastBackupFile.name, IncidentFile.name,
        FirstStartFile.name, SecretRecords.fileName,
      ]
    ),
    (["settings.json"], ["settings.json", "settings.lock", "removed.json", "remove.lock", memberList]),
  ]
  private static let memberList = "genesis.json"

  /// - Parameters:
  ///   - outputs: each option with its path, if it was given; `-` is stdout.
  ///   - inputs: paths that the command reads; `-` is stdin.
  ///   - writesMemberList: the command may replace a `genesis.json`.
  /// - Throws: if an output is an input, another output or a file of a node, by any path or link.
  package static func check(
    _ outputs: KeyValuePairs<String, String?>, inputs: [String] = [], writesMemberList: Bool = false
  ) throws {
    let read = inputs.map { (name: $0 == "-" ? "stdin" : $0, place: Place($0 == "-" ? "/dev/stdin" : $0)) }
    var written: [(option: String, place: Place)] = []
    for (option, path) in outputs {
      guard let path else { continue }
      let place = Place(path == "-" ? "/dev/stdout" : path)
      let advice = "give \(option) another path; nothing was written"
      if let input = read.first(where: { $0.place.isSame(as: place) }) {
        throw CommandError("\(option) \(path) would overwrite the input, \(input.name)", advice: advice)
      }
      if let other = written.first(where: { $0.place.isSame(as: place) }) {
        throw CommandError("\(other.option) and \(option) name the same file", advice: advice)
      }
      if belongsToNode(place.path), !(writesMemberList && place.path.hasSuffix("/" + memberList)) {
        throw CommandError("\(option) \(path) would overwrite a node's file, \(place.path)", advice: advice)
      }
      written.append((option, place))
    }
  }

  /// - Parameter path: absolute, without links. The file need not exist: a node would take it for its own.
  private static func belongsToNode(_ path: String) -> Bool {
    let (directory, name) = split(path)
    func has(_ file: String, in directory: String) -> Bool { access(directory + "/" + file, F_OK) == 0 }
    let (above, folder) = split(directory)
    if folder == JournalFiles.directoryName, has(Store.fileName, in: above) { return true }
    if name.hasPrefix(Store.fileName) || name == JournalFiles.directoryName {
      return has(Store.fileName, in: directory)
    }
    return homes.contains { $0.files.contains(name) && $0.marks.contains { has($0, in: directory) } }
  }

  private static func split(_ path: String) -> (directory: String, name: String) {
    guard let slash = path.lastIndex(of: "/") else { return (".", path) }
    return (slash == path.startIndex ? "/" : String(path[..<slash]), String(path[slash...].dropFirst()))
  }

  /// The file that a path resolves to, used to detect two paths to the same file.
  private struct Place {
    /// Without symbolic links.
    let path: String
    /// Nil if there is no such file yet.
    private let file: stat?

    init(_ given: String) {
      var status = stat()
      file = stat(given, &status) == 0 ? status : nil
      let (directory, name) = OutputPaths.split(given)
      path = file == nil ? Files.resolved(directory) + "/" + name : Files.resolved(given)
    }

    /// Terminals, pipes and `/dev/null` hold nothing that could be overwritten.
    func isSame(as other: Place) -> Bool {
      guard let file, let second = other.file else { return path == other.path }
      return file.st_mode & S_IFMT == S_IFREG && (file.st_dev, file.st_ino) == (second.st_dev, second.st_ino)
    }
  }
}
