import ArgumentParser
import CommandSupport
import Foundation
import Storage

extension AsyncParsableCommand {
  /// The whole life of a program whose root command this is.
  ///
  /// Not `async`: valgrind 3.19 cannot run a program whose main thread waits in libdispatch.
  package static func runAsProgram() -> Never {
    Store.prepareProcess()
    Task { await runAndExit() }
    dispatchMain()
  }

  /// Parses the arguments and the environment, runs the command, exits.
  ///
  /// As ArgumentParser's own `main`, but a mistake in the arguments exits with 2, as everything does that could not be
  /// done, and so does a result, a help text or a version that could not be written.
  static func runAndExit() async -> Never {
    var arguments = Array(CommandLine.arguments.dropFirst())
    var settings: [VariableSetting] = []
    do {
      try checkCommand(in: arguments)
      let environment = ProcessInfo.processInfo.environment
      let usesVariables = !asksForHelp(arguments) && OptionVariables.areAny(in: environment)
      let variables = usesVariables ? OptionVariables(of: self, arguments) : nil
      if let variables {
        // First: a misspelt variable may be the reason why an option is missing.
        variables.warnings(about: environment).forEach(Output.warning)
        settings = try variables.settings(in: environment, beside: arguments)
        arguments = variables.adding(settings, to: arguments)
        try variables.checkAccount(in: environment, beside: arguments)
      }
      var command = try parseAsRoot(NegativeNumbers.asValues(arguments))
      let review = OptionReview(of: command, arguments, settings: settings)
      if let refusal = review.refusal { throw refusal }
      review.warnings.forEach(Output.warning)
      variables?.hideFromChildren(environment)
      if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    } catch {
      Output.end(report(error, arguments, settings))
    }
    Output.end(.good)
  }

  private static func asksForHelp(_ arguments: [String]) -> Bool {
    arguments.first == "help" || arguments.prefix { $0 != "--" }.contains { $0 == "--help" || $0 == "-h" }
  }

  /// Prints an error, a help text or the version.
  private static func report(
    _ error: any Error, _ arguments: [String], _ settings: [VariableSetting]
  ) -> ExitCode {
    let code = exitCode(for: error)
    let lasting = arguments.contains(ServiceExit.flag) ? ServiceExit.needsOperator : .couldNot
    func sources(_ message: String) -> [String] { settings.sources(of: message).map { "       " + $0 } }
    // A command failed. An `ExitCode` passes silently: the code that threw it has printed the reason.
    if code == .failure, !(error is ExitCode) {
      Output.explain(error)
      sources("\(error)").forEach(Output.note)
      if (error as? CommandError)?.code == .notGood { return .notGood }
      return ServiceExit.isLasting(error) ? lasting : .couldNot
    }
    let text = wrappingUsage(fullMessage(for: error))
    if code == .validationFailure {
      let rows = lines(of: "error: " + text.dropFirst("Error: ".count))
      Output.note(lines: rows.prefix(1) + sources(rows[0]) + rows.dropFirst())
      return lasting
    }
    guard !text.isEmpty else { return code }
    if code == .success {
      let isHelp = asksForHelp(arguments)
      let footer = isHelp ? OptionVariables(of: self, Array(arguments.drop { $0 == "help" })).help : []
      Output.verbatim(([text] + footer).joined(separator: "\n"))
    } else {
      Output.note(lines: lines(of: text))
    }
    return code
  }
}

private func lines(of text: String) -> [String] {
  text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
}

/// ArgumentParser wraps everything but the usage line.
func wrappingUsage(_ text: String) -> String {
  var lines = lines(of: text)
  for (index, line) in lines.enumerated() where line.count > 80 && line.lowercased().hasPrefix("usage: ") {
    var rows = [""]
    var word = ""
    for part in line.split(separator: " ") {
      word += word.isEmpty ? String(part) : " " + part
      // An option stays with its value.
      if word.hasPrefix("[") && !word.hasSuffix("]") || word.hasPrefix("--") && !word.hasSuffix(">") { continue }
      if rows[rows.count - 1].count + word.count >= 80 { rows.append("      ") }
      rows[rows.count - 1] += rows[rows.count - 1].isEmpty ? word : " " + word
      word = ""
    }
    lines[index] = rows.joined(separator: "\n") + (word.isEmpty ? "" : " " + word)
  }
  return lines.joined(separator: "\n")
}
