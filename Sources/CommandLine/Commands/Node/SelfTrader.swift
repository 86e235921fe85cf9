import CommandSupport
import Flow
import Inspect
import RialtoClient
import TraderCommands

/// A peer that trades by itself: sends a random order at an even pace to its own node, prints each order and each fill.
struct SelfTrader {
  static let accountBase: UInt64 = 1_000_000

  var address: Address
  var credential: Credential?
  var symbol: String
  var every: TimeSpan
  var seed: UInt64

  func run() async throws {
    let probe = try await NodeConnector.connect(
      to: address, account: AccountID(Self.accountBase), credential: credential)
    let account = AccountID(Self.accountBase + UInt64((probe.welcome.origin?.value ?? 0)))
    await probe.close()
    let client = try await NodeConnector.connect(to: address, account: account, credential: credential)
    let instrument = try Instruments.standard(parseSymbol(symbol))
    let record = try await retrying { try await Instruments.findOrDefine(instrument, at: [client], isImplicit: true) }
    let reader = Task { for await update in client.updates { Self.print(update, record.instrument) } }
    defer { reader.cancel() }
    var configuration = RandomFlow.Configuration(firstID: try await client.clock().nowMilliseconds << 20)
    configuration.restingOrdersMax = 64
    let text = EntryText(names: [], instruments: [(record.dot, record.instrument)])
    var flow = RandomFlow(seed: seed, configuration: configuration).makeIterator()
    while !Task.isCancelled {
      let operation = flow.nextOperation()
      let command = operation.command(
        instrument: record.dot, account: account, targetStamp: .zero,
        clientTimeMilliseconds: try await client.clock().nowMilliseconds)
      switch try await client.submit([command]).first {
      case .accepted(let acceptance): Output.note("\(acceptance.dot): \(text.describe(.command(command)))")
      case .refused(let refusal): Output.note("refused: \(refusal)")
      case .unknown(let error): throw error
      case nil: break
      }
      try await Task.sleep(for: .milliseconds(every.milliseconds))
    }
    await client.close()
  }

  /// A node that has just started does not take orders yet.
  private func retrying<Value>(_ work: () async throws -> Value) async throws -> Value {
    for _ in 0..<50 {
      do { return try await work() } catch is CommandError { try await Task.sleep(for: .milliseconds(200)) }
    }
    return try await work()
  }

  private static func print(_ update: OrderUpdate, _ instrument: Instrument) {
    if update.flags.contains(.correction) { Output.note("corrected: order \(update.entry) is \(update.state)") }
    for fill in update.newFills {
      let role = fill.isMaker ? "maker" : "taker"
      Output.note(
        "fill of \(update.entry): \(instrument.lot.decimal(fill.quantityLots)) at "
          + "\(instrument.tick.decimal(fill.priceTicks)) with \(fill.counterparty), as \(role)")
    }
    if let reason = update.rejectCause { Output.note("rejected: \(update.entry), \(reason)") }
  }
}
