import ArgumentParser
import RialtoClient
import Synchronization
import Workloads

/// `host:port`, or several with commas between them.
package struct AddressList: ExpressibleByArgument {
  package let addresses: [Address]

  package init?(argument: String) {
    var addresses: [Address] = []
    for part in argument.split(separator: ",", omittingEmptySubsequences: false) {
      guard let address = Address(String(part)), address.port > 0 else { return nil }
      addresses.append(address)
    }
    self.addresses = addresses
  }
}

/// Which nodes a command talks to, and in whose name.
package struct NodeOptions: ParsableArguments {
  package init() {}

  @Option(help: ArgumentHelp("Node addresses, separated by commas.", valueName: "host:port"))
  package var to: AddressList
  @Option(help: "Account to act for; with RIALTO_KEY_FILE, the key's account.")
  package var account = NodeConnector.ownAccount.value

  /// Connects to the first node that answers.
  package func connectToAny() async throws -> RialtoClient {
    try await NodeConnector.connect(toAny: to.addresses, account: AccountID(account))
  }

  package func connect(to address: Address, cluster: Hash256? = nil) async throws(ClientError) -> RialtoClient {
    try await NodeConnector.connect(to: address, account: AccountID(account), cluster: cluster)
  }
}

package enum NodeConnector {
  typealias Reached = (address: Address, client: RialtoClient)

  /// Once a node is chosen, the rest of its list has this long to show which cluster it belongs to.
  private static let othersMilliseconds = 300

  static var ownAccount: AccountID { (try? ClientKey.given()?.account) ?? AccountID(1) }

  /// - Parameters:
  ///   - credential: instead of that of `ClientKey`.
  ///   - cluster: the only one to take; nil takes any.
  package static func connect(
    to address: Address, account: AccountID = AccountID(1), credential: Credential? = nil, cluster: Hash256? = nil
  ) async throws(ClientError) -> RialtoClient {
    var credential = credential
    do { credential = try credential ?? ClientKey.given()?.credential } catch {
      throw .refused(Refusal(.badProof, "\(error)"))
    }
    return try await RialtoClient.connect(
      to: address, account: account, name: "rialto", clusterID: cluster, credential: credential)
  }

  /// Connects to the first node of a list that answers.
  /// - Throws: if none does, or if nodes of two clusters do.
  static func connect(toAny addresses: [Address], account: AccountID) async throws -> RialtoClient {
    let tries = addresses.map { address in
      Task { () -> Reached in (address, try await connect(to: address, account: account)) }
    }
    var last: any Error = CommandError("no address was given", advice: "name a node with --to host:port")
    for (place, attempt) in tries.enumerated() {
      switch await attempt.result {
      case .failure(let error): last = error
      case .success(let first):
        try expectOneCluster([first] + (await reachedSoon(Array(tries[(place + 1)...]))))
        return first.client
      }
    }
    throw last
  }

  private static func reachedSoon(_ tries: [Task<Reached, any Error>]) async -> [Reached] {
    final class Ends: Sendable { let all = Mutex<[Reached?]>([]) }
    let ends = Ends()
    for attempt in tries {
      Task {
        let reached = try? await attempt.value
        ends.all.withLock { $0.append(reached) }
      }
    }
    let deadline = ContinuousClock.now + .milliseconds(othersMilliseconds)
    while ends.all.withLock({ $0.count < tries.count }), .now < deadline, !Task.isCancelled {
      try? await Task.sleep(for: .milliseconds(1))
    }
    return ends.all.withLock { $0.compactMap { $0 } }
  }

  /// - Throws: `CommandError` if the nodes belong to two clusters.
  static func expectOneCluster(_ nodes: [Reached]) throws {
    guard let first = nodes.first, let other = nodes.first(where: { $0.client.clusterID != first.client.clusterID })
    else { return }
    let names = [first, other].map { "\($0.client.welcome.nodeName) (\($0.address))" }
    throw CommandError(
      "\(names[0]) and \(names[1]) belong to different clusters", advice: "give --to the nodes of one cluster only")
  }

  /// Whether a flow has not too many accounts: each needs a connection to each node.
  package static func checked(_ accounts: [AccountID]) throws -> [AccountID] {
    guard accounts.count <= FlowDriver.accountsMax else {
      throw CommandError(
        "the flow has \(accounts.count.grouped) accounts, but the limit is \(FlowDriver.accountsMax)",
        advice: "split the file by account, or try it with `rialto replay`")
    }
    return accounts
  }

  /// Connects to all nodes at once; fails if one cannot be reached, or belongs to another cluster.
  /// - Returns: the clients, in the order of the addresses.
  package static func connect(toAll addresses: [Address], account: AccountID) async throws -> [RialtoClient] {
    let clients = try await addresses.mapAtOnce { try await connect(to: $0, account: account) }
    try expectOneCluster(zip(addresses, clients).map { ($0, $1) })
    return clients
  }
}

extension Array where Element: Sendable {
  /// Does something with all elements at once; fails if it fails with one.
  func mapAtOnce<Value: Sendable>(
    _ body: @escaping @Sendable (Element) async throws -> Value
  ) async throws -> [Value] {
    try await withThrowingTaskGroup(of: (Int, Value).self) { group in
      for (place, element) in enumerated() { group.addTask { (place, try await body(element)) } }
      var values = [Value?](repeating: nil, count: count)
      for try await (place, value) in group { values[place] = value }
      return values.compactMap { $0 }
    }
  }
}

/// Asks every few milliseconds until there is an answer.
/// - Returns: nil if there is none in time.
func poll<Value>(
  seconds: Int, everyMilliseconds: Int = 10, _ ask: () async throws -> Value?
) async throws -> Value? {
  let deadline = ContinuousClock.now + .seconds(seconds)
  while true {
    if let value = try await ask() { return value }
    guard ContinuousClock.now < deadline else { return nil }
    try await Task.sleep(for: .milliseconds(everyMilliseconds))
  }
}

/// Reads `symbol`, which people may write in lower case.
package func parseSymbol(_ text: String) throws -> Symbol {
  guard let symbol = Symbol(text.uppercased()) else {
    throw CommandError(
      "'\(text)' is not a symbol",
      advice: "a symbol has 1 to \(Limits.symbolBytesMax) of the characters A-Z 0-9 - . _ /")
  }
  return symbol
}

package enum Instruments {
  /// `BTC-USD` to the cent and the satoshi.
  package static let defaultSymbol = "BTC-USD"
  private static let agreementSecondsMax = 10

  /// The instrument called `symbol`, or, without one, the only one there is.
  package static func find(_ symbol: String?, at client: RialtoClient) async throws -> InstrumentRecord {
    let wanted = try symbol.map(parseSymbol)
    let records = try await client.instruments()
    guard let wanted else {
      if records.count == 1 { return records[0] }
      if !records.isEmpty {
        throw CommandError(
          "there are several instruments; name one", advice: SymbolAdvice.text(for: nil, among: records))
      }
      throw CommandError(
        "no instrument is defined yet", advice: "define one: rialto instrument define BTC-USD --to host:port")
    }
    guard let record = records.first(where: { $0.instrument.symbol == wanted }) else {
      throw SymbolAdvice.error(unknown: wanted, among: records)
    }
    return record
  }

  /// The instrument, which is defined through the first node if no node knows it; all nodes know it, by one dot, when
  /// this returns.
  package static func findOrDefine(
    _ instrument: Instrument, at clients: [RialtoClient]
  ) async throws -> InstrumentRecord {
    guard let first = clients.first else { throw CommandError("there is no node to ask") }
    if try await listings(of: instrument.symbol, at: clients).allSatisfy({ $0 == nil }) {
      var refusal: RequestRefusal?
      // A node that has just started is ready in a moment.
      _ = try await poll(seconds: 2, everyMilliseconds: 50) {
        refusal = nil
        if case .refused(let why)? = try await first.submit([.instrument(instrument)]).first { refusal = why }
        return refusal?.code.isPassing == true ? nil : true
      }
      if let refusal {
        throw CommandError("\(first.welcome.nodeName) refused to define \(instrument.symbol): \(refusal)")
      }
    }
    // Two clients may define one symbol at once; the first in key order stays, so wait until all name the same.
    let agreed = try await poll(seconds: agreementSecondsMax, everyMilliseconds: 20) { () -> InstrumentRecord? in
      let records = try await listings(of: instrument.symbol, at: clients)
      return records.allSatisfy { $0 == records[0] } ? records[0] : nil
    }
    if let agreed { return agreed }
    throw CommandError(
      "the nodes do not agree on \(instrument.symbol) after \(agreementSecondsMax) s",
      advice: "check that they are connected: rialto status --cluster")
  }

  private static func listings(of symbol: Symbol, at clients: [RialtoClient]) async throws -> [InstrumentRecord?] {
    try await clients.mapAtOnce { try await $0.instruments().first { $0.instrument.symbol == symbol } }
  }

  /// The default definition: a tick of 0.01 and a lot of 0.00000001.
  package static func standard(_ symbol: Symbol) throws -> Instrument {
    guard let tick = Increment(mantissa: 1, scale: 2), let lot = Increment(mantissa: 1, scale: 8) else {
      throw CommandError("the standard tick and lot are not valid")
    }
    return Instrument(symbol: symbol, tick: tick, lot: lot)
  }
}
