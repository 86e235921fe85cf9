import NIOHTTP1
import RialtoClient

/// Streams of `/rialto/v1/events`, and the last status that was sent to them.
struct EventSubscribers {
  var streams: [EventStream] = []
  /// Ask the node and the cluster, while there are streams that want it.
  var nodeReporter: Task<Void, Never>?
  var clusterReporter: Task<Void, Never>?
  /// A new stream begins with it.
  var status: ServerEvent?
}

/// Finds the changes at a node between two polls.
struct NodeChanges {
  private var view: UInt64?
  private var checkpoint: UInt64?
  private var findings: [NodeFinding]?

  /// The first look gives the view and the newest checkpoint, and no findings: they are not new.
  mutating func take(
    _ status: NodeStatus, _ checkpoints: [CheckpointHashes], _ findings: [NodeFinding]
  ) -> [(name: String, data: JSONLine)] {
    var changes: [(name: String, data: JSONLine)] = []
    if status.view != view {
      let data = JSONLine([
        "view": status.view, "members": status.members, "at_ms": status.viewEnteredAt / 1_000,
        "writers": status.writerNames,
      ])
      changes.append(("view", data))
    }
    let closed = checkpoint.map { last in checkpoints.filter { $0.number > last } } ?? Array(checkpoints.suffix(1))
    changes += closed.map { ("checkpoint", $0.json) }
    changes += findings.filter { self.findings?.contains($0) == false }.map { ("finding", $0.json) }
    view = status.view
    checkpoint = closed.last?.number ?? checkpoint
    self.findings = findings
    return changes
  }
}

extension Gateway {
  private static let clusterIntervalMilliseconds = 250

  /// Answers with a stream, or with why there is none.
  func openEvents(_ request: HTTPRequest, on connection: HTTPConnection) async {
    let query = Form(request.query)
    let names = query.flags + query.pairs.filter { $0.1 != "false" }.map(\.0)
    var response: HTTPResponse
    do throws(APIError) {
      try limits.countRequest(of: connection.address)
      let key = try caller(request, names.contains("orders") ? .read : .anybody).key
      let session = if let key { try await session(key.account) } else { nil as AccountSession? }
      response = HTTPResponse(type: "text/event-stream", [])
      response["Cache-Control"] = "no-store"
      // nginx would hold events back until its buffer is full.
      response["X-Accel-Buffering"] = "no"
      allowOrigin(of: request, isSigned: key != nil, &response)
      guard request.head.method != .HEAD else { return connection.finish(response) }
      if let key {
        // It may have been removed while the node was asked.
        guard keys.isValid(key) else { throw .permission }
        try attach(key, to: connection) { connection.stop() }
      }
      guard let channel = connection.beginStream(response) else { return trust.detach(connection) }
      channel.closeFuture.whenComplete { [self] _ in assumeIsolated { $0.trust.detach(connection) } }
      return add(EventStream(channel, wantsCluster: names.contains("cluster")), session)
    } catch {
      note(error, from: connection.address)
      response = HTTPResponse(error)
      allowOrigin(of: request, isSigned: names.contains("orders"), &response)
    }
    connection.finish(response)
  }

  private func add(_ stream: EventStream, _ session: AccountSession?) {
    events.streams.append(stream)
    session?.watch(stream)
    if let status = events.status { stream.send(status) }
    if events.nodeReporter == nil { events.nodeReporter = Task { await reportNode() } }
    if stream.wantsCluster, events.clusterReporter == nil { events.clusterReporter = Task { await reportCluster() } }
    stream.whenClosed { [self] in
      session?.unwatch(stream)
      assumeIsolated { $0.events.streams.removeAll { $0 === stream } }
    }
  }

  /// Returns once nothing of it runs any more, since the event loop ends next.
  func stopEvents() async {
    for reporter in [events.nodeReporter, events.clusterReporter] { reporter?.cancel() }
    await survey.close()
    for reporter in [events.nodeReporter, events.clusterReporter] { await reporter?.value }
  }

  /// Silent while no node answers: that is how a client notices.
  private func reportNode() async {
    var changes = NodeChanges()
    while !events.streams.isEmpty, !Task.isCancelled {
      let next = ContinuousClock.now + .seconds(1)
      events.status = nil
      if let client = await reportedNode(), let reading = await ClusterReport.Reading(of: client) {
        let now = market.milliseconds
        let status = ServerEvent("status", at: now, JSON(reading.status.json(at: reportedAddress)))
        events.status = status
        for stream in events.streams where stream.isWritable { stream.send(status) }
        for (name, data) in changes.take(reading.status, reading.checkpoints, reading.findings) {
          let event = ServerEvent(name, at: now, JSON(data))
          for stream in events.streams { stream.send(event) }
        }
      }
      try? await Task.sleep(until: next)
    }
    events.status = nil
    events.nodeReporter = nil
  }

  private func reportCluster() async {
    var last = (json: JSON(), number: 0)
    while events.streams.contains(where: \.wantsCluster), !Task.isCancelled {
      let next = ContinuousClock.now + .milliseconds(Self.clusterIntervalMilliseconds)
      let json = JSON(await clusterReport().json)
      if json != last.json { last = (json, last.number + 1) }
      let event = ServerEvent("cluster", at: market.milliseconds, json)
      for stream in events.streams where stream.wantsCluster && stream.isWritable && stream.lastReport != last.number {
        stream.lastReport = last.number
        stream.send(event)
      }
      try? await Task.sleep(until: next)
    }
    events.clusterReporter = nil
  }
}
