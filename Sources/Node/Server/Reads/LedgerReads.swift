import EventLog
import NIOCore
import Replica
import RialtoClient

/// Serves balances, transfers and listings. They are read from the book; only forgotten transfers come from the history
/// tables.
///
/// Waiting reads share one access to the final book. Pauses between two accesses limit the share of the node's time
/// that these reads consume.
final class LedgerReads: NodePart {
  /// The pause after a read of the final book, as a multiple of the time that the read took.
  private static let restFactor: Int64 = 9

  let driver: ReplicaDriver
  private let payouts: PayoutLock
  private let followers: FinalSubscriptions
  private let reads: Gatekeeper
  private let quorum: QuorumReads
  private let hashReads: BookHashReads
  private let auditor: FundsAuditor
  private let forgotten: ForgottenTransferReads
  private var restEnd = NIODeadline.distantPast
  /// The queries that were admitted to the current shared read of the final book.
  private var queries: [(query: MoneyQuery, call: ClientCall)] = []

  init(
    _ driver: ReplicaDriver, _ payouts: PayoutLock, _ followers: FinalSubscriptions, _ reads: Gatekeeper,
    _ quorum: QuorumReads, _ hashReads: BookHashReads, _ auditor: FundsAuditor, _ forgotten: ForgottenTransferReads
  ) {
    self.forgotten = forgotten
    (self.driver, self.payouts, self.followers) = (driver, payouts, followers)
    (self.reads, self.quorum, self.hashReads, self.auditor) = (reads, quorum, hashReads, auditor)
  }

  /// Adds a query to the current shared read of the final book.
  func addToLook(_ query: MoneyQuery, _ call: ClientCall) { queries.append((query, call)) }

  /// Answers the queries and updates the subscribers, all from one read of the final book.
  private func lookAtLedger(_ queries: [(query: MoneyQuery, call: ClientCall)]) {
    guard replica.healthState.serves else {
      for (_, call) in queries { call.refuse(.rebuilding) }
      return
    }
    guard !queries.isEmpty || followers.awaitsLedger else { return }
    driver.meter.begin(.reads)
    let stamp = replica.finalThrough
    let (reader, unstored) = (ledgerReader(at: stamp), replica.oldestUnstoredTransfer)
    // Sending can close a session, and the replica must be notified of that. So send nothing while reading the book.
    replica.noteRead()
    let answers = replica.withFinalBook { [followers] book in
      followers.look(at: book, stamp: stamp, unstoredFrom: unstored)
      var answers: [Result<MoneyAnswer, RequestRefusal>] = []
      for (query, call) in queries {
        var answer = reader.answer(query, for: call.session.confinement, from: book)
        if case .usage(let account) = query, case .success(.usage(var usage)) = answer {
          usage.openOrders = book.openOrderCount(of: account)
          answer = .success(.usage(usage))
        }
        answers.append(answer)
      }
      return answers
    }
    followers.sendWaiting()
    for (asked, answer) in zip(queries, answers) { asked.call.send(answer) }
  }

  private func ledgerReader(at stamp: Stamp, for session: ClientSession? = nil) -> LedgerReader {
    let attested = replica.newestAttestedByMajority
    let point = LedgerPoint(key: replica.finalKey, entries: replica.finalEntries, fills: replica.finalFills)
    return LedgerReader(
      stamp: stamp, point: point, attestedThrough: attested == 0 ? .zero : Checkpoint.lastStamp(attested),
      withheldSince: session?.booksPaidOut == true ? nil : payouts.withheldSince)
  }

  /// Answers a query on its own, outside the shared read of the final book.
  func answer(_ query: MoneyQuery, _ read: ClientRead, isFinal: Bool) {
    let call = read.call
    // Counting open orders requires a read of the final book.
    if case .usage = query { return lookAtLedger([(query, call)]) }
    let reader = ledgerReader(at: isFinal ? replica.finalThrough : replica.clockStamp, for: call.session)
    let found = replica.withBook { reader.answer(query, for: call.session.confinement, from: $0) }
    guard
      let search = replica.withBook({ reader.search(completing: query, for: call.session.confinement, found, $0) })
    else {
      return send(found, to: query, read, isFinal: isFinal)
    }
    forgotten.run(search, read) { [self] older in
      // Payouts may have been locked meanwhile.
      let reader = ledgerReader(at: replica.finalThrough, for: call.session)
      send(reader.answer(query, for: call.session.confinement, found, older), to: query, read, isFinal: isFinal)
    }
  }

  private func send(
    _ found: Result<MoneyAnswer, RequestRefusal>, to query: MoneyQuery, _ read: ClientRead, isFinal: Bool
  ) {
    let call = read.call
    if let unstored = replica.oldestUnstoredTransfer, let stamp = try? found.get().newestTransfer, stamp >= unstored {
      // A recomputed answer could include newer transfers and wait again. So recompute only if the payout lock changed.
      let wasWithheld = payouts.withheldSince
      return reads.admit(ReadNeeds(book: .fetching, steps: [.init(.transfersStored, stamp.value)]), call) {
        [self] _ in
        if payouts.withheldSince == wasWithheld { call.send(found) } else { answer(query, read, isFinal: isFinal) }
      }
    }
    if case .success(.transfer(nil)) = found { quorum.deny(read) { call.send(found) } } else { call.send(found) }
  }

  func audit(after: Asset?, _ call: ClientCall) {
    reads.admit(ReadNeeds(book: .fetching, steps: [.init(.audited)], patience: nil), call) { [self] _ in
      guard let (assets, stamp) = auditor.result else { return call.refuse(.rebuilding) }
      call.send(.success(LedgerReader.page(of: assets, after: after, at: stamp)))
    }
  }

  /// Serves the reads and subscribers that wait for the final book, unless paused. Called in every event-loop
  /// iteration.
  func lookIfDue() {
    // Without a tentative tail, reading the final book is cheap, so subscribers need not wait for the pause to end.
    if followers.awaitsLedger, !replica.hasTentative { lookAtLedger([]) }
    let waiting = reads.gate.count(at: .levelsLook) + reads.gate.count(at: .ledgerLook)
    // Reading the final book would mark the tentative tail's changes for hashing again.
    guard waiting > 0 || followers.awaitsLedger, !hashReads.pausesMatching else { return }
    let start = NIODeadline.now()
    guard start >= restEnd else { return }
    reads.serve(.levelsLook)
    reads.serve(.ledgerLook)
    lookAtLedger(exchange(&queries, with: []))
    let end = NIODeadline.now()
    restEnd = end + (end - start) * Self.restFactor
  }
}

extension ClientCall {
  fileprivate func send(_ result: Result<MoneyAnswer, RequestRefusal>) {
    switch result {
    case .success(let found): answerIfFits(record: found.bytes)
    case .failure(let refusal): refuse(refusal)
    }
  }
}

extension MoneyAnswer {
  fileprivate var newestTransfer: Stamp? {
    switch self {
    case .transfer(let record): record?.stamp
    case .transfers(let page): page.records.first?.stamp
    default: nil
    }
  }
}
