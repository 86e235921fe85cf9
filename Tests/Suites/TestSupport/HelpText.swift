import ArgumentParser

/// The help of one command in a terminal of 80 columns.
public struct HelpText {
  private let name: String
  private let discussion: [Substring]
  private let lines: [Substring]

  /// The help of every command of a program.
  public static func all<Root: ParsableCommand>(of root: Root.Type, wrapping: (String) -> String) -> [HelpText] {
    func lines(_ text: String) -> [Substring] { text.split(separator: "\n", omittingEmptySubsequences: false) }
    return commands(below: root).map { command in
      HelpText(
        name: command._commandName, discussion: lines(command.configuration.discussion),
        lines: lines(wrapping(root.helpMessage(for: command, columns: 80))))
    }
  }

  private static func commands(below command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
    [command] + command.configuration.subcommands.flatMap { commands(below: $0) }
  }

  /// One line for each rule that the help breaks.
  public var faults: [String] {
    var found = name.isEmpty ? ["a command has no name"] : []
    // A paragraph is one line: the terminal's width decides where it breaks.
    for (line, next) in zip(discussion, discussion.dropFirst())
    where [line, next].allSatisfy({ $0.first.map { $0 != " " } == true }) {
      found.append("\(name): a paragraph is broken by hand: \(line)")
    }
    // Indented lines are laid out by hand. An example that the terminal breaks cannot be pasted.
    for line in discussion where line.hasPrefix(" ") && !lines.contains(line) {
      found.append("\(name): the terminal breaks this line: \(line)")
    }
    for line in lines.drop(while: { !$0.hasPrefix("USAGE") }).prefix(while: { !$0.isEmpty }) where line.count > 80 {
      found.append("\(name): the usage is too wide: \(line)")
    }
    return found + lines.filter { $0.hasSuffix("- ") }.map { "\(name): a value has no description: \($0)" }
  }
}
