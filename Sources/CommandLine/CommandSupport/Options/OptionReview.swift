import ArgumentParser
import Formats
import Reports
import RialtoClient

/// A command or option group that reports options without effect, and surprising defaults.
package protocol ReviewsOptions {
  /// Runs after `validate`, before the command.
  func review(_ options: inout OptionReview)
}

/// Judges the options of one command line that are repeated or have no effect.
///
/// A command that writes, or that looks up money or orders, refuses them. The others only warn.
package struct OptionReview {
  /// People set their variables once, for all commands.
  private static let ambient = ["account", "cluster-secret", "json", "to"]
  /// Servers, which must start again after an upgrade, experiments, and reads that no payout depends on.
  private static let lenientCommands = [
    "node", "gateway", "peer", "demo", "cluster up", "cluster run", "cluster status", "bench", "simulate", "maelstrom",
    "replay", "book", "trades", "instrument list", "status", "top", "findings", "hash", "diff", "explain", "log",
  ]
  /// Where one of these has no effect, nobody can have meant another result by it.
  private static let harmlessOptions = [
    "cluster-secret", "json", "timeout", "wait-final", "tentative", "force", "rate", "pace", "causal", "concurrent",
    "seed",
  ]

  package private(set) var warnings: [String] = []
  /// Why the command must not run.
  package private(set) var refusal: CommandError?
  private let given: [GivenOption]
  private let settings: [VariableSetting]
  private let isLenient: Bool

  /// - Parameter arguments: those that `command` was parsed from, with the `settings` among them.
  package init(of command: any ParsableCommand, _ arguments: [String], settings: [VariableSetting] = []) {
    (given, self.settings) = (GivenOption.all(in: arguments), settings)
    isLenient = Self.lenientCommands.contains { arguments.starts(with: $0.split(separator: " ").map(String.init)) }
    findRepeats(in: type(of: command))
    visit(command)
  }

  package func isGiven(_ name: String) -> Bool { given.contains { $0.name == name } }

  package mutating func warn(_ text: String) { warnings.append(text) }

  /// Refuses each of these options that was given, or warns of it if that is harmless.
  /// - Parameter reason: continues "--name has no effect".
  package mutating func ignores(_ names: String..., if isIgnored: Bool, _ reason: String) {
    for name in names where isIgnored && isGiven(name) {
      let variable = settings.first { $0.option == name }?.variable
      guard variable == nil || !Self.ambient.contains(name) else { continue }
      let text = "\(variable ?? "--" + name) has no effect \(reason)"
      if isLenient || Self.harmlessOptions.contains(name) {
        warn(text)
      } else {
        refuse(text, advice: variable == nil ? "Leave it out." : "Unset it.")
      }
    }
  }

  private mutating func refuse(_ text: String, advice: String) {
    if refusal == nil { refusal = CommandError(text, advice: "Nothing has changed. " + advice) }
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
      let text = "--\(name) is given more than once"
      if isLenient {
        warn(text + "; only the last one counts")
      } else {
        refuse(text, advice: "Run the command once for each value.")
      }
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
