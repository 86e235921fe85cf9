/// The error of a command that could not do its work: the reason, and advice for the user.
package struct CommandError: Error, Hashable, CustomStringConvertible {
  /// The exit code with which it ends a command.
  package enum Code: Sendable { case notGood, couldNot }

  package var message: String
  /// One sentence; nil if the message says it already.
  package var advice: String?
  /// Lines of another program's log, shown between the message and the advice.
  package var quoted: [String]
  package let code: Code

  package init(_ message: String, quoted: [String] = [], advice: String? = nil, code: Code = .couldNot) {
    self.code = code
    self.message = message
    self.quoted = quoted
    self.advice = advice
  }

  /// On one line, for use within another message.
  package var description: String { ([message] + quoted + (advice.map { [$0] } ?? [])).joined(separator: "; ") }
}
