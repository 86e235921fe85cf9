/// A syntax error in a line of a scenario, or of a peer's prompt.
package struct ScenarioError: Error, Equatable, Sendable, CustomStringConvertible {
  /// From 1.
  let line: Int
  let expected: String
  /// The word that is there instead; nil at the end of the line.
  let word: String?

  package init(line: Int, expected: String, word: String?) {
    (self.line, self.expected, self.word) = (line, expected, word)
  }

  /// The description without the number of the line.
  package var problem: String { "expected \(expected), found \(word.map { "‘\($0)’" } ?? "the end of the line")" }

  package var description: String { "line \(line): \(problem)" }
}
