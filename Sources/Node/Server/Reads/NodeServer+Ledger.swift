import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient

/// Serves balances, transfers and listings. They come from the book alone, never from the present or the tables.
extension NodeServer {
  /// An audit works for this long, and then leaves the loop to others for as long.
  private static let auditSlice = TimeAmount.milliseconds(1)

  /// Answers the questions and updates the followers, all from one look at the final book.
  func lookAtLedger(_ questions: [(question: MoneyQuestion, call: ClientCall)]) {
    collectFinal()
    guard replica.healthState.serves else {
      for (_, call) in questions { call.refuse(.rebuilding) }
      return
    }
    guard !questions.isEmpty || followers.awaitsLedger else { return }
    meter.begin(.reads)
    let stamp = replica.finalThrough
    let (reader, unstored) = (ledgerReader(at: stamp), replica.oldestUnstoredTransfer)
    // Sending can close a session, which the replica must hear of. So nothing is sent during the look.
    let answers = replica.withFinalBook { [followers] book in
      followers.look(at: book, stamp: stamp, unstoredFrom: unstored)
      var answers: [Result<MoneyAnswer, RequestRefusal>] = []
      for (question, call) in questions {
        var answer = reader.answer(question, for: call.session.confinement, from: book)
        if case .usage(let account) = question, case .success(.usage(var usage)) = answer {
          usage.openOrders = book.openOrderCount(of: account)
          answer = .success(.usage(usage))
        }
        answers.append(answer)
      }
      return answers
    }
    followers.sendWaiting()
    for (asked, answer) in zip(questions, answers) { asked.call.send(answer) }
  }

  func scheduleAudit(in pause: TimeAmount) {
    loop.scheduleTask(in: pause) { [self] in
      guard !phase.isStopping else { return }
      meter.begin(.audit)
      let began = NIODeadline.now()
      repeat { auditor.step(&replica) } while !auditor.isIdle && .now() < began + Self.auditSlice
      guard auditor.isIdle else { return scheduleAudit(in: Self.auditSlice) }
      wakeReads()
      if reads.gate.count(at: .audited) > 0, auditor.begin() { scheduleAudit(in: Self.auditSlice) }
    }
  }

  func ledgerReader(at stamp: Stamp, for session: ClientSession? = nil) -> LedgerReader {
    let attested = replica.newestAttestedByMajority
    let point = LedgerPoint(key: replica.finalKey, entries: replica.finalEntries, fills: replica.finalFills)
    var reader = LedgerReader(
      stamp: stamp, point: point, attestedThrough: attested == 0 ? .zero : Checkpoint.lastStamp(attested))
    reader.withheldSince = session?.booksPaidOut == true ? nil : payouts.withheldSince
    return reader
  }
}

extension ClientCall {
  func send(_ result: Result<MoneyAnswer, RequestRefusal>) {
    switch result {
    case .success(let found):
      let bytes = found.known(to: session.features).bytes
      answerIfFits(bytes.count <= ClientLimits.inspectionBytesMax ? .record(bytes) : nil)
    case .failure(let refusal): refuse(refusal)
    }
  }
}

/// Answers questions about money from the book.
extension NodeServer {
  /// Answers a question that shares no look at the final book.
  func answer(_ question: MoneyQuestion, _ read: ClientRead, isFinal: Bool) {
    let call = read.call
    // Only a look can count open orders.
    if case .usage = question { return lookAtLedger([(question, call)]) }
    let reader = ledgerReader(at: isFinal ? replica.finalThrough : replica.clockStamp, for: call.session)
    let found = replica.withBook { reader.answer(question, for: call.session.confinement, from: $0) }
    if let unstored = replica.oldestUnstoredTransfer, let stamp = try? found.get().newestTransfer, stamp >= unstored {
      // A new answer could have newer transfers, and wait again. Only a lock that has come meanwhile calls for one.
      let wasWithheld = payouts.withheldSince
      return reads.admit(ReadNeeds(book: .fetching, steps: [.init(.transfersStored, stamp.value)]), call) {
        [self] _ in
        if payouts.withheldSince == wasWithheld { call.send(found) } else { answer(question, read, isFinal: isFinal) }
      }
    }
    if case .success(.transfer(nil)) = found { deny(read) { call.send(found) } } else { call.send(found) }
  }

  func audit(after: Asset?, _ call: ClientCall) {
    reads.admit(ReadNeeds(book: .fetching, steps: [.init(.audited)], patience: nil), call) { [self] _ in
      guard let (assets, stamp) = auditor.result else { return call.refuse(.rebuilding) }
      call.send(.success(LedgerReader.page(of: assets, after: after, at: stamp)))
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
