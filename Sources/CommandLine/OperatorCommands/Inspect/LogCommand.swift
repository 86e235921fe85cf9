import ArgumentParser
import CommandSupport
import EventLog
import Inspect
import RialtoClient
import Storage

package struct LogCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "log",
    abstract: "Print the entries of a node's log in their total order.",
    discussion: """
      NODE is a data directory, a node's name, or the address of a running node. The columns are sort \
      key (timestamp@origin), entry id, author and content. An origin is the number of the node that wrote the entry. \
      --from and --to are inclusive, and accept 'final', a timestamp (1795287243123.4), timestamp@origin, an entry id \
      (2-1841) or a time (2026-11-21T22:19:07Z).

      Examples:
        rialto log n1 --limit 20
        rialto log n1 --from 2026-11-21T22:19:07Z --to 2-1841 --origin n2
        rialto log 127.0.0.1:7001 --batches
        rialto log n1 --json | head

      Exit codes: 0 printed; 1 printed, but the log is damaged where it was read; 2 error.
      """)

  @Argument(
    help: ArgumentHelp(
      "Data directory, name or host:port of a node. (default: a node of the local cluster, or this host's node)",
      valueName: "node"),
    completion: .directory)
  var place: String?
  @Option(help: ArgumentHelp("First entry.", valueName: "position")) var from: String?
  @Option(help: ArgumentHelp("Last entry.", valueName: "position")) var to: String?
  @Option(help: "Only the log of this origin: its index, or a node's name (its newest origin).")
  var origin: String?
  @Option(help: "Print at most this many lines.") var limit: Int?
  @OptionGroup var secret: ClusterSecretOption
  @Flag(help: "Print batches rather than entries.") var batches = false
  @Option(help: "Member list of the cluster. (default: genesis.json in the directory or above it)") var genesis: String?
  @Flag(help: "Print one JSON object per line.") var json = false

  package init() {}

  package func validate() throws {
    guard limit ?? 1 >= 1 else { throw ValidationError("--limit must be at least 1.") }
    for (name, text) in [("--from", from), ("--to", to)] {
      guard let text, HistoryPosition(text) == nil else { continue }
      throw ValidationError("\(name) \(text) is not a position in a log: \(HistoryPosition.advice).")
    }
  }

  package func review(_ options: inout OptionReview) {
    options.doubtsStamps(of: "from", "to")
    let isDirectory = place.map(DataDirectory.isDirectory) ?? false
    options.ignores("genesis", if: !isDirectory, "with an address")
    options.ignores("cluster-secret", if: isDirectory, "with a directory")
  }

  package func run() async throws {
    guard let place else { return try await printNode(among: ClusterDirectory.localAddresses()) }
    if DataDirectory.isDirectory(place) { return try await printFile(place) }
    let nodes = place.contains("/") ? nil : AddressList(argument: place)
    if let nodes, !nodes.hasNames { return try await printNode(among: nodes.addresses()) }
    // A word without a port may be a mistyped directory, so it never counts as a host.
    switch nodes == nil ? nil : try await NodeNames.resolve([place]).first {
    case .stopped(_, let directory)?: try await printFile(directory)
    case .address(let address)? where address.host.lowercased() != place.lowercased():
      try await printNode(among: nodes.addressesOrLocal())
    case .address?, nil:
      throw CommandError(
        "\(place) is neither a directory nor an address", advice: "give a node's data directory, its name, or host:port"
      )
    }
  }

  private func printFile(_ place: String) async throws {
    let file = try DataDirectory.open(place, genesis: genesis)
    var chosen: OriginIndex?
    if let origin {
      guard let found = file.origin(origin), found.int < file.origins.count || file.store.heads[found] != nil else {
        throw CommandError("no origin is called \(origin) in this file", advice: Self.originAdvice)
      }
      chosen = found
    }
    var printer = LogPrinter(
      text: EntryText(names: file.origins.map(\.name)), origin: chosen, left: limit ?? .max, isJSON: json)
    printer.instrument = { try? file.store.order($0)?.order.instrument }
    if let from { printer.from = try HistoryPosition(from)?.key(in: file, isFirst: true) }
    if let to { printer.to = try HistoryPosition(to)?.key(in: file) }
    try checkRange(printer)
    for instrument in try file.store.instruments() { printer.text.learn(instrument.dot, instrument.entry) }
    var bases = file.bases
    if let first = printer.from {
      let earlier = EarlierLog(before: first, chosen: chosen, in: file)
      bases = try await skip(earlier, in: file)
      printer.earlier = earlier
    }
    var cursor = try file.logCursor(from: bases)
    var wantsMore = true
    while wantsMore, let batch = try cursor.next() { wantsMore = try await printer.add(batch, wholeBatches: batches) }
    if wantsMore { try await printer.finish() }
    try printer.out.flush()
    let damages = file.damages(foundBy: cursor)
    guard !damages.isEmpty else { return }
    for damage in damages { Output.errorLine("\(damage); see `rialto verify \(place)`") }
    throw ExitCode.notGood
  }

  /// - Returns: for each origin, the end of the skipped batches.
  private func skip(_ earlier: EarlierLog, in file: NodeFile) async throws -> [LogBase] {
    var bases = file.bases
    for origin in file.store.origins() where origin.int < file.origins.count {
      while bases.count <= origin.int { bases.append(.start) }
      let (base, head) = (bases[origin.int].head.sequence, file.store.heads[origin]?.sequence ?? 0)
      guard let last = try await earlier.skip(origin, after: base, through: head),
        let row = try file.store.logRows(of: origin, after: last.firstSequence - 1, max: 1).first
      else { continue }
      bases[origin.int] = LogBase(head: Head(sequence: last.lastSequence, hash: row.head.hash), stamp: last.lastStamp)
    }
    return bases
  }

  private func printNode(among addresses: [Address]) async throws {
    let client = try await NodeConnector.connect(toAny: addresses, account: AccountID(1))
    try await client.warnIfStale()
    // A full status would make the node hash its trades.
    var status = try await client.briefStatus()
    if status.vectorHash != nil { status = try await client.statusWithAllLogs() }
    let names = try await names(NodeSource(client: client, address: client.address), status)
    var chosen: OriginIndex?
    if let origin {
      guard let place = UInt32(origin) ?? names.lastIndex(of: origin).map(UInt32.init), place < names.count else {
        throw CommandError("no origin is called \(origin) at \(client.address)", advice: Self.originAdvice)
      }
      chosen = OriginIndex(place)
    }
    let records = try await client.listings(level: .tentative)
    var printer = LogPrinter(
      text: EntryText(names: names, instruments: records.map { ($0.dot, $0.instrument) }), origin: chosen,
      left: limit ?? .max,
      isJSON: json)
    if let from { printer.from = try await key(from, client, isFirst: true) }
    if let to { printer.to = try await key(to, client, isFirst: false) }
    try checkRange(printer)
    let deadline = ContinuousClock.now + RemoteLog.diskPatience
    var logs = status.vector.indices.map { place in
      RemoteLog(
        origin: OriginIndex(UInt32(place)), next: (place < status.logBase.count ? status.logBase[place] : 0) + 1,
        through: status.vector[place], lastWanted: printer.to,
        deadline: chosen == nil || chosen?.int == place ? deadline : nil)
    }
    var shortened = logs.indices.filter { logs[$0].next > 1 && logs[$0].deadline != nil }
    if let first = printer.from {
      let earlier = EarlierLog(before: first, chosen: chosen, at: client)
      for (index, log) in logs.enumerated() {
        guard let last = try await earlier.skip(log.origin, after: log.next - 1, through: log.through) else { continue }
        logs[index].next = last.lastSequence + 1
        shortened.removeAll { $0 == index }
      }
      printer.earlier = earlier
    }
    for index in logs.indices { try await logs[index].fill(client) }
    if shortened.contains(where: { logs[$0].batches.first.map { printer.from ?? .zero < $0.firstKey } ?? true }) {
      Output.note("the log of \(status.name) begins later than its cluster's: the oldest entries are not kept there")
    }
    // The log whose turn it is comes last.
    logs = logs.filter { !$0.batches.isEmpty }.sorted { $0.batches[0].firstKey > $1.batches[0].firstKey }
    var wantsMore = true
    while wantsMore, var log = logs.popLast() {
      wantsMore = try await printer.add(log.batches.removeFirst(), wholeBatches: batches)
      if wantsMore { try await log.fill(client) }
      guard let key = log.batches.first?.firstKey else { continue }
      logs.insert(log, at: logs.leadingCount { $0.batches[0].firstKey > key })
    }
    if wantsMore { try await printer.finish() }
    try printer.out.flush()
    await client.close()
  }

  private func checkRange(_ printer: LogPrinter) throws {
    guard let first = printer.from, let last = printer.to, first > last, let from, let to else { return }
    throw CommandError("--from \(from) comes after --to \(to): nothing lies between them", advice: "swap them")
  }

  private static let originAdvice = "give a member's name, or an origin's index, counted from 0"

  /// The author of each log, by origin index; an empty name if it is unknown.
  private func names(_ source: NodeSource, _ status: NodeStatus) async throws -> [String] {
    var names = Array(repeating: "", count: status.vector.count)
    for (origin, name) in [(status.origin, status.name)] + status.peers.map({ (Optional($0.origin), $0.name) }) {
      guard let origin else { continue }
      while names.count <= Int(origin) { names.append("") }
      names[Int(origin)] = name
    }
    // The status names present members; of a former one its batches say who it was.
    for (place, last) in status.vector.enumerated() where names[place].isEmpty && last > 0 {
      let newest = try await source.ask(.batch(OriginIndex(UInt32(place)), sequence: last))
      if case .batch(let batch?) = newest { names[place] = batch.name }
    }
    return names
  }

  private func key(_ text: String, _ client: RialtoClient, isFirst: Bool) async throws -> OrderKey? {
    switch HistoryPosition(text) {
    case nil: return nil
    case .final?:
      return OrderKey(stamp: try await client.finalStamp(level: .final), origin: OriginIndex(isFirst ? 0 : .max))
    case .keys(let keys)?: return isFirst ? keys.lowerBound : keys.upperBound
    case .entry(let dot)?:
      let found = try await client.log(of: dot.origin, from: dot.sequence, through: dot.sequence).batches.first
      guard let entry = try found?.decoded().entry(at: dot.sequence) else {
        try await client.confirmAbsence(of: dot)
        throw CommandError("entry \(dot) is not in this log")
      }
      return OrderKey(stamp: entry.stamp, origin: dot.origin)
    }
  }
}

/// Fetches one origin's log from a running node, a few batches at a time.
private struct RemoteLog {
  /// A node holds entries, final ones too, before its disk has them.
  static let diskPatience = Duration.seconds(2)

  let origin: OriginIndex
  var next: UInt64
  let through: UInt64
  let lastWanted: OrderKey?
  /// When the wait for the disk ends; nil if this log is not printed.
  let deadline: ContinuousClock.Instant?
  var batches: [Batch] = []
  var lastRead = OrderKey.zero

  mutating func fill(_ client: RialtoClient) async throws {
    guard batches.isEmpty, next <= through, lastWanted.map({ lastRead < $0 }) ?? true else { return }
    var stored = try await client.log(of: origin, from: next, through: through)
    while stored.held < next, let deadline, .now < deadline {
      try await Task.sleep(for: .milliseconds(10))
      stored = try await client.log(of: origin, from: next, through: through)
    }
    for logged in stored.batches {
      let batch = try logged.decoded()
      guard batch.origin == origin, batch.lastSequence >= next else { continue }
      (next, lastRead) = (batch.lastSequence + 1, batch.lastKey)
      batches.append(batch)
    }
    guard batches.isEmpty, deadline != nil, try await !hasStoredAllWanted(client) else { return }
    Output.warning(
      "the output may be incomplete: the disk of \(client.welcome.nodeName) lacks the entries from "
        + "\(origin)-\(next) to \(origin)-\(through). Retry, or ask another node")
  }

  /// Whether the missing entries come after `lastWanted`. The history tables are never ahead of the stored log.
  private func hasStoredAllWanted(_ client: RialtoClient) async throws -> Bool {
    guard let lastWanted, case .overview(let overview) = try await client.ask(replica: .overview) else { return false }
    let hasAllFinal = try await client.progress().writtenEntries >= overview.finalEntries
    guard lastWanted <= overview.tables || hasAllFinal && lastWanted.stamp <= overview.finalStamp else { return false }
    // The disk may have caught up meanwhile.
    let stored = try await client.log(of: origin, from: next, through: through)
    return try stored.batches.first.map { try $0.decoded().firstKey > lastWanted } ?? (stored.held < next)
  }
}
