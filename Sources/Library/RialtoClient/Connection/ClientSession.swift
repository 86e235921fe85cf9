import DequeModule

/// Tracks the in-flight requests of one lane. It takes calls and received messages, and produces frames. It uses
/// neither NIO nor a clock.
///
/// It is confined to its connection's event loop. Frames are buffered in `output` until the handler sends them.
final class ClientSession {
  /// A query that awaits its answer.
  ///
  /// Only the session calls `answer`, so the closure needs no weak reference to the session. A weak reference would
  /// slow down every change of the session's reference count.
  private struct PendingQuery {
    let deadlineMilliseconds: UInt64
    let answer: (Result<QueryAnswer, ClientError>) -> Void
  }

  private final class Subscription {
    let id: UInt64
    let symbol: Symbol?
    let content: SubscribeRequest.Content
    let mailbox: MarketMailbox
    /// Request number it goes by; nil while it rests for a slow reader.
    var number: UInt64?
    /// By symbol, that of the next change.
    var nextSequence: [Symbol: UInt64] = [:]
    var recoveriesInARow = 0
    init(id: UInt64, symbol: Symbol?, content: SubscribeRequest.Content, mailbox: MarketMailbox) {
      self.id = id
      self.symbol = symbol
      self.content = content
      self.mailbox = mailbox
    }
  }

  /// A subscription: one request number under which the node sends a stream of answers.
  private struct Feed {
    let id: UInt64
    let notify: (Result<FeedMessage, ClientError>) -> Void
  }

  private enum Waiting {
    case batch(SubmitBatch)
    case query(Query, PendingQuery)

    var deadlineMilliseconds: UInt64 {
      switch self {
      case .batch(let batch): batch.deadlineMilliseconds
      case .query(_, let pending): pending.deadlineMilliseconds
      }
    }

    /// - Returns: how many commands and queries no longer wait.
    func fail(_ error: ClientError) -> Int {
      switch self {
      case .batch(let batch):
        batch.fail(error)
        return batch.count - batch.sent
      case .query(_, let pending):
        pending.answer(.failure(error))
        return 1
      }
    }
  }

  /// After this long without a word from the node it is asked for one.
  static let silenceMillisecondsMax: UInt64 = 5_000
  /// After this long the connection counts as lost.
  static let silenceMillisecondsLost: UInt64 = 15_000

  /// Frames to be sent.
  var output = ByteWriter()
  /// The number of commands and queries that no longer wait, to be reported to the outbox.
  var released = 0
  private let requestTimeoutMilliseconds: UInt64
  private let nodeFeatures: Features
  private let onUpdates: ([OrderUpdate]) -> Void
  private var nextRequest: UInt64 = 1
  private var waiting: Deque<Waiting> = []
  private var submits = SubmitTable()
  /// Room for an order or two: there may be thousands of lanes.
  private var spareBytes = Spare<UInt8>(capacityMax: 512)
  private var queries: [UInt64: PendingQuery] = [:]
  private var pings: [UInt64: PendingQuery] = [:]
  private var nextNonce: UInt64 = 1
  private var subscriptions: [UInt64: Subscription] = [:]
  private var subscriptionByNumber: [UInt64: Subscription] = [:]
  private var feeds: [UInt64: Feed] = [:]
  private let executions = Executions()
  /// Whether the caller wants its own updates, or at least final rejections.
  private var wantsUpdates = true
  private var wantsRejections = false
  /// Whether the node sends own updates. Executions need them, whatever the caller wants.
  private var getsUpdates = true
  private var lastHeardMilliseconds: UInt64
  private var lastAskedMilliseconds: UInt64

  init(
    nowMilliseconds: UInt64, requestTimeoutMilliseconds: UInt64, nodeFeatures: Features = .client,
    onUpdates: @escaping ([OrderUpdate]) -> Void
  ) {
    self.nodeFeatures = nodeFeatures
    self.requestTimeoutMilliseconds = requestTimeoutMilliseconds
    self.onUpdates = onUpdates
    lastHeardMilliseconds = nowMilliseconds
    lastAskedMilliseconds = nowMilliseconds
  }

  var inFlight: Int { submits.inFlight + queries.count }
  /// Whether there are frames to send, or calls that wait for room in flight.
  var hasOutput: Bool { output.count > 0 || !waiting.isEmpty }
  /// Whether nothing can time out.
  var isIdle: Bool { inFlight == 0 && waiting.isEmpty && pings.isEmpty && executions.isEmpty }

  private func takeNumber() -> UInt64 {
    defer { nextRequest += 1 }
    return nextRequest
  }

  private func write(_ request: Request) { request.write(to: &output) }
}

// MARK: - Calls

extension ClientSession {
  func enqueue(_ calls: [ClientCall], nowMilliseconds now: UInt64) {
    let deadline = now + requestTimeoutMilliseconds
    for call in calls {
      switch call {
      case .submit(let commands, let after, let sink):
        waiting.append(
          .batch(SubmitBatch(commands: commands, after: after, deadlineMilliseconds: deadline, sink: sink)))
      case .block(let commands, let after, let sink):
        let batch = SubmitBatch(commands: commands, after: after, deadlineMilliseconds: deadline, sink: sink)
        batch.isBlock = true
        waiting.append(.batch(batch))
      case .execute(let commands, let after, let caller, let timeout, let reply):
        // An order has no single outcome, so the first entry of a replacement answers for both.
        let position = commands[0].isReplacement ? 0 : commands.count - 1
        let sink = executions.add(reply, at: position, timeoutMilliseconds: timeout, nowMilliseconds: now)
        adjustUpdates()
        waiting.append(
          .batch(
            SubmitBatch(commands: commands, after: after, caller: caller, deadlineMilliseconds: deadline, sink: sink)))
      case .query(let query, let reply):
        // A query that waits at the node has its timeout extended by that wait.
        var patience: UInt64 = 0
        if case .atLeast(_, let wait)? = query.level { patience = wait }
        waiting.append(
          .query(query, PendingQuery(deadlineMilliseconds: deadline + patience) { reply.resolve($0) }))
      case .subscribe(let id, let symbol, let content, let mailbox, let reply):
        released += 1
        let subscription = Subscription(id: id, symbol: symbol, content: content, mailbox: mailbox)
        subscriptions[id] = subscription
        begin(subscription, deadline) { reply.resolve($0) }
      case .restart(let id):
        if let subscription = subscriptions[id], subscription.number == nil { begin(subscription, deadline) { _ in } }
      case .unsubscribe(let id):
        if let subscription = subscriptions.removeValue(forKey: id) { rest(subscription) }
      case .follow(let id, let request, let notify, let reply):
        released += 1
        let number = takeNumber()
        feeds[number] = Feed(id: id, notify: notify)
        queries[number] = PendingQuery(deadlineMilliseconds: deadline) { [unowned self] result in
          if case .failure = result, self.feeds.removeValue(forKey: number) != nil {
            // The node may begin after all: nobody would listen.
            self.write(.unsubscribe(subscription: number))
          }
          reply.resolve(result.map { _ in })
        }
        write(request(number))
      case .unfollow(let id):
        for number in feeds.filter({ $0.value.id == id }).keys {
          feeds[number] = nil
          write(.unsubscribe(subscription: number))
        }
      case .ping(let reply):
        released += 1
        pings[nextNonce] = PendingQuery(deadlineMilliseconds: deadline) { reply.resolve($0.map { _ in }) }
        ask()
      case .ownUpdates(let isOn):
        setUpdates(isOn)
      case .ownRejections(let reply):
        released += 1
        wantsRejections = true
        setUpdates(false)
        let number = takeNumber()
        queries[number] = PendingQuery(deadlineMilliseconds: deadline) { reply.resolve($0.map { _ in }) }
        write(.subscribe(SubscribeRequest(request: number, symbol: nil, content: .ownRejections)))
      }
    }
  }

  private var needsUpdates: Bool { wantsUpdates || !executions.isEmpty }

  private func setUpdates(_ isOn: Bool) {
    wantsUpdates = isOn
    getsUpdates = needsUpdates
    write(.ownUpdates(getsUpdates))
  }

  private func adjustUpdates() { if getsUpdates != needsUpdates { setUpdates(wantsUpdates) } }

  private func ask() {
    write(.ping(nonce: nextNonce))
    nextNonce += 1
  }

  /// Puts into frames what waits, as far as there is room in flight.
  func pump() {
    var builder: SubmitFrameBuilder?
    func close() {
      guard var full = builder.take() else { return }
      if !full.isEmpty { full.write(to: &output) }
      spareBytes.keep(&full.commands.bytes)
    }
    while inFlight < Limits.clientRequestsInFlightMax, let next = waiting.first {
      switch next {
      case .query(let query, let pending):
        close()
        waiting.removeFirst()
        released += 1
        let number = takeNumber()
        queries[number] = pending
        write(.query(request: number, nodeFeatures.contains(.version8) ? query : query.withoutKeySeed))
      case .batch(let batch):
        let room = Limits.clientRequestsInFlightMax - inFlight
        // A list goes into one frame.
        let least = batch.commands.group(at: batch.sent).count
        guard least <= room else { return close() }
        if let open = builder,
          !open.canTake(least) || open.after != batch.after || open.caller != batch.caller
            || open.isBlock != batch.isBlock
        {
          close()
        }
        var open =
          builder.take()
          ?? SubmitFrameBuilder(
            firstRequest: nextRequest, after: batch.after, caller: batch.caller, isBlock: batch.isBlock)
        if open.isEmpty { open.commands.bytes = spareBytes.take() }
        let offset = batch.sent
        var added = 0
        while offset + added < batch.count, case let group = batch.commands.group(at: offset + added),
          added + group.count <= room, open.canTake(group.count)
        {
          for index in group {
            open.add(
              nodeFeatures.contains(.version8) ? batch.commands[index] : batch.commands[index].with(requestID: 0))
          }
          added += group.count
        }
        submits.add(firstRequest: nextRequest, count: added, batch: batch, offset: offset)
        nextRequest += UInt64(added)
        released += added
        batch.sent += added
        builder = open
        if batch.sent == batch.count { waiting.removeFirst() }
      }
    }
    close()
  }
}

// MARK: - Messages

extension ClientSession {
  /// - Throws: what ends the connection.
  func receive(_ message: Response, nowMilliseconds now: UInt64) throws(ClientError) {
    lastHeardMilliseconds = now
    switch message {
    case .accepted(let runs):
      for run in runs {
        try checkAnswered(run.firstRequest, run.stamps.count)
        let isFresh = submits.answer(firstRequest: run.firstRequest, count: run.stamps.count) {
          .accepted(run.acceptance($0))
        }
        guard isFresh else { throw .protocolViolation("request \(run.firstRequest) was answered twice") }
      }
    case .refused(let run):
      try checkAnswered(run.firstRequest, run.count)
      if run.count == 1, let pending = queries.removeValue(forKey: run.firstRequest) {
        pending.answer(.failure(.requestRefused(run.refusal)))
        return
      }
      let isFresh = submits.answer(firstRequest: run.firstRequest, count: run.count) { _ in .refused(run.refusal) }
      guard isFresh else { throw .protocolViolation("request \(run.firstRequest) was answered twice") }
    case .updates(let updates): receive(updates)
    case .answer(let number, let answer):
      try checkAnswered(number, 1)
      if let pending = queries.removeValue(forKey: number) {
        pending.answer(.success(answer))
      } else if case .record(let bytes) = answer {
        feeds[number]?.notify(.success(.update(bytes)))
      }
    case .marketSnapshot(let snapshot):
      guard let subscription = subscriptionByNumber[snapshot.subscription] else { return }
      subscription.nextSequence[snapshot.symbol] = snapshot.sequence &+ 1
      if !subscription.mailbox.put(.snapshot(snapshot)) { rest(subscription) }
    case .marketChange(let change):
      guard let subscription = subscriptionByNumber[change.subscription] else { return }
      guard subscription.nextSequence[change.symbol] == change.sequence else { return recover(subscription, now) }
      subscription.nextSequence[change.symbol] = change.sequence &+ 1
      subscription.recoveriesInARow = 0
      if !subscription.mailbox.put(.change(change)) { rest(subscription) }
    case .pong(let nonce): pings.removeValue(forKey: nonce)?.answer(.success(.done))
    case .goodbye(let text): throw .goodbye(text)
    case .position(let number, let position): feeds[number]?.notify(.success(.position(position)))
    case .lane, .unknown: break
    }
  }

  private func receive(_ updates: [OrderUpdate]) {
    executions.resolve(with: updates)
    if wantsUpdates { return onUpdates(updates) }
    adjustUpdates()
    let rejections = updates.filter { wantsRejections && $0.state == .rejected && $0.flags.contains(.final) }
    if !rejections.isEmpty { onUpdates(rejections) }
  }

  /// An answer names requests that were sent; whether they still wait is another matter.
  private func checkAnswered(_ first: UInt64, _ count: Int) throws(ClientError) {
    // Subtracted rather than added: the node names `first`, which may be the largest number there is.
    guard first > 0, first < nextRequest, UInt64(count) <= nextRequest - first else {
      throw .protocolViolation("an answer to request \(first), which was never sent")
    }
  }
}

// MARK: - Subscriptions

extension ClientSession {
  private func begin(
    _ subscription: Subscription, _ deadline: UInt64, _ notify: @escaping (Result<Void, ClientError>) -> Void
  ) {
    let number = takeNumber()
    subscription.number = number
    subscription.nextSequence = [:]
    subscriptionByNumber[number] = subscription
    queries[number] = PendingQuery(deadlineMilliseconds: deadline) { [unowned self] result in
      switch result {
      case .success: notify(.success(()))
      case .failure(let error):
        notify(.failure(error))
        // It may rest, or go by a newer number, by now.
        if subscription.number == number { self.fail(subscription, error) }
      }
    }
    write(
      .subscribe(SubscribeRequest(request: number, symbol: subscription.symbol, content: subscription.content)))
  }

  /// Ends it at the node, not at the reader.
  private func rest(_ subscription: Subscription) {
    guard let number = subscription.number else { return }
    subscription.number = nil
    subscriptionByNumber[number] = nil
    write(.unsubscribe(subscription: number))
  }

  private func fail(_ subscription: Subscription, _ error: ClientError) {
    rest(subscription)
    subscriptions[subscription.id] = nil
    subscription.mailbox.finish(error)
  }

  /// Something is missing: subscribes again, which begins with a snapshot.
  private func recover(_ subscription: Subscription, _ now: UInt64) {
    rest(subscription)
    subscription.recoveriesInARow += 1
    guard subscription.recoveriesInARow <= ClientLimits.recoveriesInARowMax else {
      return fail(subscription, .protocolViolation("market sequences with a gap after every snapshot"))
    }
    begin(subscription, now + requestTimeoutMilliseconds) { _ in }
  }
}

// MARK: - Time and end

extension ClientSession {
  /// Fails the calls whose time is up.
  func expire(nowMilliseconds now: UInt64) {
    let late = ClientError.timedOut(milliseconds: Int64(requestTimeoutMilliseconds))
    submits.expire(nowMilliseconds: now, late)
    while let next = waiting.first, next.deadlineMilliseconds <= now {
      released += next.fail(late)
      waiting.removeFirst()
    }
    expire(\.queries, now, late)
    expire(\.pings, now, late)
    executions.expire(nowMilliseconds: now)
    adjustUpdates()
  }

  /// Called every 250 ms for the first lane, which watches the connection.
  /// - Throws: what ends the connection.
  func tick(nowMilliseconds now: UInt64) throws(ClientError) {
    expire(nowMilliseconds: now)
    let silence = now - min(now, lastHeardMilliseconds)
    if silence >= Self.silenceMillisecondsLost {
      throw .connectionLost(reason: "nothing was heard from the node for \(silence) ms")
    }
    if silence >= Self.silenceMillisecondsMax, now - lastAskedMilliseconds >= Self.silenceMillisecondsMax {
      lastAskedMilliseconds = now
      ask()
    }
  }

  /// Fails what should have been answered by `now`, in the order in which it was asked.
  private func expire(
    _ asked: ReferenceWritableKeyPath<ClientSession, [UInt64: PendingQuery]>, _ now: UInt64, _ error: ClientError
  ) {
    for number in self[keyPath: asked].filter({ $0.value.deadlineMilliseconds <= now }).keys.sorted() {
      self[keyPath: asked].removeValue(forKey: number)?.answer(.failure(error))
    }
  }

  /// Ends every call and every subscription.
  func failAll(_ error: ClientError) {
    submits.failAll(error)
    executions.failAll(error)
    while let next = waiting.popFirst() { released += next.fail(error) }
    expire(\.queries, .max, error)
    expire(\.pings, .max, error)
    for id in subscriptions.keys.sorted() { subscriptions.removeValue(forKey: id)?.mailbox.finish(error) }
    for number in feeds.keys.sorted() { feeds.removeValue(forKey: number)?.notify(.failure(error)) }
    subscriptionByNumber = [:]
  }
}
