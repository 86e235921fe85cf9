// The native protocol between a client and a node. docs/internals/wire.md lists its frames and its rules.
//
// In the layouts, an integer is a varint unless it is called `u8` or `u64`. An entry id (`dot`) is its origin, then its
// sequence, and none is `0 0`. A text or a symbol is a length and UTF-8. A list is a count and its elements.

/// A message from a client to a node.
///
/// The client numbers its requests. It may start at any number, but numbers increase throughout the connection and are
/// never reused. Answers may arrive in any order. A new kind of frame MUST begin with a request number, so that a node
/// that does not know the kind can still refuse the request.
package enum Request: Equatable, Sendable {
  package enum Kind: UInt8 {
    case features = 0x05
    case submit = 0x20, query, subscribe, unsubscribe, ping, ownUpdates, lane, closeLane, followAccount, block
  }

  /// Only as the first frame after the handshake.
  case features(Features)
  case submit(SubmitRequest)
  case query(request: UInt64, Query)
  case subscribe(SubscribeRequest)
  /// Messages in flight may still arrive.
  case unsubscribe(subscription: UInt64)
  /// The pong comes after all market changes up to then.
  case ping(nonce: UInt64)
  /// They are on at first.
  case ownUpdates(Bool)
  /// The following frames are of this lane. If it is new, the node opens it for the account.
  case lane(UInt64, AccountID)
  /// Ends the current lane. The client also answers a lane's goodbye with it.
  case closeLane
  /// A subscription to the account's orders whose updates are followed by their `position`. If the node has all of the
  /// account's entries after that many final ones, it begins with those; otherwise with the open orders.
  case followAccount(request: UInt64, after: UInt64?)

  /// Appends the whole frame.
  package func write(to writer: inout ByteWriter) {
    func frame(_ kind: Kind, _ body: (inout ByteWriter) -> Void) { writer.writeFrame(type: kind.rawValue, body) }
    switch self {
    case .features(let features): frame(.features) { features.write(to: &$0) }
    case .submit(let submit): frame(submit.isBlock ? .block : .submit) { submit.write(to: &$0) }
    case .query(let request, let query): frame(.query) { $0.writeFields(request, query) }
    case .subscribe(let subscribe): frame(.subscribe) { subscribe.write(to: &$0) }
    case .unsubscribe(let subscription): frame(.unsubscribe) { $0.writeVarint(subscription) }
    case .ping(let nonce): frame(.ping) { $0.writeFixed(nonce) }
    case .ownUpdates(let isOn): frame(.ownUpdates) { $0.write(isOn) }
    case .lane(let lane, let account):
      frame(.lane) { writer in
        writer.writeVarint(lane)
        account.write(to: &writer)
      }
    case .closeLane: frame(.closeLane) { _ in }
    case .followAccount(let request, let after): frame(.followAccount) { $0.writeFields(request, after) }
    }
  }

  package static func decode(_ frame: Frame) throws(CodecError) -> Request {
    try frame.decode { (reader) throws(CodecError) in try read(frame.type, &reader) }
  }

  package static func read(_ type: UInt8, _ reader: inout ByteReader) throws(CodecError) -> Request {
    switch Kind(rawValue: type) {
    case .features: .features(try reader.readField())
    case .submit, .block: .submit(try SubmitRequest(&reader, isBlock: type == Kind.block.rawValue))
    case .query: .query(request: try reader.readVarint("request number"), try Query(from: &reader))
    case .subscribe: .subscribe(try SubscribeRequest(from: &reader))
    case .unsubscribe: .unsubscribe(subscription: try reader.readVarint("subscription"))
    case .ping: .ping(nonce: try reader.readFixed("nonce"))
    case .ownUpdates: .ownUpdates(try reader.readFlag("own updates"))
    case .lane: try .lane(reader.readVarint("lane"), reader.readField())
    case .closeLane: .closeLane
    case .followAccount: try .followAccount(request: reader.readVarint("request number"), after: reader.readField())
    case nil: throw .unknown(field: "request type", value: UInt64(type))
    }
  }

  /// Refuses a frame that failed to decode at a kind, flag or value which a later program may know.
  /// - Returns: nil if the frame is broken, or has no request number.
  package static func refusal(type: UInt8, body: UnsafeRawBufferPointer, _ error: CodecError) -> RefusedRun? {
    switch (error, Kind(rawValue: type)) {
    case (.truncated, _), (.trailing, _), (_, .unsubscribe), (_, .ping), (_, .ownUpdates), (_, .lane): return nil
    default: break
    }
    var (reader, count) = (ByteReader(body), 1)
    guard (0x20...0x3f).contains(type), let first = try? reader.readVarint("request number") else { return nil }
    if type == Kind.submit.rawValue || type == Kind.block.rawValue {
      guard (try? reader.readVarint("after-stamp")) != nil else { return nil }
      count = (try? reader.readCount("command count", max: Limits.requestsPerFrameMax)) ?? 0
    }
    guard count > 0, first <= .max - UInt64(count) else { return nil }
    return RefusedRun(firstRequest: first, count: count, refusal: RequestRefusal(unsupported: error))
  }
}

extension RequestRefusal {
  package init(unsupported error: CodecError) {
    self.init(.unsupported, "this version does not support the request: \(error)")
  }
}

/// A message from a node to a client.
package enum Response: Equatable, Sendable {
  enum Kind: UInt8 {
    case accepted = 0x40, refused, updates, answer, marketSnapshot, marketChange, pong, goodbye, lane, position
  }

  case accepted([AcceptedRun])
  case refused(RefusedRun)
  case updates([OrderUpdate])
  case answer(request: UInt64, QueryAnswer)
  case marketSnapshot(MarketSnapshot)
  case marketChange(MarketChange)
  case pong(nonce: UInt64)
  /// It ends the lane; on lane 0, the connection. At most `Limits.reasonBytesMax` bytes; longer text is cut.
  case goodbye(String)
  /// The following frames are of this lane.
  case lane(UInt64)
  /// A `followAccount` has been sent all updates up to this position; subscription 0 means those of all lanes. Nil
  /// means that the updates sent so far may be wrong.
  case position(subscription: UInt64, FeedPosition?)
  /// A frame of a later program. A client skips it.
  case unknown(type: UInt8, [UInt8])

  /// Appends the whole frame.
  /// - Precondition: lists are within `ClientLimits`; for updates, see `ByteWriter.write(updates:)`, which cuts them.
  package func write(to writer: inout ByteWriter) {
    func frame(_ kind: Kind, _ body: (inout ByteWriter) -> Void) { writer.writeFrame(type: kind.rawValue, body) }
    switch self {
    case .accepted(let runs): frame(.accepted) { $0.writeList(runs) { $1.write(to: &$0) } }
    case .refused(let run): frame(.refused) { run.write(to: &$0) }
    case .updates(let updates): frame(.updates) { $0.writeList(updates) { $1.write(to: &$0) } }
    case .answer(let request, let answer):
      frame(.answer) { writer in
        writer.writeVarint(request)
        answer.write(to: &writer)
      }
    case .marketSnapshot(let snapshot): frame(.marketSnapshot) { snapshot.write(to: &$0) }
    case .marketChange(let change): frame(.marketChange) { change.write(to: &$0) }
    case .pong(let nonce): frame(.pong) { $0.writeFixed(nonce) }
    case .goodbye(let text): frame(.goodbye) { $0.writeText(text.clipped(utf8Max: Limits.reasonBytesMax)) }
    case .lane(let lane): frame(.lane) { $0.writeVarint(lane) }
    case .position(let subscription, let position):
      frame(.position) { writer in
        writer.writeVarint(subscription)
        position.write(to: &writer)
      }
    case .unknown(let type, let body): writer.writeFrame(type: type) { $0.write(body) }
    }
  }

  package static func decode(_ frame: Frame) throws(CodecError) -> Response {
    try frame.decode { (reader) throws(CodecError) in try read(frame.type, &reader) }
  }

  static func read(_ type: UInt8, _ reader: inout ByteReader) throws(CodecError) -> Response {
    switch Kind(rawValue: type) {
    case .accepted: .accepted(try reader.readList("accepted runs", max: Limits.requestsPerFrameMax, AcceptedRun.init))
    case .refused: .refused(try RefusedRun(from: &reader))
    case .updates: .updates(try reader.readList("updates", max: ClientLimits.updatesMax, OrderUpdate.init))
    case .answer: .answer(request: try reader.readVarint("request number"), try QueryAnswer(from: &reader))
    case .marketSnapshot: .marketSnapshot(try MarketSnapshot(from: &reader))
    case .marketChange: .marketChange(try MarketChange(from: &reader))
    case .pong: .pong(nonce: try reader.readFixed("nonce"))
    case .goodbye: .goodbye(try reader.readText("goodbye", max: Limits.reasonBytesMax))
    case .lane: .lane(try reader.readVarint("lane"))
    case .position: try .position(subscription: reader.readVarint("subscription"), reader.readField())
    case nil where (0x40...0x5f).contains(type): .unknown(type: type, try reader.readBytes(reader.remaining, "body"))
    case nil: throw .unknown(field: "message type", value: UInt64(type))
    }
  }
}
