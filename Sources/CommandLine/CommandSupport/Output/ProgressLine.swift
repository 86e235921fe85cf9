/// Shows the progress of a long task on stderr: ten updates per second on a terminal, otherwise one line every ten
/// seconds.
package struct ProgressLine {
  private var shown = ContinuousClock.now
  private let interval: Duration = Output.isTerminal ? .milliseconds(100) : .seconds(10)

  package init() {}

  package mutating func show(_ text: @autoclosure () -> String) {
    guard .now - shown > interval else { return }
    shown = .now
    if Output.isTerminal { Output.progress(text()) } else { Output.note(text()) }
  }

  package func clear() { Output.progress("") }
}
