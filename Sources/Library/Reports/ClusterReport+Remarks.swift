import RialtoClient

extension ClusterReport {
  private static let restoreLock =
    "the cluster was restored and may lack withdrawals that were paid out; new withdrawals, payments and funded "
    + "markets wait for `rialto funds reconcile`"

  /// The problems that the verdict leaves out, and their remedies, a sentence each; the worst first.
  package var remarks: [String] {
    // Nothing else is of use then, least of all the advice to wait.
    guard verdict.reason != .lostDisks, verdict.reason != .replaced else { return [] }
    let statuses = nodes.compactMap(\.reading?.status)
    let lock = verdict.reason == .payouts ? nil : statuses.compactMap(\.payoutLock).first
    let isRestored = statuses.contains { $0.awaitsReconciliation && $0.ready && $0.payoutLock == nil }
    let locks = [lock, isRestored ? Self.restoreLock : nil].compactMap(\.self)
    // The other side of an injected cut may not have been asked. The verdict explains its absence.
    let cut: [String] = verdict.reason == .injected ? statuses.flatMap(\.cutFrom) : []
    let absent = nodes.filter { $0.reading == nil && verdict.kind != .unreachable && !verdict.nodes.contains($0.name) }
      .filter { $0.absence != nil || !cut.contains($0.name) }
    let absences = absent.map { "\($0.name) was not reached: \(cause(ofAbsence: $0)); \(advice(onAbsence: $0))" }
    let others = statuses.filter { !verdict.nodes.contains($0.name) || verdict.kind == .locked || verdict.isGood }
    let unready = others.filter { $0.isOutOfService && !$0.isAboutToWrite }
    let faults = others.filter { $0.findingsOpen > 0 }.map {
      "\($0.name) has \($0.findingsOpen.counted("open finding")): see `rialto findings`"
    }
    let cuts = statuses.filter { !$0.cutFrom.isEmpty && verdict.kind != .partitioned }.map {
      "\($0.name) is cut off from \($0.cutFrom.sorted(byName: \.self).joined(separator: ", ")) by an injected fault"
    }
    let reasons = unready.map { "\($0.name): \($0.notReadyReason ?? "")" }
    return [locks, absences, faults, cuts, reasons, writers?.remarks ?? [], NodeStatus.warnings(of: statuses)]
      .flatMap(\.self)
  }
}
