import ArgumentParser
import CommandSupport
import Foundation

/// The environment variables of one command's options: `--log-level` is `RIALTO_LOG_LEVEL`.
///
/// A variable that is set becomes an argument before the command line is parsed. So commands need no code for
/// variables, and every value passes the same validation.
struct OptionVariables {
  private static let prefix = "RIALTO_"
  /// Variables of the service's unit, and of the checkout's scripts and tests.
  private static let ofScripts = [
    "options", "image", "unoptimised", "ci", "ci-inputs", "ci-lacks", "digester", "fuzz-target", "kills", "long",
    "maelstrom",
    "record", "regenerate", "seeds", "url", "view-seeds",
  ]
  /// Variables of clients that are not options. A bot may keep its API key in `RIALTO_KEY`.
  private static let ofClients = ["cluster", "key", "key-file"]
  /// Kubernetes sets `RIALTO_PORT` beside a service named rialto.
  private static let taken = ofScripts + ofClients + ["port"]
  private static let ofNodes = DeclaredOption.all(of: NodeCommand.self).map(\.name)
  /// Options that mean the same in a node and in other commands.
  private static let common = ["json", "log-level", "cluster-secret"]
  /// Options whose name says too little without their command.
  private static let ambiguous = ["from", "out", "force", "max"]
  /// By command, its options that mean something else in other commands.
  private static let homonyms = [["log"]: ["to"], ["account", "set"]: ["maker-fee", "taker-fee"]]
  /// Options that exclude each other, within one command or, with nil, in all. One on the command line turns off the
  /// other's variable.
  private static let rivals: [(command: String?, options: [String])] = [
    (nil, ["to", "data"]), (nil, ["to", "dir"]), (nil, ["final", "tentative"]), ("order", ["price", "market"]),
    (nil, ["wait-final", "tentative"]), ("account", ["to", "data", "keys"]), ("flow", ["to", "out"]),
    (nil, ["causal", "concurrent"]),
  ]

  private let root: any ParsableCommand.Type
  private let command: any ParsableCommand.Type
  /// The words that name the command, without the program's.
  private let path: [String]
  private let options: [DeclaredOption]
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
    (self.root, self.command, self.path, options) = (root, command, path, DeclaredOption.all(of: command))
    // A shell that holds a node's settings must not give its name to `invite`, or its directory to `restore`.
    let isServer = path == ["node"] || path == ["gateway"]
    let ofNodes = isServer ? [] : Self.ofNodes.filter { !Self.common.contains($0) }
    // A shell that reads tentative state must not stop its orders from waiting.
    let ofWrites = options.contains { $0.name == "wait-final" } ? ["tentative"] : []
    qualified = Self.taken + Self.ambiguous + ofNodes + ofWrites + Self.homonyms[path, default: []]
  }

  func variable(of option: String) -> String { Self.variable(qualified.contains(option) ? path + [option] : [option]) }

  private static func variable(_ words: [String]) -> String {
    prefix + words.joined(separator: "_").uppercased().replacing("-", with: "_")
  }

  /// Whether any variable may be meant for the command. If none is, its options need not be listed.
  static func areAny(in environment: [String: String]) -> Bool { !names(in: environment, besides: ofScripts).isEmpty }

  private static func names(in environment: [String: String], besides options: [String]) -> [String] {
    let others = options.map { variable([$0]) }
    return environment.keys.filter { $0.hasPrefix(prefix) && !others.contains($0) }.sorted()
  }

  /// A warning for each variable that is set in vain. It never shows a value, which may be a secret.
  func warnings(about environment: [String: String]) -> [String] {
    guard !path.isEmpty else { return [] }
    let own = variables
    return Self.names(in: environment, besides: Self.ofScripts).compactMap { name in
      guard let value = environment[name], !value.isEmpty, !own.contains(name), !Self.isServiceLink(name, value),
        !isExpected(name)
      else { return nil }
      let meant = options.first { option in [[], path].contains { Self.variable($0 + [option.name]) == name } }
      let similar = own.map { String($0.dropFirst(Self.prefix.count)) }
        .similar(to: String(name.dropFirst(Self.prefix.count))).first
      let advice = meant.map { variable(of: $0.name) } ?? similar.map { Self.prefix + $0 }
      return "`rialto \(path.joined(separator: " "))` ignores the variable \(name); "
        + (advice.map { "did you mean \($0)?" } ?? "its --help lists those that it reads")
    }
  }

  private var variables: [String] { options.map { variable(of: $0.name) } }

  /// Whether a variable that sets no option of this command deserves no warning.
  ///
  /// A shell holds variables for many commands, but a server's environment is its configuration.
  private func isExpected(_ name: String) -> Bool {
    func isOf(_ options: [String]) -> Bool { options.contains { Self.variable([$0]) == name } }
    if path == ["node"] { return isOf(["cluster"]) }
    if path == ["gateway"] { return isOf(["cluster", "data", "key-file"]) }
    // Local clusters are open anyway.
    if isOf(Self.ofClients + Self.common + ["insecure"]) { return true }
    // The nodes that these start do not get the variables.
    if isOf(Self.ofNodes) { return ![["demo"], ["cluster", "up"], ["cluster", "run"]].contains(path) }
    // These change the terms of all accounts.
    if isOf(["account"]) { return ![["instrument", "set"], ["instrument", "define"]].contains(path) }
    return [root, Rialto.self].contains { root in
      Self.paths(below: root).contains { OptionVariables(of: root, $0).variables.contains(name) }
    }
  }

  private static func paths(below command: any ParsableCommand.Type) -> [[String]] {
    let commands = command.configuration.subcommands
    return commands.isEmpty ? [[]] : commands.flatMap { next in paths(below: next).map { [next._commandName] + $0 } }
  }

  /// Whether Kubernetes has set it for a service whose name begins with rialto.
  private static func isServiceLink(_ name: String, _ value: String) -> Bool {
    name.contains(/_SERVICE_(HOST$|PORT)|_PORT_\d+_(TCP|UDP|SCTP)/) || name.hasSuffix("_PORT") && value.contains("://")
  }

  /// The options that the environment sets, and the command line does not.
  /// - Throws: `CommandError` if a flag's variable is neither true nor false.
  func settings(in environment: [String: String], beside arguments: [String]) throws -> [VariableSetting] {
    let given = GivenOption.all(in: arguments).map(\.name)
    let groups = Self.rivals.filter { $0.command ?? path.first == path.first }.map(\.options)
    let overruled = given + groups.filter { $0.contains(where: given.contains) }.joined()
    return try options.filter { !overruled.contains($0.name) }.compactMap { option in
      let name = variable(of: option.name)
      guard let text = environment[name], !text.isEmpty else { return nil }
      guard option.isFlag else {
        let parts = text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
        let values = option.isRepeating ? parts : [text]
        return values.isEmpty ? nil : VariableSetting(option: option.name, variable: name, values: values)
      }
      switch text.lowercased() {
      case "true", "yes", "1": return VariableSetting(option: option.name, variable: name, values: [])
      case "false", "no", "0": return nil
      default: throw CommandError("\(name) must be true or false, not '\(text)'")
      }
    }
  }

  /// Refuses `RIALTO_ACCOUNT` where a change for all accounts could pass for a change for that one.
  func checkAccount(in environment: [String: String], beside arguments: [String]) throws {
    let name = Self.variable(["account"])
    let setsFees = GivenOption.all(in: arguments).contains { ["maker-fee", "taker-fee"].contains($0.name) }
    guard environment[name]?.isEmpty == false,
      path == ["funds", "reconcile"] || path == ["instrument", "set"] && setsFees
    else { return }
    throw CommandError(
      "\(name) names one account, but this command concerns all accounts", advice: "Nothing has changed. Unset it.")
  }

  /// The arguments with the settings as options, right after the words that name the command.
  func adding(_ settings: [VariableSetting], to arguments: [String]) -> [String] {
    let count = zip(path, arguments).prefix { $0 == $1 }.count
    let added = settings.flatMap { one in
      one.values.isEmpty ? ["--\(one.option)"] : one.values.map { "--\(one.option)=\($0)" }
    }
    return arguments.prefix(count) + added + arguments.dropFirst(count)
  }

  /// Keeps the variables from the nodes that this command starts: each has its own address, name and cluster.
  func hideFromChildren(_ environment: [String: String]) {
    guard ["cluster", "demo", "bench"].contains(path.first) else { return }
    for name in Self.names(in: environment, besides: Self.taken) { unsetenv(name) }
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
}

extension [VariableSetting] {
  /// A line for each setting whose option or value an error's message names.
  func sources(of message: String) -> [String] {
    let words = message.split { $0.isWhitespace || "'`,;()".contains($0) }.map {
      $0.hasSuffix(":") ? $0.dropLast() : $0
    }
    return filter { words.contains("--\($0.option)") || $0.values.contains { words.contains($0[...]) } }
      .map { "--\($0.option) is set by \($0.variable)" }
  }
}
