import CommandSupport
import RialtoClient
import Synchronization

/// Fetches the book and the trades that `rialto top` shows, from one node at a time.
final class TopMarket: Sendable {
  struct Picture {
    var instrument: Instrument
    /// Its place among all instruments, from 1, and how many there are.
    var place: (number: Int, count: Int)
    var sides: MarketSides
    /// Final ones, newest first.
    var trades: [StoredFill]
  }

  /// More than any terminal has rows for.
  private static let rowsMax = 100

  private struct State {
    var client: RialtoClient?
    var address: Address?
    var shown = Dot.none
    var trades: [StoredFill] = []
  }

  private let state = Mutex(State())

  /// - Parameters:
  ///   - symbol: the instrument to begin with; nil for the first.
  ///   - steps: how many instruments further to go from that one.
  /// - Returns: nil if the node does not answer, or has no such instrument.
  func look(at address: Address, symbol: Symbol?, steps: Int) async -> Picture? {
    guard let client = await connection(to: address), let records = try? await client.instruments(),
      let first = records.firstIndex(where: { symbol == nil || $0.instrument.symbol == symbol })
    else { return nil }
    let place = ((first + steps) % records.count + records.count) % records.count
    let record = records[place]
    if state.withLock({ $0.shown != record.dot }) {
      state.withLock { ($0.shown, $0.trades) = (record.dot, []) }
      // A busy node's tables are behind, and may take long. New trades fill the list soon enough then.
      Task { add((try? await client.tradeHistory(of: record.dot, HistoryWindow(count: Self.rowsMax))) ?? []) }
    }
    guard let book = try? await client.book(symbol: record.instrument.symbol, depth: Self.rowsMax) else { return nil }
    return Picture(
      instrument: record.instrument, place: (place + 1, records.count), sides: book.sides,
      trades: state.withLock { $0.trades })
  }

  private func connection(to address: Address) async -> RialtoClient? {
    if let client = state.withLock({ $0.address == address ? $0.client : nil }), client.isConnected { return client }
    let client = try? await RialtoClient.connect(
      to: address, account: AccountID(0), name: "top", timeoutMilliseconds: 1_500, requestTimeoutMilliseconds: 1_500,
      credential: try ClientKey.given()?.credential)
    state.withLock { $0 = State(client: client, address: address) }
    _ = try? await client?.follow(.tape) { [weak self] result in
      if let bytes = try? result.get(), let update = try? TapeUpdate(bytes: bytes) { self?.add(update.trades) }
    }
    return client
  }

  private func add(_ trades: [StoredFill]) {
    state.withLock { state in
      let new = trades.filter { $0.instrument == state.shown }.suffix(Self.rowsMax)
        .filter { trade in !state.trades.contains { $0.number == trade.number } }
      state.trades = Array((state.trades + new).sorted { $0.number > $1.number }.prefix(Self.rowsMax))
    }
  }
}
