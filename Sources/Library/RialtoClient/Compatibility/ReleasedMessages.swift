// Serves programs written against 0.1.0 and 0.3.0. These enums are frozen. `Request` and `Response` have the codecs.

/// The frame types that 0.3.0 knows between a client and a node.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum ClientFrame: UInt8, Sendable, CaseIterable {
  case submit = 0x20, query, subscribe, unsubscribe, ping, ownUpdates
  case accepted = 0x40, refused, updates, answer, marketSnapshot, marketChange, pong, goodbye
}

/// A message from a client to a node, as 0.3.0 knows it.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum ClientRequest: Equatable, Sendable {
  case submit(SubmitRequest)
  case query(request: UInt64, ClientQuery)
  case subscribe(SubscribeRequest)
  case unsubscribe(subscription: UInt64)
  case ping(nonce: UInt64)
  case ownUpdates(Bool)

  public var frame: ClientFrame {
    switch self {
    case .submit: .submit
    case .subscribe: .subscribe
    case .unsubscribe: .unsubscribe
    case .ping: .ping
    case .ownUpdates: .ownUpdates
    case .query: .query
    }
  }

  /// Appends the whole frame.
  public func write(to writer: inout ByteWriter) { current.write(to: &writer) }

  /// Reads the body of a frame of type `type`.
  public static func decode(type: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) -> ClientRequest {
    try body.decode { (reader) throws(CodecError) in try read(type, &reader) }
  }

  public static func decode(_ frame: Frame) throws(CodecError) -> ClientRequest {
    try frame.decode { (reader) throws(CodecError) in try read(frame.type, &reader) }
  }

  private var current: Request {
    switch self {
    case .submit(let submit): .submit(submit)
    case .subscribe(let subscribe): .subscribe(subscribe)
    case .unsubscribe(let number): .unsubscribe(subscription: number)
    case .ping(let nonce): .ping(nonce: nonce)
    case .ownUpdates(let isOn): .ownUpdates(isOn)
    case .query(let number, let query): .query(request: number, query.current)
    }
  }

  private static func read(_ type: UInt8, _ reader: inout ByteReader) throws(CodecError) -> ClientRequest {
    switch try Request.read(type, &reader) {
    case .submit(let submit): .submit(submit)
    case .subscribe(let subscribe): .subscribe(subscribe)
    case .unsubscribe(let number): .unsubscribe(subscription: number)
    case .ping(let nonce): .ping(nonce: nonce)
    case .ownUpdates(let isOn): .ownUpdates(isOn)
    case .query(let number, let query): .query(request: number, try ClientQuery(query))
    default: throw .unknown(field: "request type", value: UInt64(type))
    }
  }
}

/// A message from a node to a client, as 0.3.0 knows it.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum NodeMessage: Equatable, Sendable {
  case accepted([AcceptedRun])
  case refused(RefusedRun)
  case updates([OrderUpdate])
  case answer(request: UInt64, ClientAnswer)
  case marketSnapshot(MarketSnapshot)
  case marketChange(MarketChange)
  case pong(nonce: UInt64)
  case goodbye(String)

  public var frame: ClientFrame {
    switch self {
    case .accepted: .accepted
    case .refused: .refused
    case .updates: .updates
    case .marketSnapshot: .marketSnapshot
    case .marketChange: .marketChange
    case .pong: .pong
    case .goodbye: .goodbye
    case .answer: .answer
    }
  }

  /// Appends the whole frame.
  public func write(to writer: inout ByteWriter) { current.write(to: &writer) }

  /// Reads the body of a frame of type `type`.
  public static func decode(type: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) -> NodeMessage {
    try body.decode { (reader) throws(CodecError) in try read(type, &reader) }
  }

  public static func decode(_ frame: Frame) throws(CodecError) -> NodeMessage {
    try frame.decode { (reader) throws(CodecError) in try read(frame.type, &reader) }
  }

  private var current: Response {
    switch self {
    case .accepted(let runs): .accepted(runs)
    case .refused(let run): .refused(run)
    case .updates(let updates): .updates(updates)
    case .marketSnapshot(let snapshot): .marketSnapshot(snapshot)
    case .marketChange(let change): .marketChange(change)
    case .pong(let nonce): .pong(nonce: nonce)
    case .goodbye(let text): .goodbye(text)
    case .answer(let number, let answer): .answer(request: number, answer.current)
    }
  }

  private static func read(_ type: UInt8, _ reader: inout ByteReader) throws(CodecError) -> NodeMessage {
    switch try Response.read(type, &reader) {
    case .accepted(let runs): .accepted(runs)
    case .refused(let run): .refused(run)
    case .updates(let updates): .updates(updates)
    case .marketSnapshot(let snapshot): .marketSnapshot(snapshot)
    case .marketChange(let change): .marketChange(change)
    case .pong(let nonce): .pong(nonce: nonce)
    case .goodbye(let text): .goodbye(text)
    case .answer(let number, let answer): .answer(request: number, try ClientAnswer(answer))
    default: throw .unknown(field: "message type", value: UInt64(type))
    }
  }
}
