import NIOCore
import NIOPosix
import Synchronization

/// How suitable a node is for a client. The cases are ordered from worst to best.
enum NodeFitness: Comparable, Sendable {
  case silent
  /// The node only reports its status.
  case answers
  /// Its answers may be out of date.
  case stale
  case reads
  /// It refuses new orders, but cancels become final there.
  case cancels
  /// Orders become final there.
  case ready
}

/// A node's condition, as reported over one connection to it.
///
/// It is a class because a status is large: each copy of a status compiles to kilobytes of code.
final class NodeCondition: Sendable {
  let fitness: NodeFitness
  /// Why it is not ready.
  let reason: String
  /// It is not ready only because it is an observer.
  let observes: Bool
  let status: NodeStatus?

  @inline(never) init(fitness: NodeFitness, reason: String = "") {
    (self.fitness, self.reason, observes, status) = (fitness, reason, false, nil)
  }

  @inline(never) private init(_ status: NodeStatus) {
    self.status = status
    if let cause = status.staleness, status.serves {
      (fitness, reason, observes) = (.stale, status.notReadyReason ?? cause, false)
    } else if let obstacle = status.notReadyReason {
      fitness = status.takesOnlyCancels ? .cancels : status.serves ? .reads : .answers
      reason = obstacle
      observes = !status.takesOnlyCancels && !status.isOutOfService && !status.isFinalityStopped
    } else {
      (fitness, reason, observes) = (.ready, "", false)
    }
  }

  /// Queries the node. A node that answers a ping but withholds its status counts as ready.
  static func of(_ client: RialtoClient, timeoutMilliseconds: Int64) async -> NodeCondition {
    // The status may wait behind this client's own requests. A ping does not.
    let ping = Task { try await client.ping() }
    let query = Task { NodeCondition(try await client.briefStatus()) }
    let timer = Task {
      try await Task.sleep(for: .milliseconds(timeoutMilliseconds))
      ping.cancel()
      query.cancel()
    }
    defer { timer.cancel() }
    do {
      return try await query.value
    } catch ClientError.requestRefused(let refusal) where refusal.blamesNode {
      return NodeCondition(fitness: .answers, reason: refusal.text)
    } catch {
      if case .success = await ping.result, !client.isClosed { return NodeCondition(fitness: .ready) }
      return NodeCondition(fitness: .silent, reason: "no answer within \(timeoutMilliseconds) ms")
    }
  }
}

/// Connects to all addresses in a list concurrently, and collects the nodes as they answer.
package struct NodeSearch: Sendable {
  package typealias Connect = @Sendable (Address) async throws(ClientError) -> RialtoClient
  typealias Resolve = @Sendable (Address) async -> [Address]

  struct Candidate: Sendable {
    /// The position of its name in the list.
    let position: Int
    let client: RialtoClient
    let condition: NodeCondition
  }

  struct Findings: Sendable {
    /// In the order of their answers.
    var candidates: [Candidate] = []
    var failures: [(position: Int, error: ClientError)] = []
    /// By position in the list, the lookups and attempts that are in progress.
    var running: [Int]

    var isComplete: Bool { running.allSatisfy { $0 == 0 } }

    /// The fittest node; among equals, the first of the list.
    var best: Candidate? {
      candidates.min { ($1.condition.fitness, $0.position) < ($0.condition.fitness, $1.position) }
    }

    /// A refusal says more than a closed port. Among equals, the last of the list.
    var failure: ClientError? {
      func rank(_ error: ClientError) -> Int { if case .refused = error { 1 } else { 0 } }
      return failures.max { (rank($0.error), $0.position) < (rank($1.error), $1.position) }?.error
    }
  }

  private final class Board: Sendable {
    let findings: Mutex<Findings>
    init(names: Int) { findings = Mutex(Findings(running: Array(repeating: 1, count: names))) }
  }

  /// Once a node is ready, those before it in the list have this long to answer.
  private static let earlierMilliseconds: Int64 = 1_000
  /// Once a node is chosen, the others have this long to show which cluster they belong to.
  private static let othersMilliseconds: Int64 = 300

  private let board: Board

  /// Starts the search. Connections that nobody takes close when the search is released and their attempts have ended.
  /// - Parameter trustsOnlyNode: asks for no status if there is only one address.
  init(
    _ addresses: [Address], statusMilliseconds: Int64, trustsOnlyNode: Bool = false,
    resolve: @escaping Resolve = addresses(of:), connect: @escaping Connect
  ) {
    let board = Board(names: addresses.count)
    self.board = board
    for (position, given) in addresses.enumerated() {
      Task {
        let places = await resolve(given)
        board.findings.withLock { $0.running[position] = places.count }
        let isOnlyOne = addresses.count == 1 && places.count == 1
        let timeout = trustsOnlyNode && isOnlyOne ? nil : statusMilliseconds
        for place in places {
          Task {
            let result = await Self.attempt(place, position, statusMilliseconds: timeout, connect)
            board.findings.withLock { findings in
              findings.running[position] -= 1
              switch result {
              case .success(let candidate): findings.candidates.append(candidate)
              case .failure(let error): findings.failures.append((position, error.naming(given)))
              }
            }
          }
        }
      }
    }
  }

  private static func attempt(
    _ place: Address, _ position: Int, statusMilliseconds: Int64?, _ connect: Connect
  ) async -> Result<Candidate, ClientError> {
    do throws(ClientError) {
      let client = try await connect(place)
      var condition = NodeCondition(fitness: .ready)
      if let statusMilliseconds { condition = await .of(client, timeoutMilliseconds: statusMilliseconds) }
      if let end = client.link.outbox.endReason { throw .connectFailed(place, reason: end.cause) }
      return .success(Candidate(position: position, client: client, condition: condition))
    } catch {
      return .failure(error)
    }
  }

  /// Waits until the findings are enough, all attempts have ended, the time is up, or the task is cancelled.
  @discardableResult
  func wait(milliseconds: Int64? = nil, until isEnough: (Findings) -> Bool) async -> Findings {
    let start = ContinuousClock.now
    while true {
      let (findings, waited) = (board.findings.withLock { $0 }, start.duration(to: .now))
      let isLate = milliseconds.map { waited >= .milliseconds($0) } ?? false
      if isEnough(findings) || findings.isComplete || isLate || Task.isCancelled { return findings }
      try? await Task.sleep(for: waited < .milliseconds(50) ? .microseconds(500) : .milliseconds(10))
    }
  }

  /// Connects to the first ready node of a list, or else to the fittest one.
  /// - Throws: if no node answers; `refused` with `cluster` if nodes of two clusters do.
  /// - Precondition: there is an address.
  package static func choose(
    among addresses: [Address], statusMilliseconds: Int64 = 5_000, connect: @escaping Connect
  ) async throws(ClientError) -> RialtoClient {
    try await NodeSearch(addresses, statusMilliseconds: statusMilliseconds, trustsOnlyNode: true, connect: connect)
      .choice()
  }

  /// Gives the nodes before the best one in the list a moment to answer.
  @discardableResult
  func waitForEarlier() async -> Findings {
    await wait(milliseconds: Self.earlierMilliseconds) {
      $0.running[..<($0.best?.position ?? 0)].allSatisfy { $0 == 0 }
    }
  }

  func choice() async throws(ClientError) -> RialtoClient {
    await wait { $0.best?.condition.fitness == .ready }
    await waitForEarlier()
    let findings = await wait(milliseconds: Self.othersMilliseconds) { _ in false }
    guard !Task.isCancelled else { throw .cancelled }
    guard let best = findings.best else { throw findings.failure ?? .cancelled }
    if let other = findings.candidates.first(where: { $0.client.clusterID != best.client.clusterID }) {
      let names = [best, other].sorted(on: \.position).map {
        "\($0.client.welcome.nodeName) (\($0.client.address))"
      }
      throw .refused(Refusal(.cluster, "\(names[0]) and \(names[1]) belong to different clusters"))
    }
    return best.client
  }

  /// The IP addresses of a name that has several; otherwise the address itself.
  @Sendable package static func addresses(of address: Address) async -> [Address] {
    guard IPAddress(address.host) == nil else { return [address] }
    // If the lookup fails, the attempt to connect says why.
    let places = (try? await NIOThreadPool.singleton.runIfActive { try address.lookUp() }) ?? []
    let hosts = places.compactMap(\.ipAddress).prefix(ClientLimits.addressesPerNameMax)
    return hosts.count > 1 ? hosts.map { Address(host: $0, port: address.port) } : [address]
  }
}

extension ClientError {
  /// Names the address as the caller wrote it.
  fileprivate func naming(_ given: Address) -> ClientError {
    if case .connectFailed(_, let reason) = self { return .connectFailed(given, reason: reason) }
    if case .connectTimedOut(_, let waited) = self { return .connectTimedOut(given, milliseconds: waited) }
    return self
  }
}
