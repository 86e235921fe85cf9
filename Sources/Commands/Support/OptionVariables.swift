import ArgumentParser
import Foundation

/// The environment variables of one command's options: `--log-level` is `RIALTO_LOG_LEVEL`.
///
/// A variable that is set becomes an argument before the command line is parsed. So no command knows of them, and every
/// value passes the same checks.
struct OptionVariables {
  struct Option: Equatable {
    /// Without dashes.
    var name: String
    var isFlag = false
    var isRepeating = false
  }

  /// An option that a variable has set.
  struct Setting: Equatable {
    let option: String
    let variable: String
    let values: [String]
  }

  private static let prefix = "RIALTO_"
  /// Variables that are not options. Kubernetes sets `RIALTO_PORT` beside a service named rialto, and a bot may keep
  /// its API key in `RIALTO_KEY`. The checkout's scripts and tests read those from `tests` on.
  private static let taken = [
    "cluster", "key", "key-file", "options", "port", "tests", "ci", "kills", "long", "maelstrom", "record",
    "regenerate", "seeds", "url",
  ]
  /// Options that mean the same in a node and in other commands.
  private static let common = ["json", "log-level", "cluster-secret"]
  /// Options whose name says too little without their command.
  private static let ambiguous = ["from", "out", "force", "max"]
  /// Options that exclude each other, within one command or, with nil, in all. One on the command line turns off the
  /// other's variable.
  private static let rivals: [(command: String?, options: [String])] = [
    (nil, ["to", "data"]), (nil, ["to", "dir"]), (nil, ["final", "tentative"]), ("order", ["price", "market"]),
    ("account", ["to", "data", "keys"]), ("flow", ["to", "out"]),
  ]

  /// The words that name the command, without the program's.
  private let path: [String]
  private let options: [Option]
  /// Options whose variable also names the command.
  private let qualified: [String]

  /// - Parameter words: the arguments, which begin with the words that name a command of `root`.
  init(of root: any ParsableCommand.Type, _ words: [String]) {
    var (command, path): (any ParsableCommand.Type, [String]) = (root, [])
    for word in words {
      guard let next = command.configuration.subcommands.first(where: { $0._commandName == word }) else { break }
      (command, path) = (next, path + [word])
    }
    if let next = command.configuration.defaultSubcommand { (command, path) = (next, path + [next._commandName]) }
    (self.path, options) = (path, Self.options(of: command))
    // A shell that holds a node's settings must not give its name to `invite`, or its directory to `restore`.
    let isServer = path == ["node"] || path == ["gateway"]
    let ofNodes = isServer ? [] : Self.options(of: NodeCommand.self).map(\.name).filter { !Self.common.contains($0) }
    qualified = Self.taken + Self.ambiguous + ofNodes + (path == ["log"] ? ["to"] : [])
  }

  func variable(of option: String) -> String { Self.variable(qualified.contains(option) ? path + [option] : [option]) }

  private static func variable(_ words: [String]) -> String {
    prefix + words.joined(separator: "_").uppercased().replacing("-", with: "_")
  }

  /// Whether any variable may be an option's. If none is, the command's options need not be listed.
  static func areAny(in environment: [String: String]) -> Bool { !names(in: environment).isEmpty }

  private static func names(in environment: [String: String]) -> [String] {
    let others = taken.map { variable([$0]) }
    return environment.keys.filter { $0.hasPrefix(prefix) && !others.contains($0) }
  }

  /// What the environment sets, and the command line does not.
  /// - Throws: `CommandError` if a flag's variable is neither true nor false.
  func settings(in environment: [String: String], beside arguments: [String]) throws -> [Setting] {
    let given = arguments.prefix { $0 != "--" }.filter { $0.hasPrefix("--") }.map {
      String($0.dropFirst(2).prefix { $0 != "=" })
    }
    let groups = Self.rivals.filter { $0.command ?? path.first == path.first }.map(\.options)
    let overruled = given + groups.filter { $0.contains(where: given.contains) }.joined()
    return try options.filter { !overruled.contains($0.name) }.compactMap { option in
      let name = variable(of: option.name)
      guard let text = environment[name], !text.isEmpty else { return nil }
      guard option.isFlag else {
        let parts = text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
        let values = option.isRepeating ? parts : [text]
        return values.isEmpty ? nil : Setting(option: option.name, variable: name, values: values)
      }
      switch text.lowercased() {
      case "true", "yes", "1": return Setting(option: option.name, variable: name, values: [])
      case "false", "no", "0": return nil
      default: throw CommandError("\(name) must be true or false, not '\(text)'")
      }
    }
  }

  /// The arguments with the settings as options, right after the words that name the command.
  func adding(_ settings: [Setting], to arguments: [String]) -> [String] {
    let count = zip(path, arguments).prefix { $0 == $1 }.count
    let added = settings.flatMap { one in
      one.values.isEmpty ? ["--\(one.option)"] : one.values.map { "--\(one.option)=\($0)" }
    }
    return arguments.prefix(count) + added + arguments.dropFirst(count)
  }

  /// Keeps the variables from the nodes that this command starts: each has its own address, name and cluster.
  func hideFromChildren(_ environment: [String: String]) {
    guard ["cluster", "demo", "bench"].contains(path.first) else { return }
    for name in Self.names(in: environment) { unsetenv(name) }
  }

  /// The end of the command's help.
  var help: [String] {
    guard !options.isEmpty else { return [] }
    let (special, plain) = (
      options.filter { qualified.contains($0.name) }, options.filter { !qualified.contains($0.name) }
    )
    let rule = plain.prefix(1).map {
      "  --\($0.name) is \(variable(of: $0.name)), and so on" + (special.isEmpty ? "." : ", but:")
    }
    return [
      "ENVIRONMENT:", "  Every option has a variable; the command line wins. Flags take true or false,",
      "  and repeated options take commas.",
    ] + rule + special.map { "  --\($0.name) is \(variable(of: $0.name))" }
  }

  /// The visible options, as ArgumentParser lists them for tools.
  private static func options(of command: any ParsableCommand.Type) -> [Option] {
    struct Dump: Decodable {
      struct Command: Decodable { let arguments: [Argument]? }
      struct Name: Decodable { let name: String }
      struct Argument: Decodable {
        let kind: String
        let isRepeating: Bool
        let shouldDisplay: Bool
        let preferredName: Name?
      }
      let command: Command
    }
    guard command.configuration.subcommands.isEmpty else { return [] }
    let dump = try? JSONDecoder().decode(Dump.self, from: Data(command._dumpHelp().utf8))
    return (dump?.command.arguments ?? []).compactMap { argument in
      guard argument.shouldDisplay, let name = argument.preferredName?.name, name != "help", name != "version" else {
        return nil
      }
      return Option(name: name, isFlag: argument.kind == "flag", isRepeating: argument.isRepeating)
    }
  }
}

extension [OptionVariables.Setting] {
  /// A line for each setting whose option or value an error's message names.
  func sources(of message: String) -> [String] {
    let words = message.split { $0.isWhitespace || "'`,;()".contains($0) }.map {
      $0.hasSuffix(":") ? $0.dropLast() : $0
    }
    return filter { words.contains("--\($0.option)") || $0.values.contains { words.contains($0[...]) } }
      .map { "--\($0.option) is set by \($0.variable)" }
  }
}
