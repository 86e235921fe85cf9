// Serves programs written against 0.1.0 and 0.3.0. These enums are frozen. `Query` and `QueryAnswer` have the codecs.

/// A query to a node, as 0.3.0 defines it.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum ClientQuery: Hashable, Sendable, ByteCodable {
  case book(Symbol, depth: Int, ReadLevel)
  case order(OrderReference, ReadLevel)
  case openOrders(after: Dot, ReadLevel)
  case trades(Symbol?, count: Int, ReadLevel)
  case status
  case instruments
  case peers
  case finality(ReadLevel)
  case fault(InjectedFault)
  case inspect([UInt8])
  case log(OriginIndex, from: UInt64, through: UInt64)
  case findings

  /// Makes the node leave its cluster.
  public static let leave = ClientQuery.inspect([0])

  /// The read level; nil for queries that have none.
  public var level: ReadLevel? { current.level }

  public func write(to writer: inout ByteWriter) { current.write(to: &writer) }
  public init(from reader: inout ByteReader) throws(CodecError) { try self.init(Query(from: &reader)) }

  var current: Query {
    switch self {
    case .book(let symbol, let depth, let level): .book(symbol, depth: depth, level)
    case .order(let reference, let level): .order(reference, level)
    case .openOrders(let dot, let level): .openOrders(after: dot, level)
    case .trades(let symbol, let count, let level): .trades(symbol, count: count, level)
    case .status: .status
    case .instruments: .instruments
    case .peers: .peers
    case .finality(let level): .finality(level)
    case .fault(let fault): .fault(fault)
    case .log(let origin, let first, let last): .log(origin, from: first, through: last)
    case .findings: .findings
    case .inspect(let bytes): Query(enveloped: bytes)
    }
  }

  init(_ query: Query) throws(CodecError) {
    switch query {
    case .book(let symbol, let depth, let level): self = .book(symbol, depth: depth, level)
    case .order(let reference, let level): self = .order(reference, level)
    case .openOrders(let dot, let level): self = .openOrders(after: dot, level)
    case .trades(let symbol, let count, let level): self = .trades(symbol, count: count, level)
    case .status: self = .status
    case .instruments: self = .instruments
    case .peers: self = .peers
    case .finality(let level): self = .finality(level)
    case .fault(let fault): self = .fault(fault)
    case .log(let origin, let first, let last): self = .log(origin, from: first, through: last)
    case .findings: self = .findings
    default:
      guard let bytes = query.enveloped else { throw .unknown(field: "query kind", value: UInt64(query.bytes[0])) }
      self = .inspect(bytes)
    }
  }
}

/// The answer to a `ClientQuery` or a `SubscribeRequest`, as 0.3.0 knows it.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum ClientAnswer: Equatable, Sendable, ByteCodable {
  case book(BookAnswer)
  case order(OrderDetail)
  case orders([OrderDetail], isTruncated: Bool)
  case trades([MarketTrade])
  case status(json: String)
  case instruments([InstrumentRecord])
  case peers(json: String)
  case subscribed
  case finality(Stamp)
  case done
  case inspection([UInt8])
  case log([LoggedBatch], held: UInt64)
  case findings(json: String)
  case damaged(String)

  /// - Returns: nil if the JSON is longer than `ClientLimits.jsonBytesMax`.
  public static func status(_ status: NodeStatus) -> ClientAnswer? { try? QueryAnswer.status(status).map(Self.init) }
  /// - Returns: nil if the JSON is longer than `ClientLimits.jsonBytesMax`.
  public static func peers(_ peers: [PeerStatus]) -> ClientAnswer? { try? QueryAnswer.peers(peers).map(Self.init) }
  /// An answer with as many of the newest findings as fit.
  public static func findings(_ all: [NodeFinding]) -> ClientAnswer? { try? QueryAnswer.findings(all).map(Self.init) }

  public func write(to writer: inout ByteWriter) { current.write(to: &writer) }
  public init(from reader: inout ByteReader) throws(CodecError) { try self.init(QueryAnswer(from: &reader)) }

  var current: QueryAnswer {
    switch self {
    case .book(let book): .book(book)
    case .order(let detail): .order(detail)
    case .orders(let page, let isTruncated): .orders(page, isTruncated: isTruncated)
    case .trades(let trades): .trades(trades)
    case .status(let json): .status(json: json)
    case .instruments(let records): .instruments(records)
    case .peers(let json): .peers(json: json)
    case .subscribed: .subscribed
    case .finality(let stamp): .finality(stamp)
    case .done: .done
    case .log(let batches, let held): .log(batches, held: held)
    case .findings(let json): .findings(json: json)
    case .damaged(let text): .damaged(text)
    case .inspection(let bytes): .record(bytes)
    }
  }

  init(_ answer: QueryAnswer) throws(CodecError) {
    switch answer {
    case .book(let book): self = .book(book)
    case .order(let detail): self = .order(detail)
    case .orders(let page, let isTruncated): self = .orders(page, isTruncated: isTruncated)
    case .trades(let trades): self = .trades(trades)
    case .status(let json): self = .status(json: json)
    case .instruments(let records): self = .instruments(records)
    case .peers(let json): self = .peers(json: json)
    case .subscribed: self = .subscribed
    case .finality(let stamp): self = .finality(stamp)
    case .done: self = .done
    case .log(let batches, let held): self = .log(batches, held: held)
    case .findings(let json): self = .findings(json: json)
    case .damaged(let text): self = .damaged(text)
    case .record(let bytes): self = .inspection(bytes)
    default: throw .unknown(field: "answer kind", value: UInt64(answer.bytes[0]))
    }
  }
}

extension RialtoClient {
  /// Sends a `ClientQuery.inspect` of at most `ClientLimits.questionBytesMax` bytes.
  /// - Returns: the bytes of the answer.
  public func inspect(_ question: [UInt8]) async throws(ClientError) -> [UInt8] {
    try await record(Query(enveloped: question))
  }
}
