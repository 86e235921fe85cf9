import Flow
import OrderBook
import Pipeline
import Primitives

/// The operations that `bench replicate` sends.
package enum LoadFlow: String, CaseIterable, Sendable {
  /// The random market of `rialto cluster run`, among many accounts: `TraderTurns`.
  case market
  /// The same with money.
  case funded
  /// `PairedFlow`.
  case paired

  private static let accountsMax = 1_000
  /// Each account has a connection, and a node takes fewer than `Limits.connectionsMax` of them.
  private static let accountsPerNodeMax = 800

  package func accounts(nodes: Int) -> [AccountID] {
    let count = self == .paired ? 1 : min(Self.accountsMax, Self.accountsPerNodeMax * nodes)
    return (0..<count).map { AccountID(PairedFlow.account.value + UInt64($0)) }
  }

  /// Operations in a frame at the full rate. A frame is of one account.
  var perFrameMax: Int { self == .paired ? 512 : 64 }
}

/// Frames of operations that are encoded before the load begins, and are sent round and round.
///
/// A frame encodes each id and time as the difference from the one before. So only its operations up to the first order
/// are encoded when it is sent, with the time of day and the ids of that round. A market's round ends with a cancel-all
/// for each account. Frames overtake each other, so some orders stay that the flow believes filled, and they would
/// add up.
struct LoadTape {
  struct Frame {
    /// The index into `accounts`.
    var connection: Int
    var count: Int
    var cancels: Int
    var amends: Int
    fileprivate var head: Range<Int>
    fileprivate var tail: Range<Int>
  }

  /// A round has fewer orders than a node remembers ids.
  static let operationsMax = 1 << 20
  private static let pairedOperationsMax = 1 << 16

  /// The account of each connection. Connection `n` leads to node `n % nodes`.
  let accounts: [AccountID]
  private let instrument: Dot
  private var frames: [Frame] = []
  private var heads: [FlowOperation] = []
  private var tails = ByteWriter()
  private var place = 0
  /// The sum of this and an id of the tape is the id that is sent.
  private var idBase: UInt64
  private var idsPerRound: UInt64 = 0

  /// - Parameters:
  ///   - operations: how many will be sent, if that is known.
  ///   - idBase: all ids are above it. They grow by one with each order.
  init(
    _ flow: LoadFlow, nodes: Int, instrument: Dot, perFrame: Int, operations: Int = .max, idBase: UInt64, seed: UInt64
  ) {
    self.instrument = instrument
    self.idBase = idBase
    if flow == .paired {
      accounts = Array(repeating: PairedFlow.account, count: nodes)
      recordPairs(perFrame, seed)
    } else {
      accounts = flow.accounts(nodes: nodes)
      recordMarket(min(operations, Self.operationsMax), perFrame, seed)
    }
  }

  var next: Frame { frames[place] }

  /// Appends the commands of `next`, and moves on.
  mutating func writeNext(to writer: inout ByteWriter, nowMilliseconds: UInt64) {
    let frame = next
    var context = CommandContext()
    for index in frame.head {
      let operation = heads[index].resolved(id: idBase + heads[index].id, order: nil)
      writer.write(command: command(operation, frame.connection, nowMilliseconds), &context)
    }
    tails.bytes.withUnsafeBytes { writer.write(UnsafeRawBufferPointer(rebasing: $0[frame.tail])) }
    place = (place + 1) % frames.count
    if place == 0 { idBase += idsPerRound }
  }

  private func command(_ operation: FlowOperation, _ connection: Int, _ milliseconds: UInt64) -> EngineCommand {
    operation.command(
      instrument: instrument, account: accounts[connection], targetStamp: .zero, clientTimeMilliseconds: milliseconds)
  }

  private mutating func recordPairs(_ perFrame: Int, _ seed: UInt64) {
    var flows = accounts.indices.map { PairedFlow(seed: seed &+ UInt64($0)) }
    for _ in stride(from: 0, to: Self.pairedOperationsMax, by: perFrame * flows.count) {
      for node in flows.indices {
        let start = tails.count
        var context = CommandContext()
        for _ in 0..<perFrame { tails.write(command: .order(flows[node].nextOrder(instrument: instrument)), &context) }
        frames.append(
          Frame(connection: node, count: perFrame, cancels: 0, amends: 0, head: 0..<0, tail: start..<tails.count))
      }
    }
  }

  private mutating func recordMarket(_ count: Int, _ perFrame: Int, _ seed: UInt64) {
    var turns = TraderTurns(seed: seed, traders: accounts.count)
    var operations: [FlowOperation] = []
    for _ in stride(from: 0, to: max(1, count), by: perFrame) {
      let trader = turns.nextTurn(of: perFrame, into: &operations)
      record(operations, of: trader)
    }
    for trader in accounts.indices { record([FlowOperation(.cancelAll, id: 0)], of: trader) }
  }

  private mutating func record(_ operations: [FlowOperation], of connection: Int) {
    let headCount = operations.firstIndex(where: \.kind.isOrder).map { $0 + 1 } ?? operations.count
    let start = tails.count
    var context = CommandContext()
    for (index, operation) in operations.enumerated() {
      tails.write(command: command(operation, connection, 0), &context)
      // The head only sets the context here.
      if index < headCount { tails.bytes.removeLast(tails.count - start) }
      idsPerRound = max(idsPerRound, operation.id)
    }
    frames.append(
      Frame(
        connection: connection, count: operations.count, cancels: operations.count(where: \.kind.isCancel),
        amends: operations.count(where: \.kind.isAmend), head: heads.count..<heads.count + headCount,
        tail: start..<tails.count))
    heads += operations.prefix(headCount)
  }
}
