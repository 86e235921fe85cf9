import Experiments
import Measuring
import RialtoClient

/// An extra connection of a trader. It stays connected to a faulty server, and queries that server about items that
/// other servers have reported.
actor SoakAsker {
  private let account: AccountID
  private let kind: any SoakConnection.Type
  private let server: SoakServer
  private let venue: SoakVenue
  private var random: SeededGenerator
  private var connection: (any SoakConnection)?
  private var isOver = false
  private var hasEnded = false
  private var source: SoakHistory.Source { "\(kind.name) at \(server.name)" }

  private init(
    _ account: AccountID, over kind: any SoakConnection.Type, at server: SoakServer, _ venue: SoakVenue,
    random: SeededGenerator
  ) {
    (self.account, self.kind, self.server, self.venue, self.random) = (account, kind, server, venue, random)
  }

  /// Connects each trader in each protocol to one of these servers, and lets all send queries until `fault` returns.
  /// - Parameter rate: the maximum total number of queries per second.
  static func ask(
    _ servers: [SoakServer], of venue: SoakVenue, rate: Int, random: SeededGenerator,
    during fault: () async throws -> Void
  ) async throws {
    var (random, askers) = (random, [SoakAsker]())
    for kind in SoakRun.protocols where servers.contains(where: kind.serves) {
      for account in SoakVenue.traders {
        // The gateway may be using a faulty node.
        let gateway = random.chance(1, of: 3) ? [venue.servers.gateway] : []
        let server = random.one(of: (servers + gateway).filter(kind.serves))
        askers.append(SoakAsker(account, over: kind, at: server, venue, random: random.split()))
      }
    }
    await withDiscardingTaskGroup { group in for asker in askers { group.addTask { await asker.connect() } } }
    try await withThrowingDiscardingTaskGroup { [askers] group in
      for asker in askers { group.addTask { try await asker.run(pause: .seconds(askers.count) / rate) } }
      try await fault()
      for asker in askers { await asker.end() }
      for asker in askers {
        let what = await "the answer to account \(asker.account), \(asker.source)"
        try await wait(for: what, seconds: SoakVenue.patienceSeconds, everyMilliseconds: 20) { await asker.hasEnded }
      }
    }
  }

  private func end() { isOver = true }

  private func run(pause: Duration) async throws {
    var due = ContinuousClock.now + (random.chance(1, of: 3) ? .milliseconds(20) : pause) * random.pick(0...100) / 100
    while !isOver {
      try await Task.sleep(until: min(due, .now + .milliseconds(100)))
      guard .now >= due else { continue }
      if connection == nil { await connect() }
      if let connection, await !askOnce(connection) { continue }
      due = .now + pause * random.pick(0...200) / 100
    }
    await connection.take()?.close()
    hasEnded = true
  }

  private func connect() async {
    let inbox = SoakInbox(account, source: source, nil, venue)
    do { connection = try await kind.init(to: server, key: venue.key(of: account), inbox, venue) } catch {
      if error is MalformedAnswer { venue.recorder.note(error, during: source) }
    }
  }

  /// - Returns: false if the randomly chosen query cannot be sent.
  private func askOnce(_ connection: any SoakConnection) async -> Bool {
    guard let query = venue.reported.query(of: account, venue.market, &random) else { return false }
    // Another protocol may not express the same order.
    if case .resend = query, kind != SoakRun.protocol(of: account) { return false }
    let (topic, asked) = (query.topic, Timing.wallMilliseconds())
    let reply: FaultAnswer.Reply
    do {
      guard let given = try await connection.ask(query) else { return false }
      reply = given
    } catch {
      venue.recorder.note(error, during: "\(account) \(source): \(topic)")
      await self.connection.take()?.close()
      reply = .refused("no answer")
    }
    let answer = FaultAnswer(
      account: account.value, source: source + query.naming, topic: topic, reply: reply, askedMilliseconds: asked,
      answeredMilliseconds: Timing.wallMilliseconds())
    venue.recorder.record(answer, over: kind.name)
    return true
  }
}
