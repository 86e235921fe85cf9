import NIOCore

/// The protocol of `/ws` and `/stream`: sends the events of the streams to which the client subscribes. Belongs to the
/// gateway's event loop.
final class StreamSession: SocketSession, EventSink, @unchecked Sendable {
  static let streamsMax = 1_024
  /// Libraries connect to paths such as `/ws/0` or `/ws/feed`, and subscribe then. A longer word is a listen key.
  private static let labelBytesMax = 15
  /// After this long without a control message, a shorter word that is not a number also counts as a listen key.
  private static let labelSeconds: Int64 = 2

  private let access: Access
  private let marketData: MarketData
  private let subscriptions: AccountSubscriptions
  private var catalog: MarketCatalog { marketData.catalog }
  private let address: ClientAddress
  private let faultClient: FaultReport.Client?
  private var socket: WebSocket?
  private var isCombined: Bool
  /// The client's name for each stream, and the order in which it subscribed.
  private var streams: [Stream: (name: String, place: Int)] = [:]
  private var places = 0
  /// Names that are no stream. Some may become one, when their instrument is defined, or known after a start.
  private var unknown: Set<String>
  private var marketsSeen = 0
  private var labelsUntil: NIODeadline? = .now() + .seconds(StreamSession.labelSeconds)
  /// By listen key.
  private var accounts: [String: AccountSink] = [:]
  /// Ends once all of them deliver events.
  private var beginning: Task<Void, Never>?

  init(
    _ address: ClientAddress, _ names: [String], isCombined: Bool, _ access: Access, _ marketData: MarketData,
    _ subscriptions: AccountSubscriptions, faultClient: FaultReport.Client? = nil
  ) {
    self.faultClient = faultClient
    (self.address, unknown, self.isCombined) = (address, Set(names), isCombined)
    (self.access, self.marketData, self.subscriptions) = (access, marketData, subscriptions)
  }

  var holder: ConnectionHolder { accounts.values.first.map { .account($0.account) } ?? .address(address) }

  // MARK: Events

  var isWritable: Bool { socket?.isWritable ?? false }
  func send(_ event: SocketEvent) {
    guard let socket else { return }
    let event = event.converted(to: socket.timeUnit)
    socket.send(isCombined ? event.combinedFrame : event.frame)
  }

  func open(_ socket: WebSocket) {
    self.socket = socket
    marketData.assumeIsolated { $0.addSocket() }
    access.injectClose(of: socket, from: faultClient, on: marketData.executor.loop)
    follow(exchange(&unknown, with: []))
  }

  func check() -> NIODeadline {
    var expired = accounts.keys.filter { access.listenKeys.owner(of: $0) == nil }
    if let labelsUntil, labelsUntil < .now() {
      self.labelsUntil = nil
      if unknown.allSatisfy(Self.isWord), streams.isEmpty, accounts.isEmpty {
        expired += unknown.filter { Int($0) == nil }
      }
    }
    expire(expired)
    if streams.contains(where: { catalog.markets.isReplaced($0.key.instrument) }) {
      socket?.close(.goingAway, "an instrument was defined again; reload exchangeInfo")
    } else if !unknown.isEmpty, marketsSeen != catalog.markets.includingDelisted.count {
      follow(exchange(&unknown, with: []))
    }
    return accounts.keys.compactMap(access.listenKeys.expiry).reduce(labelsUntil ?? .distantFuture, min)
  }

  func stop() { send(SocketEvent(.shutdown(at: catalog.milliseconds), stream: "!serverShutdown")) }

  func close() {
    marketData.assumeIsolated {
      for stream in streams.keys { $0.unfollow(stream, self) }
      $0.removeSocket()
    }
    access.detach(self)
    for sink in accounts.values { sink.end() }
    accounts = [:]
    socket = nil
  }

  private func follow(_ names: some Sequence<String>) {
    marketsSeen = catalog.markets.includingDelisted.count
    socket?.checkSoon()
    var expired: [String] = []
    for name in names {
      if let stream = Stream(name, catalog.markets) {
        if streams[stream] != nil { continue }
        places += 1
        streams[stream] = (name, places)
        marketData.assumeIsolated { $0.follow(stream, self) }
      } else if let owner = access.listenKeys.owner(of: name) {
        follow(owner, name)
      } else if Self.isWord(name), name.utf8.count > Self.labelBytesMax {
        expired.append(name)
      } else {
        unknown.insert(name)
      }
    }
    expire(expired)
  }

  /// Whether a name can be no stream of the market.
  private static func isWord(_ name: String) -> Bool { !name.contains { $0 == "@" || $0 == "!" } }

  /// Reports listen keys that this gateway does not know, and closes a socket that carries nothing else.
  private func expire(_ names: [String]) {
    if names.isEmpty { return }
    for name in names {
      let event = JSON.event("listenKeyExpired", at: catalog.milliseconds) { $0["listenKey"] = name }
      send(SocketEvent(event, stream: name))
    }
    unfollow(names)
    if streams.isEmpty, accounts.isEmpty, unknown.allSatisfy(Self.isWord) {
      socket?.close(.policyViolation, "no such listen key here; get one with POST /api/v3/userDataStream")
    }
  }

  private func follow(_ owner: AccountKey, _ name: String) {
    guard let socket, accounts[name] == nil else { return }
    do throws(APIError) {
      try access.attach(owner, to: self) { socket.close(.policyViolation, "its key has changed") }
    } catch {
      access.note(error, from: address)
      return socket.close(.unknown(1013), "the account has reached its socket limit")
    }
    let sink = AccountSink(owner.account, socket, subscriptions) { [weak self] event in
      self?.isCombined == true ? event.wrapped(in: name) : event.frame
    }
    accounts[name] = sink
    beginning = marketData.executor.spawn { [earlier = beginning] _ in
      // Without the account's events the client has to reconnect.
      do { try await sink.begin() } catch { socket.close(.unknown(1013), "try again later") }
      await earlier?.value
    }
  }

  // MARK: Control

  func receive(_ text: [UInt8]) {
    labelsUntil = nil
    let request = JSONValue(text)
    var id = JSON.raw("null")
    do throws(ControlError) {
      guard let request, case .object = request.content else { throw ControlError("no JSON object") }
      id = try Self.id(of: request)
      let parameters: [JSONValue] = if case .array(let elements)? = request["params"]?.content { elements } else { [] }
      var result = JSON.raw("null")
      var names: [String] = []
      var warnings = Warnings()
      warnings.add(strayMembers: request.strayMembers)
      switch request["method"]?.text {
      case "SUBSCRIBE":
        names = try Self.names(in: request, catalog, &warnings)
        if let name = names.first(where: Stream.isImpossible) { throw ControlError("no such stream: \(name)") }
        if let name = names.first(where: { Self.isWord($0) && access.listenKeys.owner(of: $0) == nil }) {
          throw ControlError("no such stream or listen key: \(name)")
        }
        guard streams.count + accounts.count + unknown.count + names.count <= Self.streamsMax else {
          throw ControlError("more than \(Self.streamsMax) streams")
        }
      case "UNSUBSCRIBE": unfollow(try Self.names(in: request, catalog, &warnings))
      case "LIST_SUBSCRIPTIONS":
        if let given = request["params"]?.content, given != .null, given != .array([]) {
          warnings.add(ignoring: "params", because: "this request does not use it")
        }
        let names = streams.values.sorted { $0.place < $1.place }.map(\.name)
        result = JSON.array { for name in names { $0.element(name) } }
      case "SET_PROPERTY":
        guard parameters.count == 2, parameters[0].text == "combined", parameters[1].content == .boolean else {
          throw ControlError("params must be [\"combined\",true] or [\"combined\",false]")
        }
        isCombined = parameters[1].text == "true"
      case "GET_PROPERTY":
        guard parameters.count == 1, parameters[0].text == "combined" else {
          throw ControlError("params must be [\"combined\"]")
        }
        result = .raw(isCombined ? "true" : "false")
      default: throw ControlError("unknown method")
      }
      guard !names.contains(where: Self.isWord) else {
        // The client expects every report from the reply on.
        follow(names)
        marketData.executor.spawn { [self, beginning, id, warnings] _ in
          await beginning?.value
          reply("result", .raw("null"), id: id, warnings)
        }
        return
      }
      reply("result", result, id: id, warnings)
      // Clients discard events that arrive before this reply.
      follow(names)
    } catch {
      reply("error", APIError(400, 2, "Invalid request: \(error.reason)").json, id: id)
    }
  }

  private func reply(_ name: StaticString, _ value: JSON, id: JSON, _ warnings: Warnings = Warnings()) {
    socket?.send(
      JSON.object {
        $0.member(name, value)
        $0.member("id", id)
        warnings.write(to: &$0)
      })
  }

  private func unfollow(_ names: [String]) {
    for name in names {
      unknown.remove(name)
      accounts.removeValue(forKey: name)?.end()
      if let stream = Stream(name, catalog.markets), streams.removeValue(forKey: stream) != nil {
        marketData.assumeIsolated { $0.unfollow(stream, self) }
      }
    }
  }

  /// An integer, a string or null, as it was written.
  private static func id(of request: JSONValue) throws(ControlError) -> JSON {
    guard let id = request["id"] else { return .raw("null") }
    switch id.content {
    case .string, .null: return JSON(Array(id.source))
    case .number where id.source.allSatisfy { $0 == UInt8(ascii: "-") || (48...57).contains($0) }:
      return JSON(Array(id.source))
    case .number, .object, .array, .boolean: throw ControlError("id must be an integer, a string or null")
    }
  }

  /// Names the streams of the market that do not exist now; nil if there is none, or the gateway does not know yet.
  static func warning(of names: [String], _ catalog: MarketCatalog) -> String? {
    let absent = names.filter { !isWord($0) && Stream($0, catalog.markets) == nil }
    if absent.isEmpty || catalog.markets.includingDelisted.isEmpty { return nil }
    return "No instrument has these streams now: \(absent.joined(separator: ", "))."
  }

  private static func names(
    in request: JSONValue, _ catalog: MarketCatalog, _ warnings: inout Warnings
  ) throws(ControlError) -> [String] {
    guard let given = request["params"]?.content, given != .null else {
      warnings.add("The message has no 'params', so it changes nothing.")
      return []
    }
    guard case .array(let parameters) = given else { throw ControlError("params must be a list of streams") }
    var names: [String] = []
    for parameter in parameters {
      guard case .string(let name) = parameter.content else { throw ControlError("params must be a list of streams") }
      names.append(name)
    }
    if let text = warning(of: names, catalog) { warnings.add(text) }
    return names
  }
}

/// Why a control message is refused.
private struct ControlError: Error {
  let reason: String
  init(_ reason: String) { self.reason = reason }
}
