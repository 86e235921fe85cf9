import EventLog
import Primitives

/// The decision on where a forked log must end.
enum BranchChoice: Equatable, Sendable {
  case ends(Head)
  /// Two of them may be final, as far as those who have promised know; or somebody does not know of the fork yet.
  case undecided
  /// Two branches are final. The guarantee of finality is broken beyond repair.
  case irreconcilable
}

extension ViewChange {
  /// A log with two branches, of which it is not known yet which one has to stay: no view can be chosen before.
  public var undecidedFork: (origin: OriginIndex, isBroken: Bool)? {
    guard let proposal = proposer.proposal, proposal.value == nil, proposal.promises.count >= view.majority else {
      return nil
    }
    let heard = proposal.promises.map(\.member)
    for origin in forked where value.isWriter(origin) {
      switch value.branch(of: origin, proposal.promises.map(\.facts), of: heard) {
      case .ends: continue
      case .undecided: return (origin, false)
      case .irreconcilable: return (origin, true)
      }
    }
    return nil
  }
}

extension ViewValue {
  /// A log of which there are two, by its author's doing: the branch that may be final has to stay, and what nobody can
  /// have made final goes.
  ///
  /// A majority has acked any final branch. The author may have acked both; each other member acks one. So a branch can
  /// be final if those who hold it, those who have not promised, and the author make a majority; silent members that
  /// must have acked another final branch do not count. If two branches qualify, or an unreported one does, wait for
  /// more promises: once all others have promised, it is known what they have made final.
  /// - Source: `docs/internals/views.md`, rule 26.
  func branch(of origin: OriginIndex, _ promises: [ViewFacts], of promisers: [OriginIndex]) -> BranchChoice {
    let others = members.count - 1
    var reports: [(report: ForkReport, head: Head)] = []
    var fork: Head?
    for (facts, member) in zip(promises, promisers) where member != origin && contains(member) && !facts.isForgotten {
      let head = acked(origin, in: facts)
      guard let report = facts.forks.first(where: { $0.origin == origin }) else { return .undecided }
      // Each keeps the proof of the earliest fork that it knows; they have to know the same one.
      if let fork, fork != report.before { return .undecided }
      fork = report.before
      reports.append((report, head))
    }
    guard let fork else { return .undecided }
    let silent = others - reports.count
    var branches: [Hash256] = []
    var finals: [Hash256] = []
    var isOld = false
    for (report, _) in reports {
      guard let branch = report.branch else { continue }
      if branch == .zero {
        isOld = true
        continue
      }
      if !branches.contains(branch) { branches.append(branch) }
      if report.isFinal, !finals.contains(branch) { finals.append(branch) }
    }
    if finals.count > 1 { return .irreconcilable }
    // With the author they are a majority: another branch may be final, or more of one that is known.
    if silent > 0, silent + 1 >= view.majority { return .undecided }
    func holders(_ branch: Hash256) -> Int { reports.count { $0.report.branch == branch } }
    var candidates = branches.filter { holders($0) + silent + 1 >= view.majority }
    if let final = finals.first {
      let free = silent - min(silent, max(0, view.majority - 1 - holders(final)))
      candidates = branches.filter { $0 == final || free > 0 && holders($0) + free + 1 >= view.majority }
    }
    // All other members have reported their final branch. A branch that is final only at the author cannot override
    // theirs. If they have none, prefer the author's, so that the results sent to its clients stay true.
    if candidates.count > 1, silent == 0 {
      let reported = finalBranch(of: origin, promises, of: promisers)
      candidates = finals.isEmpty ? candidates.filter { $0 == reported } : finals
    }
    guard candidates.count <= 1 else { return .undecided }
    var end = base[origin.int]
    if candidates.isEmpty, !isOld {
      if fork.sequence > end.sequence { end = fork }
      return .ends(end)
    }
    for (report, head) in reports where head.sequence > end.sequence {
      if report.branch == candidates.first || report.branch == .zero { end = head }
    }
    return .ends(end)
  }

  /// The branch of its own log that an author has made final.
  private func finalBranch(
    of origin: OriginIndex, _ promises: [ViewFacts], of promisers: [OriginIndex]
  ) -> Hash256? {
    guard let index = promisers.firstIndex(of: origin) else { return nil }
    return promises[index].forks.first { $0.origin == origin && $0.isFinal }?.branch
  }
}
