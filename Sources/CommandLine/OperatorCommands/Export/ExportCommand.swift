import ArgumentParser
import CommandSupport
import Exporting

package struct ExportCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "export",
    abstract: "Write final fills, closed orders, transfers or admin entries as JSON Lines or CSV.",
    discussion: """
      Rows are numbered from 1 in the order in which they happened, and never change. Every node returns the same \
      bytes. To resume at any node, give the last row's cursor to --after. A cursor is the row's number and a tag, \
      as in 1234@9f3c01ab. Store all of it: by the tag, a node refuses a cursor of another cluster, or of a row that \
      a restore or a set-back has lost. Rows that an earlier version wrote may have only the number.

      Without --follow, the export ends once it has all rows that were final at its start. If a node fails or lacks \
      rows, the export continues at the next node in --to. A secure cluster requires an admin key. With --data, the \
      export has only the rows that the node has written to its database: for the newest rows of a running node, use \
      --to.

      Prices and amounts are exact decimal text. Times are UTC. An order appears once, and its `time` says when it \
      closed. Each side of a fill pays its fee from what it receives, to account 0. A negative maker_fee is a rebate \
      from account 0, in the asset of the taker's fee; maker_fee_asset names it. In CSV, an id gets an apostrophe \
      where a formula could begin: at its start, or after a semicolon. JSON keeps the id as it is.

      The table `admin` is an audit trail of who changed what: instruments, account settings, and transfers by admins, \
      including rejected ones. `author` is the label of the sender's key, and `via` names the gateway that forwarded \
      the command. `rialto account list --long` shows each key's fingerprint.

      \(columns)

      Orders also have \(ExportQuery.protectionColumns.joined(separator: ", ")). A take-profit or a trailing stop \
      has the type of a stop, so only these columns tell it from a stop-loss. The cursors do not depend on them.

      Examples:
        rialto export fills --format csv > fills.csv
        rialto export orders --after 1200@9f3c01ab --follow --to a:7001,b:7001,c:7001
        rialto export transfers --data rialto-cluster/n1
        rialto export admin --follow

      Exit codes: 0 exported, or the reader closed the pipe; 1 the newest rows may be missing; 2 error.
      """)

  private static let columns = ExportTable.allCases.map { "Columns of \($0): \($0.columns.joined(separator: ", "))." }
    .joined(separator: "\n\n")

  @Argument(help: ArgumentHelp("The rows to export.", valueName: "table")) var table: ExportTable
  @Option(help: ArgumentHelp("Begin after the row with this cursor.", valueName: "cursor"))
  var after = ExportCursor(number: 0)
  @Flag(help: "Keep writing new rows, and wait for nodes that are down.") var follow = false
  @Option(help: "JSON Lines, or CSV with a header. (default: jsonl)") var format: ExportFormat?
  @Flag(help: "Omit the CSV header, to append to an existing file.") var noHeader = false
  @Flag(
    help: """
      Also export orders that the node knows only from a snapshot. They lack `placed`, and may differ from other \
      nodes' rows.
      """)
  var allowIncomplete = false
  @Flag(
    inversion: .prefixedNo, exclusivity: .chooseLast,
    help: "Whether orders have the columns of take-profits, trailing stops and order lists. (default: they do)")
  var protection: Bool?
  @Flag(help: "Repeat each account as a string, as in maker_account_text: jq and JavaScript round numbers above 2^53.")
  var accountText = false
  @Option(help: ArgumentHelp("Read this data directory instead of querying a node.", valueName: "dir"))
  var data: String?
  @Option(
    help: ArgumentHelp(
      "Node names or host:port, separated by commas. (default: the local cluster, or this host's node)",
      valueName: "nodes"))
  var to: AddressList?
  @OptionGroup var secret: ClusterSecretOption

  package init() {}

  package func validate() throws {
    guard data == nil || to == nil else { throw ValidationError("Give --data or --to, not both.") }
    guard data == nil || !follow else { throw ValidationError("--follow needs running nodes: give --to, not --data.") }
    guard format == .csv || !noHeader else { throw ValidationError("--no-header needs --format csv.") }
    guard format != .csv || !accountText else { throw ValidationError("--account-text is for JSON Lines only.") }
    guard table == .orders || !allowIncomplete else { throw ValidationError("--allow-incomplete is for orders only.") }
    guard table == .orders || protection == nil else { throw ValidationError("--protection is for orders only.") }
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("cluster-secret", if: data != nil, "with --data")
  }

  package func run() async throws {
    var query = ExportQuery(table, format ?? .jsonl, after: after, allowsIncomplete: allowIncomplete)
    query.addsProtection = table == .orders && protection != false
    let sink = ExportSink(query, writesHeader: format == .csv && !noHeader, addsAccountText: accountText)
    defer { sink.endProgress() }
    if let data { return try DirectoryExport(data, sink).run() }
    try await NodeExport(to.addressesOrLocal(), sink, follows: follow).run()
  }
}

extension ExportTable: WordArgument {
  package init?(argument: String) { self.init(word: argument) }
}

extension ExportFormat: WordArgument {
  package init?(argument: String) { self.init(word: argument) }
}

extension ExportCursor: ExpressibleByArgument {
  package init?(argument: String) { self.init(argument) }
}
