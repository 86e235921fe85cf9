import ArgumentParser
import Formats
import Reports
import RialtoClient

/// A command or option group that warns about options without effect, and about surprising defaults.
package protocol ReviewsOptions {
  /// Runs after `validate`, before the command. An option that it would be harmful to ignore belongs in `validate`.
  func review(_ options: inout OptionReview)
}

/// Collects the warnings about one command line. Warnings never change the exit code, because scripts rely on exit
/// codes.
package struct OptionReview {
  /// People set their variables once, for all commands.
  private static let ambient = ["account", "cluster-secret", "json", "to"]

  package private(set) var warnings: [String] = []
  private let given: [GivenOption]
  private let settings: [VariableSetting]

  /// - Parameter arguments: those that `command` was parsed from, with the `settings` among them.
  package init(of command: any ParsableCommand, _ arguments: [String], settings: [VariableSetting] = []) {
    (given, self.settings) = (GivenOption.all(in: arguments), settings)
    findRepeats(in: type(of: command))
    visit(command)
  }

  package func isGiven(_ name: String) -> Bool { given.contains { $0.name == name } }

  package mutating func warn(_ text: String) { warnings.append(text) }

  /// Warns of each of these options that was given.
  /// - Parameter reason: continues "--name has no effect".
  package mutating func ignores(_ names: String..., if isIgnored: Bool, _ reason: String) {
    for name in names where isIgnored && isGiven(name) {
      let variable = settings.first { $0.option == name }?.variable
      if variable == nil || !Self.ambient.contains(name) { warn("\(variable ?? "--" + name) has no effect \(reason)") }
    }
  }

  /// Warns if a time was given in minutes where months are as likely.
  package mutating func doubtsMinutes(of name: String) {
    guard let text = given.last(where: { $0.name == name })?.value, text.hasSuffix("m"),
      let time = TimeSpan(argument: text)
    else { return }
    warn("--\(name) \(text) means \(time.words); for as many months, give \(time.milliseconds / 60_000 * 30)d")
  }

  /// Warns of a timestamp that was more likely meant as seconds with a fraction.
  package mutating func doubtsStamps(of names: String...) {
    for name in names {
      guard let text = given.last(where: { $0.name == name })?.value,
        let stamp = Stamp(argument: String(text.prefix { $0 != "@" }))
      else { continue }
      let time = UTCTime(milliseconds: stamp.milliseconds)
      if time.isDoubtful {
        warn("--\(name) \(text) means \(time); a timestamp is milliseconds since 1970 and a counter")
      }
    }
  }

  private mutating func findRepeats(in command: any ParsableCommand.Type) {
    let repeated = Dictionary(grouping: given, by: \.name).filter { Set($0.value.map(\.value)).count > 1 }.keys
    guard !repeated.isEmpty else { return }
    let harmless = DeclaredOption.all(of: command).filter { $0.isFlag || $0.isRepeating }.map(\.name)
    for name in repeated.sorted() where !harmless.contains(name) {
      warn("--\(name) is given more than once; only the last one counts")
    }
  }

  private mutating func visit(_ arguments: any ParsableArguments) {
    (arguments as? any ReviewsOptions)?.review(&self)
    for case let group as any AnyOptionGroup in Mirror(reflecting: arguments).children.map(\.value) {
      visit(group.arguments)
    }
  }
}

/// An option as the user typed it on the command line.
package struct GivenOption {
  /// Without dashes.
  package let name: String
  /// The text after `=`, or else the next word. It means nothing for a flag.
  let value: String?

  package static func all(in arguments: [String]) -> [GivenOption] {
    let words = arguments.prefix { $0 != "--" }
    return words.indices.filter { words[$0].hasPrefix("--") }.map { index in
      let parts = words[index].dropFirst(2).split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      return GivenOption(
        name: String(parts[0]), value: parts.count > 1 ? String(parts[1]) : words[(index + 1)...].first)
    }
  }
}

private protocol AnyOptionGroup {
  var arguments: any ParsableArguments { get }
}

extension OptionGroup: AnyOptionGroup {
  fileprivate var arguments: any ParsableArguments { wrappedValue }
}
