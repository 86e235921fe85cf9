import ArgumentParser
import CommandSupport

extension ParsableCommand {
  private static var name: String { configuration.commandName ?? "" }

  /// Checks the words that name a command, and hands the commands of `rialto-lab` over to that program.
  ///
  /// ArgumentParser by itself shows the help of the last command that it recognises, and suggests no similar command.
  /// - Throws: `CommandError` if there is no such command.
  static func checkCommand(in arguments: [String]) throws {
    let names = arguments.drop { $0 == "help" }
    let isHelp = names.count < arguments.count
    let command = try command(named: names, isWhole: isHelp)
    guard command is any LaboratoryCommand.Type else { return }
    // The help of `bench` works without the laboratory too.
    let hasOwnHelp = !command.configuration.subcommands.isEmpty && names.dropFirst().allSatisfy { $0.hasPrefix("-") }
    if hasOwnHelp, (try? LaboratoryProgram()) == nil { return }
    try LaboratoryProgram().takeOver()
  }

  /// The command that the words before the first option name.
  /// - Parameter isWhole: every word names a command; else the last command's arguments may follow.
  static func command(
    named words: some Sequence<String>, isWhole: Bool = false
  ) throws -> any ParsableCommand.Type {
    var (command, path): (any ParsableCommand.Type, String) = (self, name)
    for word in words.prefix(while: { !$0.hasPrefix("-") }) {
      // A default subcommand of ours takes options only.
      let known = command.configuration.subcommands
      if known.isEmpty, !isWhole { break }
      guard let next = known.first(where: { $0.name == word }) else {
        let elsewhere = (command as? LaboratoryCommands.Bench.Type)?.laboratoryNames ?? []
        if elsewhere.contains(word) || command is any LaboratoryCommand.Type && known.isEmpty { break }
        let similar = (known.filter { $0.configuration.shouldDisplay }.map { $0.name } + elsewhere).similar(to: word)
        let meant = similar.isEmpty ? "" : "Similar: \(similar.map { "`\(path) \($0)`" }.joined(separator: ", ")). "
        throw CommandError("there is no command `\(path) \(word)`", advice: "\(meant)See `\(path) --help`.")
      }
      (command, path) = (next, "\(path) \(word)")
    }
    return command
  }
}
