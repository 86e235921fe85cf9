/// The consistency level of a read: whether the answer may include tentative results or must be final.
///
/// `level u8 · (2 only: timestamp · milliseconds to wait, 1 … ClientLimits.waitMillisecondsMax)`
public enum ReadLevel: Hashable, Sendable, ByteCodable {
  /// 0: reads everything that the node has applied, including results that a rollback may still undo.
  case tentative
  /// 1: reads only final results, which no node ever rolls back. A stale node refuses to read an account so.
  case final
  /// 2: waits until the entries of all nodes up to this timestamp are final, and then reads final results. The node
  /// refuses the read with `timedOut` if the wait expires. Pass the timestamp of an existing entry: a timestamp that is
  /// ahead of all entries does not become final by itself.
  ///
  /// With the timestamp of an `Acceptance`, any node shows the outcome of that entry. That gives read-your-writes
  /// consistency.
  case atLeast(Stamp, waitMilliseconds: UInt64)

  public func write(to writer: inout ByteWriter) {
    switch self {
    case .tentative: writer.write(0)
    case .final: writer.write(1)
    case .atLeast(let stamp, let wait): writer.writeKind(2, stamp, wait)
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("read level") {
    case 0: self = .tentative
    case 1: self = .final
    case 2:
      self = try .atLeast(
        reader.readField(), waitMilliseconds: reader.readVarint("wait", in: 1...ClientLimits.waitMillisecondsMax))
    case let level: throw .unknown(field: "read level", value: UInt64(level))
    }
  }
}

/// A query to the node. Frame `0x21`, client to node: `request number · kind u8 · fields`.
///
/// | kind | requests | fields | answer |
/// |---|---|---|---|
/// | 1 | book | symbol · depth (levels per side, 1 … `ClientLimits.levelsPerSideMax`) · `ReadLevel` | 1 |
/// | 2 | order by id | order id · `ReadLevel` | 2 |
/// | 3 | order by the account's client order id | length · bytes (1 … 36) · `ReadLevel` | 2 |
/// | 4 | open orders of the account, ascending by id | id to start after, none at first · `ReadLevel` | 4 |
/// | 5 | newest trades, newest first | symbol or empty · count (1 … `ClientLimits.tradesMax`) · `ReadLevel` | 5 |
/// | 6 | status | | 6 |
/// | 7 | instruments | | 7 |
/// | 8 | peers | | 8 |
/// | 10 | the timestamp up to which everything is final | `ReadLevel` | 10 |
/// | 11 | inject a fault into a demo cluster's node | `InjectedFault` | 11; 15 if there is something to report |
/// | 12 | the cases from `briefStatus` to `members` | see `enveloped` | 12, unless the case names another |
/// | 13 | stored batches of one origin's log | origin, from, through: sequences, from 1 … through | 13 |
/// | 14 | the node's findings | | 14 |
/// | 16 | whether the node is current | whether a majority must confirm it | 12: `FreshnessAnswer` |
/// | 17 | the progress of the log and the history tables | | 12: `NodeProgress` |
/// | 18 | admin entries, newest first | [number to end before] · count (1 … `AdminPage.countMax`) | 12: `AdminPage` |
/// | 19 | order lists of the account | `ListQuery` | 12: `ListPage` |
/// | 20 | flip a bit of a demo node's state | `StateFlip` · seed | as for a fault |
/// | 21 | what the book would do with an order | `PreviewQuery` | 12: `OrderVerdict` |
///
/// The node refuses a query with `unknownSymbol` or `notFound` where that applies. `notFound` also covers another
/// account's order, an order that is not final yet if the read level is final, and a part of a log that is no longer
/// retained.
package indirect enum Query: Equatable, Sendable, ByteMessage {
  case book(Symbol, depth: Int, ReadLevel)
  case order(OrderReference, ReadLevel)
  case openOrders(after: Dot, ReadLevel)
  case trades(Symbol?, count: Int, ReadLevel)
  case status
  case instruments
  case peers
  case finality(ReadLevel)
  case fault(InjectedFault)
  /// Requests as many whole batches as fit in a frame. The first batch contains `from`, or begins after it.
  case log(OriginIndex, from: UInt64, through: UInt64)
  case findings
  case freshness(asksMajority: Bool)
  case progress
  case adminEntries(before: UInt64?, count: Int)
  case lists(ListQuery)
  case preview(PreviewQuery)
  /// Answered by `damaged`.
  case flip(StateFlip, seed: UInt64)
  /// The status without the hash of the trades. Answered by `status`.
  case briefStatus
  case history(HistoryQuery)
  case money(MoneyQuery)
  case readModel(ReadModelQuery)
  /// The node leaves its cluster, and then exits. Answered by `done`.
  case leave
  /// Answered by `damaged`.
  case damage(LogFault)
  /// Makes each fsync of a demo cluster's node take this much longer; 0 ends the delay. Answered by `done`.
  case slowSyncs(milliseconds: UInt64)
  /// This connection's withdrawals were paid out before a restore.
  case paidOut
  /// Slice 0 begins a new backup.
  case backup(slice: UInt64)
  /// Asks a node that has no cluster yet for its signed `Candidate`.
  case candidate
  // The library does not have the payload types of these five cases: `ComparisonQuery`, `OlderHistoryQuery`,
  // `ExportQuery`, `KeyRequest` and `MemberRequest`. Only an admin may send them, and the node decodes them only
  // after checking that.
  case comparison([UInt8])
  case olderHistory([UInt8])
  case export([UInt8])
  case keys([UInt8])
  case members([UInt8])
  /// A query of kind 12 whose fields this binary cannot decode.
  case unreadable([UInt8], CodecError)

  static let syncDelayMillisecondsMax: UInt64 = 60_000
  /// A `log` from this sequence asks only where the log ends, whatever the node's disk has stored so far.
  package static let endOfLog: UInt64 = .max >> 1

  /// Nil for queries that have no read level.
  package var level: ReadLevel? {
    switch self {
    case .book(_, _, let level), .order(_, let level), .openOrders(_, let level), .trades(_, _, let level),
      .finality(let level):
      level
    case .money(let query): query.level
    default: nil
    }
  }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .book(let symbol, let depth, let level): writer.writeKind(1, symbol, depth, level)
    case .order(.dot(let dot), let level): writer.writeKind(2, dot, level)
    case .order(.client(let id), let level): writer.writeKind(3, id, level)
    case .openOrders(let after, let level): writer.writeKind(4, after, level)
    case .trades(let symbol, let count, let level): writer.writeKind(5, symbol?.description ?? "", count, level)
    case .status: writer.write(6)
    case .instruments: writer.write(7)
    case .peers: writer.write(8)
    case .finality(let level): writer.writeKind(10, level)
    case .fault(let fault): writer.writeKind(11, fault)
    case .log(let origin, let from, let through): writer.writeKind(13, origin, from, through)
    case .findings: writer.write(14)
    case .freshness(let asksMajority): writer.writeKind(16, asksMajority)
    case .progress: writer.write(17)
    case .adminEntries(let before, let count): writer.writeKind(18, before, count)
    case .lists(let query): writer.writeKind(19, query)
    case .flip(let kind, let seed): writer.writeKind(20, kind, seed)
    case .preview(let query): writer.writeKind(21, query)
    case .briefStatus, .history, .money, .readModel, .leave, .damage, .slowSyncs, .paidOut, .backup, .candidate,
      .comparison, .olderHistory, .export, .keys, .members, .unreadable:
      writer.writeKind(12, enveloped ?? [])
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("query kind") {
    case 1:
      self = try .book(
        reader.readField(), depth: reader.readVarint("depth", in: 1...ClientLimits.levelsPerSideMax), reader.readField()
      )
    case 2: self = try .order(.dot(reader.readSomeEntry("order id")), reader.readField())
    case 3: self = try .order(.client(reader.readSomeClientOrderID()), reader.readField())
    case 4: self = try .openOrders(after: reader.readEntry("order id"), reader.readField())
    case 5:
      self = try .trades(
        reader.readSymbolIfAny(), count: reader.readVarint("trade count", in: 1...ClientLimits.tradesMax),
        reader.readField())
    case 6: self = .status
    case 7: self = .instruments
    case 8: self = .peers
    case 10: self = .finality(try reader.readField())
    case 11: self = .fault(try reader.readField())
    case 12: self = Query(enveloped: try reader.readPrefixed("query", max: ClientLimits.questionBytesMax))
    case 13:
      let origin = try reader.readPlace()
      let from = try reader.readVarint("first sequence", in: 1...UInt64.max >> 1)
      self = .log(origin, from: from, through: try reader.readVarint("last sequence", in: from...UInt64.max >> 1))
    case 14: self = .findings
    case 16: self = .freshness(asksMajority: try reader.readFlag("asks majority"))
    case 17: self = .progress
    case 18:
      self = try .adminEntries(
        before: reader.readField(), count: reader.readVarint("count", in: 1...AdminPage.countMax))
    case 19: self = .lists(try reader.readField())
    case 20: self = try reader.readFields(Query.flip)
    case 21: self = .preview(try reader.readField())
    case let kind: throw .unknown(field: "query kind", value: UInt64(kind))
    }
  }
}

/// A request to subscribe to the market data of one instrument or of all. Frame `0x22`, client to node: `request number
/// · symbol (empty = all) · bits u8`.
///
/// The request number identifies the subscription in all later messages. The node sends a `subscribed` answer, then one
/// `MarketSnapshot` for each instrument, then `MarketChange`s. A subscription to all instruments also gets a snapshot
/// of each instrument that is defined later. The node may refuse the request with `unknownSymbol` or `tooMany`.
///
/// Each bit other than `levels` and `trades` must be set alone, and without a symbol. The node sends a `subscribed`
/// answer for these too. It then sends `OrderUpdate`s for `ownRejections`, and `record` answers with the same request
/// number for the other bits.
package struct SubscribeRequest: Equatable, Sendable, ByteRecord {
  package struct Content: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8
    package init(rawValue: UInt8) { self.rawValue = rawValue }
    package static let levels = Content(rawValue: 1)
    package static let trades = Content(rawValue: 2)
    /// All final events of the account's orders, whichever node received the orders: see `AccountUpdate`.
    package static let accountOrders = Content(rawValue: 4)
    /// Only the final rejections of the commands that this connection submits from now on while its own updates are
    /// off.
    package static let ownRejections = Content(rawValue: 8)
    /// All trades as they become final, with their numbers: see `TapeUpdate`.
    package static let tape = Content(rawValue: 16)
    /// The account's final balances and transfers: see `FundsUpdate`.
    package static let funds = Content(rawValue: 32)
    /// Final instruments and assets: see `RialtoClient.catalogUpdates`.
    package static let catalog = Content(rawValue: 64)
  }
  package var request: UInt64
  /// The instrument to follow; nil follows every instrument.
  package var symbol: Symbol?
  package var content: Content

  package init(request: UInt64, symbol: Symbol?, content: Content) {
    self.request = request
    self.symbol = symbol
    self.content = content
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    request = try field.varint(\.request, "request number")
    symbol =
      try field.isReading ? field.reader.readSymbolIfAny() : field.write(\.symbol) { $0.writePrefixed($1?.utf8 ?? []) }
    content = Content(rawValue: try field.flags("subscription bits", known: 127, \.content.rawValue))
    let isAlone = content.rawValue.nonzeroBitCount == 1 && symbol == nil
    let isMixable = content.isSubset(of: [.levels, .trades, .accountOrders])
    try field.require(!content.isEmpty && (isAlone || isMixable), "subscription bits")
  }
}
