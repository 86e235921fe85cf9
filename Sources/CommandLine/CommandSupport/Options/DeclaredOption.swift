import ArgumentParser
import Foundation

/// An option that a command declares.
package struct DeclaredOption: Equatable {
  /// Without dashes.
  package var name: String
  package var isFlag = false
  package var isRepeating = false

  /// The visible options, as ArgumentParser lists them for tools.
  package static func all(of command: any ParsableCommand.Type) -> [DeclaredOption] {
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
      return DeclaredOption(name: name, isFlag: argument.kind == "flag", isRepeating: argument.isRepeating)
    }
  }
}

/// An option whose value comes from an environment variable.
package struct VariableSetting: Equatable {
  package let option: String
  package let variable: String
  package let values: [String]

  package init(option: String, variable: String, values: [String]) {
    (self.option, self.variable, self.values) = (option, variable, values)
  }
}
