import RialtoClient

/// Checks the exported transfers against the requests, and the lists of transfers against the export.
struct TransferChecker {
  private let history: SoakHistory
  private let tables: ExportedHistory
  private(set) var violations: [SoakViolation] = []

  init(_ history: SoakHistory, _ tables: ExportedHistory) {
    (self.history, self.tables) = (history, tables)
    for (id, uses) in tables.transfersByID { check(id, uses) }
    for (id, sent) in history.transfers where sent.fate == .done {
      let (booked, due) = (tables.transfersByID[id]?.count(where: \.isDone) ?? 0, 1 + history.reuses[id, default: 0])
      if booked < due { report(.lost, "transfer \(id) was done \(due.counted("time")), and the export has \(booked)") }
    }
    for list in history.transferLists { check(list) }
  }

  private mutating func report(_ rule: SoakViolation.Rule, _ text: String) {
    violations.append(SoakViolation(rule: rule, text: text))
  }

  private mutating func check(_ id: String, _ uses: [ExportedHistory.TransferRow]) {
    for (first, next) in zip(uses, uses.dropFirst()) {
      let age = next.milliseconds - min(next.milliseconds, first.milliseconds)
      if age <= history.retentionMilliseconds ?? .max {
        report(.doubled, "transfer \(id) is decided again after \(age.grouped) ms, before its id has expired")
      }
    }
    for (index, use) in uses.enumerated() where use.isDone {
      guard let sent = history.transfers[id] else {
        return report(.unasked, "nobody has sent transfer \(id): \(use.terms)")
      }
      let accounts = [sent.transfer.from, sent.transfer.to].map { $0?.description ?? "" }
      // A refusal does not outlast the id.
      if sent.fate == .refused && index == 0
        || use.terms != accounts + ["\(sent.transfer.asset)", "\(sent.transfer.amount)"]
      {
        report(.changed, "transfer \(id) of \(sent.transfer.amount) was \(sent.fate), and is booked as \(use.terms)")
      }
    }
  }

  /// A list may lack only the newest transfers, and the last one may lack none.
  private mutating func check(_ list: SoakHistory.TransferList) {
    let own = tables.transfers.filter { $0.concerns(list.account) }
      .map { SoakHistory.TransferList.Item(id: $0.id, milliseconds: $0.milliseconds, isDone: $0.isDone) }
    let name = "the list of transfers of account \(list.account) at \(list.source)"
    for index in 0..<(list.isLast ? max(own.count, list.items.count) : list.items.count) {
      let (listed, exported) = (list.items.dropFirst(index).first, own.dropFirst(index).first)
      guard listed != exported else { continue }
      let texts = [listed, exported].map { $0.map { "\($0)" } ?? "nothing" }
      return report(.changed, "\(name) has \(texts[0]) where the export has \(texts[1])")
    }
  }
}
