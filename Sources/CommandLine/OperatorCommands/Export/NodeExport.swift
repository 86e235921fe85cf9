import ArgumentParser
import CommandSupport
import Exporting
import RialtoClient

/// Exports rows from running nodes. It uses one node while that node delivers rows, and then fails over to the others
/// in round robin.
///
/// It does not use `ReconnectPolicy`, which chooses a node that accepts orders. An export needs a node whose history
/// tables have the next rows, and only a request with the cursor reveals that.
final class NodeExport {
  /// The pause after a page that leaves nothing to fetch, and after a round in which every node failed.
  private static let pauseMilliseconds = 200
  /// How long nodes get to catch up with a cursor or with their cluster, unless the export follows.
  private static let patienceSeconds = 5
  /// A node whose tables do not advance for this long is left.
  private static let standstillSeconds = 30

  private struct Failure: Error {
    enum Kind {
      /// Another try would fail, too.
      case lasting
      /// The node is down, or failed.
      case outage
      /// The node may catch up in a moment.
      case lag
      /// The node has given all the rows that it can, but its cluster may have more.
      case stall
    }

    let kind: Kind
    let error: CommandError
  }

  private let addresses: [Address]
  private let resolve: @Sendable (Address) async -> [Address]
  private let sink: ExportSink
  private let follows: Bool
  /// The first node that answered. All others must be of its cluster.
  private var first: (address: Address, cluster: Hash256)?
  /// Without `follows`, the export ends once it is complete through this timestamp.
  private var goal: Stamp?
  private var completeThrough = Stamp.zero
  /// Each address's last failure since the last progress.
  private var failures: [Address: Failure] = [:]
  /// The message last shown for each address, so that retries do not repeat it.
  private var shown: [Address: String] = [:]
  private var lastProgress = ContinuousClock.now

  init(
    _ addresses: [Address], _ sink: ExportSink, follows: Bool,
    resolve: @escaping @Sendable (Address) async -> [Address] = NodeSearch.addresses(of:)
  ) {
    (self.addresses, self.sink, self.follows, self.resolve) = (addresses, sink, follows, resolve)
  }

  func run() async throws {
    while true {
      // A name may stand for several nodes, and for others in the next round.
      let places = Array(try await addresses.mapAtOnce(resolve).joined())
      for index in places {
        do {
          return try await export(from: index)
        } catch let failure as Failure {
          failures[index] = failure
          try giveUpIfHopeless(at: places)
          if sink.hasBegun, follows || places.count > 1 {
            show("\(failure.error.message); retrying after \(sink.query.after)", once: failure.error.message, index)
          }
        }
      }
      if places.allSatisfy({ failures[$0] != nil }) { try await pause() }
    }
  }

  private func show(_ line: String, once cause: String, _ address: Address) {
    if shown.updateValue(cause, forKey: address) != cause { sink.note(line) }
  }

  private func giveUpIfHopeless(at places: [Address]) throws {
    let all = places.compactMap { failures[$0] }
    guard all.count == places.count else { return }
    let stalled = all.first { $0.kind == .stall }
    if follows, sink.hasBegun, all.contains(where: { $0.kind != .lasting }) { return }
    let mayCatchUp = stalled != nil || all.contains { $0.kind == .lag }
    if mayCatchUp, .now - lastProgress < .seconds(Self.patienceSeconds) { return }
    sink.endProgress()
    if let stalled { throw ExitCode.notGood(stalled.error.message, advice: stalled.error.advice) }
    // A node that answered says most.
    let main = all.first { $0.kind != .outage } ?? all[0]
    let resume = sink.hasBegun ? "The export stopped; resume it with --after \(sink.query.after)." : nil
    let advice = [main.error.advice, resume].compactMap(\.self).joined(separator: " ")
    throw CommandError(
      main.error.message, quoted: all.map(\.error.message).filter { $0 != main.error.message },
      advice: advice.isEmpty ? nil : advice)
  }

  private func pause() async throws {
    try sink.checkReader()
    try await Task.sleep(for: .milliseconds(Self.pauseMilliseconds))
  }

  // MARK: One node

  /// Returns when the export is complete.
  /// - Throws: `Failure` if another node should be tried.
  private func export(from address: Address) async throws {
    let client: RialtoClient
    do { client = try await NodeConnector.connect(to: address, account: NodeConnector.ownAccount) } catch {
      throw Self.failure(error, at: "\(address)")
    }
    let name = "\(client.welcome.nodeName) (\(address))"
    let first = first ?? (address, client.clusterID)
    self.first = first
    guard first.cluster == client.clusterID else {
      throw CommandError(
        "\(name) belongs to another cluster than \(first.address) did; the export stopped at \(sink.query.after)",
        advice: "Give --to the nodes of one cluster only. After a restore, run the export again with --after.")
    }
    let (arrival, pager) = (ContinuousClock.now, ExportPager(client))
    while true {
      let page = try await nextPage(pager, name)
      try sink.writePage(page)
      let (keepsUp, isDrained) = (page.stall.isEmpty, page.completeThrough >= page.finalStamp)
      if !page.text.isEmpty || page.completeThrough > completeThrough || keepsUp && isDrained {
        if keepsUp, !shown.isEmpty {
          sink.note("continuing at \(name)")
          shown = [:]
        }
        (failures, lastProgress, completeThrough) = ([:], .now, max(completeThrough, page.completeThrough))
      }
      if keepsUp { goal = goal ?? page.finalStamp }
      if !follows, let goal, completeThrough >= goal { return }
      if page.hasMore { continue }
      // Its tables may never get the rest, as on a full disk.
      if !keepsUp { throw Self.stall("\(name) may lack the newest rows: \(page.stall)") }
      let waited = ContinuousClock.now - max(arrival, lastProgress)
      guard waited < .seconds(Self.standstillSeconds) else {
        throw Self.stall("the history tables of \(name) do not advance; see `rialto status`")
      }
      if waited > .seconds(Self.patienceSeconds) {
        show(
          "waiting for the history tables of \(name), which lack final rows; see `rialto status`", once: "tables",
          address)
      }
      try await pause()
    }
  }

  private func nextPage(_ pager: ExportPager, _ name: String) async throws -> ExportPage {
    while true {
      let answer: ExportAnswer
      do { answer = try await pager.answer(sink.query) } catch {
        throw Self.failure(error, at: name)
      }
      if case .page(let page) = answer { return page }
      if case .searching(let mark) = answer { sink.resumeSearch(at: mark) }
      guard let problem = sink.problem(answer, at: name) else { continue }
      switch answer {
      case .diverged: throw problem
      case .behind, .beyond: throw Failure(kind: .lag, error: problem)
      case .page, .searching, .begins, .incomplete: throw Failure(kind: .lasting, error: problem)
      }
    }
  }

  private static func stall(_ message: String) -> Failure {
    Failure(kind: .stall, error: CommandError(message, advice: "Resume later with --after and the last row's cursor."))
  }

  private static func failure(_ error: any Error, at name: String) -> Failure {
    func failure(_ kind: Failure.Kind, _ text: String) -> Failure { Failure(kind: kind, error: CommandError(text)) }
    switch error as? ClientError {
    case .requestRefused(let refusal)?:
      return failure(
        [.wrongAccount, .unsupported].contains(refusal.cause) ? .lasting : .lag, "\(name) refused: \(refusal.text)")
    case .refused(let refusal)?:
      return failure([.badProof, .version].contains(refusal.code) ? .lasting : .outage, "\(name): \(error)")
    case .connectFailed(_, let reason)?: return failure(.outage, "cannot connect to \(name): \(reason)")
    case .connectTimedOut?, .timedOut?: return failure(.outage, "\(name) does not answer")
    case .connectionLost(let reason)?, .goodbye(let reason)?:
      return failure(.outage, "lost the connection to \(name): \(reason)")
    default: return failure(.outage, "\(name): \(error)")
    }
  }
}
