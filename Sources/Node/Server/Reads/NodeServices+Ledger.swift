import OrderBook
import Primitives
import Replica
import RialtoClient

/// Answers questions about money from the book.
extension NodeServices {
  /// Answers a question that shares no look at the final book.
  func answer(_ question: MoneyQuestion, _ read: ClientRead, isFinal: Bool) {
    let call = read.call
    // Only a look can count open orders.
    if case .usage = question { return server.lookAtLedger([(question, call)]) }
    let reader = server.ledgerReader(at: isFinal ? replica.finalThrough : replica.clockStamp, for: call.session)
    let found = replica.withBook { reader.answer(question, for: call.session.confinement, from: $0) }
    if let unstored = replica.oldestUnstoredTransfer, let stamp = try? found.get().newestTransfer, stamp >= unstored {
      // A new answer could have newer transfers, and wait again. Only a lock that has come meanwhile calls for one.
      let wasWithheld = server.withheldSince
      return server.reads.admit(ReadNeeds(book: .fetching, steps: [.init(.transfersStored, stamp.value)]), call) {
        [self] _ in
        if server.withheldSince == wasWithheld { call.send(found) } else { answer(question, read, isFinal: isFinal) }
      }
    }
    if case .success(.transfer(nil)) = found { deny(read) { call.send(found) } } else { call.send(found) }
  }

  func audit(after: Asset?, _ call: ClientCall) {
    server.reads.admit(ReadNeeds(book: .fetching, steps: [.init(.audited)], patience: nil), call) { [self] _ in
      guard let (assets, stamp) = server.auditor.result else { return call.refuse(.rebuilding) }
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
