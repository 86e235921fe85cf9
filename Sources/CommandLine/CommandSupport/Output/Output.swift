import ArgumentParser
import Formats
import Glibc
import RialtoClient
import Synchronization
import Workloads

extension ExitCode {
  /// Done, and the result is as it should be.
  package static let good = ExitCode(0)
  /// Done, and the result is not as it should be.
  package static let notGood = ExitCode(1)
  /// Could not be done.
  package static let couldNot = ExitCode(2)

  /// Says on stderr what is not good.
  package static func notGood(_ message: String, advice: String? = nil) -> ExitCode {
    Output.errorLine(CommandError(message, advice: advice))
    return .notGood
  }
}

extension CommandError {
  fileprivate var lines: [String] {
    ["error: " + message] + quoted.map { "         " + $0 } + (advice.map { ["       " + $0] } ?? [])
  }
}

/// Writes a command's output: results to stdout, everything else to stderr.
///
/// Every line is escaped with `printable`, because it may contain text from clients, peers and files. So a line feed
/// within a text never starts a new line, and callers pass each line separately.
package enum Output {
  /// Whether a result was lost, and the user was notified.
  private static let hasLostResult = Atomic(false)

  private static let queues = Mutex<(results: LineQueue, notes: LineQueue)?>(nil)
  /// How long a process that ends waits for the reader of each queue.
  private static let flushSeconds = 1.0

  /// Makes output non-blocking from now on: a node or gateway must keep running when nothing reads its log.
  package static func stopWaitingForReaders() {
    queues.withLock { $0 = $0 ?? (LineQueue(STDOUT_FILENO) { noteLostResult($0) }, LineQueue(STDERR_FILENO)) }
  }

  /// Lines that were lost since `stopWaitingForReaders`.
  package static var droppedLines: UInt64 { queues.withLock { $0.map { $0.results.dropped + $0.notes.dropped } ?? 0 } }

  /// One line on stdout, at once. If it cannot be written, the command continues, and ends with `ExitCode.couldNot`.
  package static func result(_ line: String) { verbatim(line.printable) }

  /// As `result`, without escaping: for text that has colours or several lines, and that the caller has made safe.
  package static func verbatim(_ text: String) {
    if let queue = queues.withLock({ $0?.results }) { return queue.add(text) }
    let code = write(text + "\n", to: STDOUT_FILENO)
    if code != 0 { noteLostResult(code) }
  }

  package static func result(json members: KeyValuePairs<String, (any JSONMember)?>) { result(JSONLine(members).text) }

  /// A result for a program, or for a person.
  package static func result(
    asJSON isJSON: Bool, _ json: @autoclosure () -> JSONLine, _ lines: @autoclosure () -> [String]
  ) {
    if isJSON { result(json().text) } else { lines().forEach { result($0) } }
  }

  /// One line on stderr, at once: tables, progress, warnings. Where it cannot be written there is nowhere to say so.
  package static func note(_ line: String) { note(lines: [line]) }

  package static func warning(_ text: String) { note("warning: " + text) }

  package static func note(lines: [String]) {
    let text = lines.map(\.printable).joined(separator: "\n")
    if let queue = queues.withLock({ $0?.notes }) { return queue.add(text) }
    _ = write(text + "\n", to: STDERR_FILENO)
  }

  private static func noteLostResult(_ code: Int32) {
    // A reader such as `head` that has seen enough loses nothing.
    guard code != EPIPE, !hasLostResult.exchange(true, ordering: .relaxed) else { return }
    errorLine("cannot write stdout: \(ErrorText.system(code))")
  }

  /// Ends the process: with `code`, or with `ExitCode.couldNot` if a result was lost.
  package static func end(_ code: ExitCode) -> Never {
    let queues = queues.withLock { $0 }
    queues?.results.flush(seconds: flushSeconds)
    if PromptRow.needsStdout { queues?.notes.flush(seconds: flushSeconds) }
    // Some file systems say only now that there was no room.
    if close(STDOUT_FILENO) != 0, errno != EBADF { noteLostResult(errno) }
    queues?.notes.flush(seconds: flushSeconds)
    exit((hasLostResult.load(ordering: .relaxed) ? .couldNot : code).rawValue)
  }

  /// `error: …` on stderr.
  package static func errorLine(_ text: some CustomStringConvertible) {
    note(lines: (text as? CommandError ?? CommandError(text.description)).lines)
  }

  /// The same for any error.
  package static func explain(_ error: any Error) {
    errorLine(error as? CommandError ?? CommandError(ErrorText.words(error)))
  }

  /// Whether stderr is a terminal: then progress may overwrite its line.
  package static var isTerminal: Bool { isatty(STDERR_FILENO) == 1 }

  /// Replaces the line that the cursor is on; for terminals only.
  package static func progress(_ text: String) {
    guard isTerminal else { return }
    _ = write("\r\u{1b}[K" + text.printable, to: STDERR_FILENO)
  }

  /// One system call a line, so that lines of several processes on one terminal do not mix.
  private static func write(_ text: String, to descriptor: Int32) -> Int32 {
    Files.write(Array(text.utf8), to: descriptor)
  }
}

// MARK: Tables

package struct TextTable {
  package enum Alignment { case left, right }

  private let alignments: [Alignment]
  private var rows: [[StyledText]]

  /// - Parameter columns: heading and alignment of each; numbers are best aligned right.
  package init(_ columns: [(heading: String, alignment: Alignment)]) {
    alignments = columns.map(\.alignment)
    rows = [columns.map { StyledText($0.heading.printable) }]
  }

  /// - Precondition: one cell a column.
  package mutating func add(_ cells: [String]) {
    precondition(cells.count == alignments.count)
    rows.append(cells.map { StyledText($0.printable) })
  }

  /// The heading and the rows, without spaces at the ends.
  package var lines: [String] {
    StyledText.table(rows, alignments).map { $0.text(hasColours: false) }
  }

  package func note() { lines.forEach(Output.note) }
}

// MARK: Times

/// Seconds, with microseconds.
extension Duration: JSONMember { package var member: JSONLine.Value { .raw(secondsText) } }
