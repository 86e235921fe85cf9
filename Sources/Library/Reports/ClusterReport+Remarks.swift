import RialtoClient

extension ClusterReport {
  private static let restoreLock =
    "the cluster was restored and may lack withdrawals that were paid out; new withdrawals, payments and funded "
    + "markets wait for `rialto funds reconcile`"

  /// A reconciliation is final, so one node that knows it outweighs those that lag.
  var awaitsReconciliationOfRestore: Bool {
    let ready = nodes.compactMap(\.reading?.status).filter(\.ready)
    return !ready.isEmpty && ready.allSatisfy { $0.awaitsReconciliation && $0.payoutLock == nil }
  }

  /// The problems that the verdict leaves out, and their remedies, a sentence each; the worst first.
  package var remarks: [String] {
    let state = verdict.state
    // Nothing else is of use then, least of all the advice to wait.
    guard state?.reason != .lostDisks, state?.reason != .replaced, state?.reason != .secondCluster else { return [] }
    let statuses = nodes.compactMap(\.reading?.status)
    // The other side of an injected cut may not have been asked. The verdict explains its absence.
    let cut: [String] = state?.reason == .injected ? statuses.flatMap(\.cutFrom) : []
    let named = state?.kind == .locked ? [] : state?.nodes ?? []
    let absent = nodes.filter { $0.reading == nil && state?.kind != .unreachable && !named.contains($0.name) }
      .filter { $0.absence != nil || !cut.contains($0.name) }
    let absences = absent.map { "\($0.name) was not reached: \(cause(ofAbsence: $0)); \(advice(onAbsence: $0))" }
    let unready = statuses.filter { $0.isOutOfService && $0.serves && !$0.isAboutToWrite && !named.contains($0.name) }
    let reasons = unready.map { "\($0.name): \($0.notReadyReason ?? "")" }
    let cuts = state?.kind == .partitioned ? [] : injectedCuts
    let lock = awaitsReconciliationOfRestore && state?.reason != .payouts ? [Self.restoreLock] : []
    var rotation: [String] = []
    if state?.reason != .rotation, let found = Judge(self, .init()).rotation(), let next = found.next {
      rotation = ["\(found.summary): \(next)"]
    }
    let warnings = (writers?.remarks ?? []) + NodeStatus.warnings(of: statuses)
    var other: [String] = []
    if let otherCluster, state?.reason != .otherCluster { other = ["\(otherCluster): \(Judge.otherClusterAdvice)"] }
    return [other, lock, absences, cuts, reasons, rotation, warnings].flatMap(\.self)
  }

  var otherCluster: String? {
    nodes.compactMap { $0.reading?.status.condition.otherCluster }.first.map { "\($0) belongs to another cluster" }
  }

  var oldSecretHolders: [String] {
    Set(nodes.flatMap { $0.reading?.status.condition.oldSecretHolders ?? [] }).sorted(byName: \.self)
  }

  private var injectedCuts: [String] {
    if let oneWayCut { return ["an injected one-way cut: \(oneWayCut)"] }
    return nodes.compactMap(\.reading?.status).filter { !$0.cutFrom.isEmpty }.map {
      "\($0.name) is cut off from \($0.cutFrom.sorted(byName: \.self).joined(separator: ", ")) by an injected fault"
    }
  }
}
