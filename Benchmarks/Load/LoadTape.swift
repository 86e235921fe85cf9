import Flow
import OrderBook
import Primitives

/// The operations that `bench replicate` sends.
package enum LoadFlow: String, CaseIterable, Sendable {
  /// The random market of `rialto cluster run`, among many accounts: `TraderTurns`.
  case market
  /// The same with money.
  case funded
  /// The same with price bands, and with a rebate, a taker rate and a cap for every account.
  case terms
  /// `PairedFlow`.
  case paired

  private static let accountsMax = 1_000
  /// Each account has a connection, and a node takes fewer than `Limits.connectionsMax` of them.
  private static let accountsPerNodeMax = 800

  package var isFunded: Bool { self == .funded || self == .terms }

  package func accounts(nodes: Int) -> [AccountID] {
    let count = self == .paired ? 1 : min(Self.accountsMax, Self.accountsPerNodeMax * nodes)
    return (0..<count).map { AccountID(PairedFlow.account.value + UInt64($0)) }
  }

  /// Operations in a frame at the full rate. A frame is of one account.
  var perFrameMax: Int { self == .paired ? 512 : 64 }
}

/// A loop of pre-encoded frames of operations, which a load sends repeatedly.
///
/// A frame encodes each time and each integer id as the difference from the previous one. So at send time, only the
/// operations up to the frame's first order need encoding, with the current time and the ids of that pass. Random ids
/// are written into blanks in the rest of the frame. In a market, each pass ends with a cancel-all for each account.
/// Otherwise orders would accumulate: frames overtake each other, so some orders stay open that the flow believes to be
/// filled.
struct LoadTape {
  struct Frame {
    /// The index into `accounts`.
    var connection: Int
    var count: Int
    var cancels: Int
    var amends: Int
    fileprivate var head: Range<Int>
    fileprivate var tail: Range<Int>
    fileprivate var blanks = 0..<0
  }

  /// A round has fewer orders than a node remembers ids.
  static let operationsMax = 1 << 20
  private static let pairedOperationsMax = 1 << 16
  private static let blankByte = UInt8(ascii: "#")
  private static let blankID = ClientOrderID(utf8: Array(repeating: blankByte, count: LoadIDs.randomBytes)) ?? .none

  /// The account of each connection. Connection `n` leads to node `n % nodes`.
  let accounts: [AccountID]
  private let instrument: Dot
  private let ids: LoadIDs
  private var frames: [Frame] = []
  private var heads: [FlowOperation] = []
  private var tails = ByteWriter()
  /// Where each random id belongs, from the start of its frame's tail.
  private var blanks: [(offset: UInt32, id: UInt32)] = []
  private var place = 0
  /// The sum of this and an id of the tape is the number of the id that is sent.
  private var idBase: UInt64
  private var idsPerRound: UInt64 = 0

  /// - Parameters:
  ///   - operations: how many will be sent, if that is known.
  ///   - idBase: the numbers of all ids are above it. They grow by one with each order.
  init(
    _ flow: LoadFlow, nodes: Int, instrument: Dot, perFrame: Int, operations: Int = .max, idBase: UInt64, seed: UInt64,
    ids: LoadIDs = .random
  ) {
    self.ids = ids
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
      let id = ids.clientID(idBase + heads[index].id)
      writer.write(command: command(heads[index], frame.connection, nowMilliseconds).naming(id), &context)
    }
    let start = writer.count
    tails.bytes.withUnsafeBytes { writer.write(UnsafeRawBufferPointer(rebasing: $0[frame.tail])) }
    writer.bytes.withUnsafeMutableBytes { bytes in
      for blank in blanks[frame.blanks] {
        let text = LoadIDs.randomText(idBase + UInt64(blank.id))
        bytes.storeBytes(of: text, toByteOffset: start + Int(blank.offset), as: type(of: text))
      }
    }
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
    let cancelAll = [FlowOperation(.cancelAll, id: 0)]
    for _ in stride(from: 0, to: max(1, count), by: perFrame) {
      let trader = turns.nextTurn(of: perFrame, into: &operations)
      record(operations, of: trader)
    }
    for trader in accounts.indices { record(cancelAll, of: trader) }
  }

  private mutating func record(_ operations: [FlowOperation], of connection: Int) {
    let headCount = operations.firstIndex(where: \.kind.isOrder).map { $0 + 1 } ?? operations.count
    let (start, firstBlank) = (tails.count, blanks.count)
    var context = CommandContext()
    for (index, operation) in operations.enumerated() {
      let (command, offset) = (command(operation, connection, 0), tails.count)
      tails.write(command: ids == .random ? command.naming(Self.blankID) : command, &context)
      if index < headCount {
        // The head only sets the context here.
        tails.bytes.removeLast(tails.count - start)
      } else if ids == .random {
        blanks.append((UInt32(blank(from: offset) - start), UInt32(operation.id)))
      }
      idsPerRound = max(idsPerRound, operation.id)
    }
    frames.append(
      Frame(
        connection: connection, count: operations.count, cancels: operations.count(where: \.kind.isCancel),
        amends: operations.count(where: \.kind.isAmend), head: heads.count..<heads.count + headCount,
        tail: start..<tails.count, blanks: firstBlank..<blanks.count))
    heads += operations.prefix(headCount)
  }

  /// Where the next `blankID` begins in the tails.
  private func blank(from offset: Int) -> Int {
    var start = offset
    for index in offset..<tails.count {
      if tails.bytes[index] != Self.blankByte { start = index + 1 }
      if index + 1 - start == LoadIDs.randomBytes { return start }
    }
    preconditionFailure("a command holds its id as plain text")
  }
}
