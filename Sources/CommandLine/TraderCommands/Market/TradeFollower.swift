import ArgumentParser
import CommandSupport
import Formats
import Foundation
import RialtoClient

/// Prints final trades as they happen, oldest first, for `rialto trades --follow`.
///
/// The library's `tape` resumes after a reconnect without a gap or a duplicate, or else throws.
struct TradeFollower {
  private static let headings = ["timestamp", "symbol", "taker", "price", "quantity", "maker order", "taker order"]
  /// Later rows are unknown, so the widths are fixed. A negative one aligns its column right.
  private static let widths = [17, 8, 5, -12, -14, 11, 0]

  private let client: RialtoClient
  private let symbol: Symbol?
  private let isJSON: Bool
  private var instruments: [Dot: Instrument] = [:]

  /// - Parameter symbol: nil for all instruments.
  init(at addresses: [Address], symbol: Symbol?, isJSON: Bool) async throws {
    let policy = ReconnectPolicy(giveUpAfterMilliseconds: nil) { event in
      switch event {
      case .disconnected(let address, let error): Output.note("lost \(address) (\(error.cause)); waiting for a node")
      case .reconnected(let address): Output.note("continuing at \(address)")
      case .gaveUp: break
      }
    }
    client = try await RialtoClient.connect(
      toAny: addresses, account: NodeConnector.ownAccount, name: "rialto",
      credential: try ClientKey.given()?.credential, reconnect: policy)
    (self.symbol, self.isJSON) = (symbol, isJSON)
  }

  /// Returns only if its task is cancelled.
  /// - Parameter count: how many earlier trades to print first, at most.
  mutating func run(earlier count: Int) async throws {
    if let symbol { _ = try await Instruments.listing(symbol.description, at: client) }
    try await client.warnIfStale()
    try await readInstruments()
    Self.endWithReader()
    var last: UInt64?
    do {
      for try await update in try await client.tape() {
        if last == nil {
          let earlier = try await trades(through: update.through - UInt64(update.trades.count), count: count)
          if !isJSON { Self.write([Self.row(Self.headings)]) }
          try await show(earlier)
        }
        try await show(update.trades)
        last = update.through
      }
    } catch let error as ClientError {
      guard let last else { throw error }
      throw CommandError(
        "cannot follow beyond trade \(last): \(error.cause)", advice: "`rialto export` reads the trades after it.")
    }
  }

  /// The newest trades up to a number, without a gap, oldest first.
  private func trades(through last: UInt64, count: Int) async throws -> [StoredFill] {
    guard count > 0, last > 0 else { return [] }
    let window = HistoryWindow(count: count)
    var (found, first): ([StoredFill], UInt64) = ([], 0)
    for (dot, instrument) in instruments where symbol == nil || instrument.symbol == symbol {
      let page: [StoredFill]
      do throws(ClientError) { page = try await client.tradeHistory(of: dot, window) } catch {
        guard case .requestRefused(let refusal) = error else { throw error }
        Output.warning("the earlier trades are missing: \(refusal.text)")
        return []
      }
      // The instrument may have more trades just before a full page.
      if page.count == window.count { first = max(first, page[0].number) }
      found += page
    }
    return Array(
      found.filter { first <= $0.number && $0.number <= last }.sorted { $0.number < $1.number }.suffix(count))
  }

  private mutating func readInstruments() async throws {
    while true {
      do throws(ClientError) {
        for listing in try await client.listings(level: .tentative) { instruments[listing.dot] = listing.instrument }
        return
      } catch {
        // No node is there at the moment.
        if case .timedOut = error { continue }
        guard error.refusalCode?.isPassing == true else { throw error }
        try await Task.sleep(for: .milliseconds(200))
      }
    }
  }

  private mutating func show(_ fills: [StoredFill]) async throws {
    if fills.contains(where: { [instruments] in instruments[$0.instrument] == nil }) { try await readInstruments() }
    var lines: [String] = []
    for fill in fills {
      guard let instrument = instruments[fill.instrument] else {
        throw CommandError("the node does not know the instrument of trade \(fill.number)")
      }
      guard symbol == nil || instrument.symbol == symbol else { continue }
      let trade = ShownTrade(MarketTrade(fill, of: instrument.symbol), instrument)
      var json = trade.json
      json.add("number", fill.number)
      lines.append(isJSON ? json.text : Self.row(trade.cells))
    }
    Self.write(lines)
  }

  private static func row(_ cells: [String]) -> String {
    zip(cells, widths).map { cell, width in
      let padding = String(repeating: " ", count: max(0, abs(width) - cell.count))
      return width < 0 ? padding + cell : cell + padding
    }.joined(separator: "  ")
  }

  /// Ends the process if the lines cannot be written: later trades would follow a gap.
  private static func write(_ lines: [String]) {
    let code = Files.write(Array(lines.map { $0.printable + "\n" }.joined().utf8), to: STDOUT_FILENO)
    guard code != 0 else { return }
    if code != EPIPE { Output.errorLine("cannot write stdout: \(ErrorText.system(code))") }
    end(code == EPIPE)
  }

  /// A reader such as `head` may close its pipe long before the next trade.
  private static func endWithReader() {
    signal(SIGPIPE, SIG_IGN)
    Thread.detachNewThread {
      var watched = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
      while Glibc.poll(&watched, 1, -1) < 0, errno == EINTR {}
      if Int32(watched.revents) & (POLLERR | POLLHUP) != 0 { end(true) }
    }
  }

  /// Two threads may get here at once, and nothing is buffered.
  private static func end(_ isGood: Bool) -> Never { _exit((isGood ? ExitCode.good : .couldNot).rawValue) }
}
