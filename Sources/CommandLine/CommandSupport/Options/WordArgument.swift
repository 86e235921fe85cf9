import ArgumentParser

/// An enum whose cases are given as words on the command line, although its raw values are numbers.
package protocol WordArgument: ExpressibleByArgument, CaseIterable, RawRepresentable<UInt8> {
  var word: String { get }
  /// The help text beside the word.
  var meaning: String? { get }
}

extension WordArgument {
  package var word: String { "\(self)" }
  package var meaning: String? { nil }

  package init?(word: String) {
    guard let found = Self.allCases.first(where: { $0.word == word }) else { return nil }
    self = found
  }

  /// Capitals do not matter, and `_` stands for `-`.
  public init?(argument: String) { self.init(word: argument.lowercased().replacing("_", with: "-")) }
  public static var allValueStrings: [String] { allCases.map(\.word) }
  public static var allValueDescriptions: [String: String] { allCases.reduce(into: [:]) { $0[$1.word] = $1.meaning } }
  public var defaultValueDescription: String { word }
}
