import ArgumentParser
import CommandSupport
import Exporting
import Glibc
import Inspect
import RialtoClient

/// Writes an export's pages to stdout, and tracks the cursor of the last row written.
final class ExportSink {
  /// A write of up to this many bytes to a pipe is atomic (`PIPE_BUF`), so a killed export leaves no partial line in
  /// it.
  private static let pieceBytesMax = 4_096
  private static let setBackAdvice =
    "If the cluster was set back to older copies of its disks, set aside the rows that it has lost, and resume from "
    + "the last one left."

  /// Asks for the rows that follow those written.
  private(set) var query: ExportQuery
  /// Whether a source has accepted the cursor.
  private(set) var hasBegun = false
  private let writesHeader: Bool
  private let addsAccountText: Bool
  private let first: UInt64
  private var omission = ""
  private let showsProgress = Output.isTerminal && isatty(STDOUT_FILENO) == 0

  init(_ query: ExportQuery, writesHeader: Bool, addsAccountText: Bool = false) {
    self.addsAccountText = addsAccountText
    (self.query, self.writesHeader, first) = (query, writesHeader, query.after.number)
    signal(SIGPIPE, SIG_IGN)
  }

  /// - Throws: `ExitCode.good` if the reader has closed the pipe; `CommandError` if the cursor lacks its tag.
  func writePage(_ page: ExportPage) throws {
    if page.last.number == query.after.number, page.last != query.after, !"\(query.after)".contains("@") {
      throw CommandError(
        "--after \(query.after) is only a part of a cursor, so it could be a row of another cluster",
        advice: "Give the whole cursor of your last row. In this cluster, that row's cursor is \(page.last).")
    }
    if writesHeader, !hasBegun { try write(query.columns.joined(separator: ",") + "\n") }
    hasBegun = true
    if !page.omission.isEmpty, exchange(&omission, with: page.omission) != page.omission {
      note("warning: \(page.omission)")
    }
    try write(addsAccountText ? ExportText.addingAccountText(to: page.text) : page.text)
    (query.after, query.mark) = (page.last, page.mark)
    if showsProgress, page.last.number > first {
      Output.progress("exported \((page.last.number - first).grouped) \(query.table.rows), up to \(page.last)")
    }
  }

  func resumeSearch(at mark: ExportMark) { query.mark = mark }

  func endProgress() { if showsProgress { Output.progress("") } }

  func note(_ line: String) {
    endProgress()
    Output.note(line)
  }

  /// Notices a closed pipe while there is nothing to write.
  /// - Throws: `ExitCode.good`.
  func checkReader() throws {
    var watched = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
    if Glibc.poll(&watched, 1, 0) > 0, Int32(watched.revents) & (POLLERR | POLLHUP) != 0 { throw ExitCode.good }
  }

  private func write(_ text: String) throws {
    try ExportText.forEachPiece(of: text, bytesMax: Self.pieceBytesMax) { piece in
      let code = Files.write(piece, to: STDOUT_FILENO)
      if code == EPIPE { throw ExitCode.good }
      guard code == 0 else {
        throw CommandError(
          "cannot write stdout: \(ErrorText.system(code))",
          advice: "The last line may be truncated. Resume with --after and the cursor of the last complete line.")
      }
    }
  }

  /// Why a source gives no rows; nil for a page or a search.
  func problem(_ answer: ExportAnswer, at source: String) -> CommandError? {
    let (table, after) = (query.table.rows, query.after)
    switch answer {
    case .page, .searching: return nil
    case .behind:
      return CommandError(
        "the history tables of \(source) have not reached cursor \(after) yet", advice: "Retry later.")
    case .beyond(let rows):
      return CommandError(
        "cursor \(after) is beyond the end: \(source) has \(rows.counted("row")) of \(table)",
        advice: "Check that the cursor is of this table and this cluster. " + Self.setBackAdvice)
    case .begins(let cursor, let stamp):
      return CommandError(
        "\(source) lacks the \(table) after \(after): its history begins after row \(cursor), at "
          + EntryText.time(stamp),
        advice: "Ask a node that has older history, or skip those rows with --after \(cursor).")
    case .incomplete(let order):
      return CommandError(
        "\(source) knows order \(order), the row after \(after), only from a snapshot",
        advice: "Ask another node, retry once this one has fetched its history, or add --allow-incomplete.")
    case .diverged(let stamp?):
      return CommandError(
        "cursor \(after) names another row here: the cluster was restored or set back to \(EntryText.time(stamp))",
        advice: "Set aside the rows that you exported with a later time, and resume from the last one left. If the "
          + "cluster wrote your last row after that loss, give its whole cursor, with the @.")
    case .diverged(nil):
      return CommandError(
        "cursor \(after) does not belong to the history of \(source)",
        advice: "It may come from another table or cluster, or from another restore of this one. " + Self.setBackAdvice)
    }
  }
}

extension ExportTable {
  fileprivate var rows: String { self == .admin ? "admin entries" : "\(self)" }
}
