import ArgumentParser

/// An invocation of `rialto` on a page of the manual. A code block has complete commands, whereas a sentence may quote
/// only a part of a command.
public struct ManualCommand {
  public let page: String
  public let words: [String]
  public let isInBlock: Bool

  public var needsLaboratory: Bool { ["bench", "simulate", "maelstrom"].contains(words.first ?? "") }

  /// Why the program would refuse the command. Of a part, only the names of the command and its options are checked.
  public func fault(in root: any ParsableCommand.Type, isWhole: Bool) -> String? {
    let reason = unknownName(in: root) ?? (isWhole ? refusal(by: root) : nil)
    return reason.map { "\(page): rialto \(words.joined(separator: " ")): \($0)" }
  }

  private func unknownName(in root: any ParsableCommand.Type) -> String? {
    var command = root
    for word in words.prefix(while: { $0.first?.isLowercase == true }) {
      let known = command.configuration.subcommands
      if known.isEmpty { break }
      guard let next = known.first(where: { $0._commandName == word }) else { return "there is no command \(word)" }
      command = next
    }
    let options = words.filter { $0.hasPrefix("--") }
    guard !options.isEmpty, !isInBlock else { return nil }
    let help = root.helpMessage(for: command.configuration.defaultSubcommand ?? command, includeHidden: true)
    let known = help.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
    return options.first { !known.contains($0[...]) }.map { "there is no option \($0)" }
  }

  private func refusal(by root: any ParsableCommand.Type) -> String? {
    // The parser checks addresses and programs, so placeholders need values. It takes a negative number only after `=`.
    let line = words.joined(separator: " ").replacing(#/\$\w+|HOST:PORT/#, with: "127.0.0.1:7001")
      .replacing("old/rialto", with: "/bin/sh").replacing(" -0.", with: "=-0.")
    do {
      _ = try root.parseAsRoot(line.split(separator: " ").map(String.init))
      return nil
    } catch {
      return root.exitCode(for: error).isSuccess ? nil : root.message(for: error)
    }
  }
}
