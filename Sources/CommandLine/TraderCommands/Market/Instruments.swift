import CommandSupport
import RialtoClient

package enum Instruments {
  /// `BTC-USD` to the cent and the satoshi.
  package static let defaultSymbol = "BTC-USD"
  /// The market of random orders in a secure cluster. It names no assets, so nobody takes it for a real one.
  private static let playSymbol = "RANDOM"

  /// The instrument called `symbol`, or, without one, the only one there is. Delisted ones do not count.
  static func listing(_ symbol: String?, at client: RialtoClient) async throws -> Listing {
    let wanted = try symbol.map(parseSymbol)
    let all = try await client.listings(level: .tentative)
    let listed = all.filter { $0.tradingStatus != .delisted }
    let records = listed.map(\.record)
    guard let wanted else {
      if listed.count == 1 { return listed[0] }
      if !listed.isEmpty {
        throw CommandError(
          "there are several instruments; name one", advice: SymbolAdvice.text(for: nil, among: records))
      }
      throw CommandError(
        all.isEmpty ? "no instrument is defined yet" : "all instruments are delisted",
        advice: "define one: rialto instrument define BTC-USD")
    }
    if let listing = listed.first(where: { $0.instrument.symbol == wanted }) { return listing }
    guard all.contains(where: { $0.instrument.symbol == wanted }) else {
      throw SymbolAdvice.error(unknown: wanted, among: records)
    }
    throw CommandError("\(wanted) is delisted", advice: "its symbol is free for `rialto instrument define`")
  }

  /// As `listing`, without the status.
  package static func find(_ symbol: String?, at client: RialtoClient) async throws -> InstrumentRecord {
    try await listing(symbol, at: client).record
  }

  /// The instrument of a random flow that names none.
  package static func randomSymbol(at client: RialtoClient) async throws -> Symbol {
    try parseSymbol(await client.isOfSecureCluster() ? playSymbol : defaultSymbol)
  }

  /// As `findOrDefine`, for a command whose user has not asked for a definition.
  /// - Parameter evenIfSecure: the cluster has no customers, as that of `rialto peer --share`.
  /// - Throws: `CommandError` if a secure cluster would get a market without money that customers may take for real.
  package static func findOrDefineForFlow(
    _ instrument: Instrument, at clients: [RialtoClient], evenIfSecure: Bool = false
  ) async throws -> (record: InstrumentRecord, isNew: Bool) {
    let symbol = instrument.symbol
    let isAbsent = try await listings(of: symbol, at: clients).allSatisfy { $0 == nil }
    if isAbsent, !evenIfSecure, instrument.funding == nil, symbol.description != playSymbol,
      try await clients.first?.isOfSecureCluster() == true
    {
      throw CommandError(
        "this secure cluster has no instrument \(symbol)",
        advice: "Define it first: `rialto instrument define \(symbol)`, with --unfunded if it is to move no money.")
    }
    let record = try await findOrDefine(instrument, at: clients)
    return (record, isAbsent && record.dot.origin == clients.first?.welcome.origin)
  }

  /// Finds the instrument, or defines it through the first node if no node has it. When this returns, the definition is
  /// final, and all nodes have it.
  package static func findOrDefine(
    _ instrument: Instrument, at clients: [RialtoClient], timeout: TimeSpan = TimeSpan(milliseconds: 10_000)
  ) async throws -> InstrumentRecord {
    guard let first = clients.first else { throw CommandError("there is no node to ask") }
    let symbol = instrument.symbol
    if try await listings(of: symbol, at: clients).allSatisfy({ $0 == nil }) {
      var refusal: RequestRefusal?
      // A node that has just started is ready in a moment.
      _ = try await poll(seconds: 2, everyMilliseconds: 50) {
        refusal = try await define(instrument, at: first, timeout: timeout)
        return refusal?.cause.isPassing == true ? nil : true
      }
      if let refusal { throw CommandError("\(first.welcome.nodeName) refused to define \(symbol): \(refusal)") }
    }
    // Two clients may define one symbol at once, and only the first in the total order stays.
    let seconds = Int((timeout.milliseconds + 999) / 1_000)
    let agreed = try await poll(seconds: seconds, everyMilliseconds: 20) { () -> InstrumentRecord? in
      let records = try await listings(of: symbol, at: clients)
      guard let record = records[0], records.allSatisfy({ $0 == record }),
        try await first.listings(level: .final).contains(where: { $0.dot == record.dot })
      else { return nil }
      return record
    }
    if let agreed { return agreed }
    throw notFinal(symbol, cause: "it is not final at all nodes after \(seconds) s, and may still take effect")
  }

  private static func define(
    _ instrument: Instrument, at client: RialtoClient, timeout: TimeSpan
  ) async throws -> RequestRefusal? {
    let reason: RejectCause?
    do {
      reason = try await client.execute(.instrument(instrument), timeoutMilliseconds: timeout.milliseconds).rejectCause
    } catch {
      guard error.isRefusal, case .requestRefused(let refusal) = error else {
        throw notFinal(instrument.symbol, cause: error.cause)
      }
      return refusal
    }
    guard let reason, reason != .instrumentExists else { return nil }
    throw reason.explanation(account: client.account) ?? CommandError("\(instrument.symbol) was rejected: \(reason)")
  }

  private static func notFinal(_ symbol: Symbol, cause: String) -> CommandError {
    CommandError(
      "the definition of \(symbol) has no outcome yet: \(cause)",
      advice: "Running the command again is safe. `rialto status --cluster` shows the cause.", code: .notGood)
  }

  private static func listings(of symbol: Symbol, at clients: [RialtoClient]) async throws -> [InstrumentRecord?] {
    try await clients.mapAtOnce { try await $0.instruments().first { $0.instrument.symbol == symbol } }
  }

  /// Warns of deposits whose asset may be misspelt, in an open cluster. If the node does not answer, the deposit itself
  /// will say so.
  static func warnOfUntradedAssets(in transfers: some Sequence<Transfer>, at client: RialtoClient) async {
    let assets = Set(transfers.lazy.filter { $0.kind == .deposit }.map(\.asset))
    guard !assets.isEmpty, (try? await client.isOfSecureCluster()) == false,
      let listings = try? await client.listings(level: .tentative)
    else { return }
    assets.sorted().compactMap(listings.warning(depositing:)).forEach(Output.warning)
  }

  /// The default definition: a tick of 0.01 and a lot of 0.00000001.
  package static func standard(_ symbol: Symbol) throws -> Instrument {
    guard let tick = Increment(mantissa: 1, scale: 2), let lot = Increment(mantissa: 1, scale: 8) else {
      throw CommandError("the standard tick and lot are not valid")
    }
    return Instrument(symbol: symbol, tick: tick, lot: lot)
  }
}

extension Listing {
  var record: InstrumentRecord { InstrumentRecord(dot: dot, instrument: instrument) }
}
