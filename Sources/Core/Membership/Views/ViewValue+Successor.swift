import EventLog
import Primitives

/// How the next view follows from this one, a request, and the promises of a majority.
/// - Source: `docs/internals/views.md`, rule 10.
extension ViewValue {
  /// The value that a proposer chooses when nothing was accepted.
  /// - Parameter promises: of more than half of this view's members.
  /// - Parameter promisers: who made each of them; without it they count as writers.
  /// - Parameter forked: writers that are proven to have signed two batches for one place.
  /// - Returns: nil if the wish cannot be fulfilled: nobody would be left, the writers would be no majority, there is
  ///   no room, or it is not known which one of two logs may be final.
  func successor(
    _ wish: MembershipRequest, promises: [ViewFacts], of promisers: [OriginIndex] = [], forked: [OriginIndex] = []
  ) -> ViewValue? {
    precondition(promises.count >= view.majority, "a majority has promised")
    guard var table = nextTable(promises, of: promisers, forked: forked) else { return nil }
    let rules = max(rules, wish.rules ?? rules)
    let admissions = newAdmissions(wish)
    var members = remainingMembers(wish)
    var writers = members.map(\.origin).filter { rules == .first || writes($0, after: wish) }
    for admission in admissions {
      members.append(ViewMember(origin: OriginIndex(UInt32(table.count)), token: admission.token))
      writers.append(OriginIndex(UInt32(table.count)))
      let origin = Origin(node: admission.publicKey.nodeID, incarnation: UInt32(number + 1))
      table.admit(
        RegisteredOrigin(
          origin: origin, publicKey: admission.publicKey, name: admission.name, leaseRound: admission.leaseRound),
        base: Head(sequence: 0, hash: .zero))
    }
    guard writers.count > members.count / 2, members.count <= Limits.membersMax, table.count <= originsMax,
      number < ViewLimits.numberMax
    else { return nil }
    return ViewValue(
      number: number + 1, members: members, table: table, floor: nextFloor(promises, of: promisers),
      checkpoint: agreedCheckpoint(promises), writers: writers, rules: rules)
  }

  /// The request, with as many of the offers as it takes for the writers to be a majority; nil if all are too few.
  public func completed(_ request: MembershipRequest, with offers: [WriterOffer]) -> MembershipRequest? {
    var request = request
    // Prefer the offers that need no new origin.
    var offers = (offers.filter { $0.token == nil } + offers.filter { $0.token != nil })[...]
    while true {
      let (remaining, admitted) = (remainingMembers(request), newAdmissions(request).count)
      let writers = remaining.count { writes($0.origin, after: request) } + admitted
      if writers > (remaining.count + admitted) / 2 { return request }
      guard let offer = offers.popFirst() else { return nil }
      request.accept(offer, in: self)
    }
  }

  private func writes(_ member: OriginIndex, after wish: MembershipRequest) -> Bool {
    isWriter(member) ? !wish.drops.contains(member) : wish.resumptions.contains(member)
  }

  private func newAdmissions(_ wish: MembershipRequest) -> [Admission] {
    wish.admissions.filter { admission in
      admission.token != .none && admission.name.utf8.count <= Limits.nameBytesMax
        && member(publicKey: admission.publicKey, token: admission.token) == nil
    }
    .sorted(on: \.publicKey.nodeID)
  }

  /// Without those that go, and those that a new origin of their node replaces.
  private func remainingMembers(_ wish: MembershipRequest) -> [ViewMember] {
    let (leavers, keys) = (wish.leavers, newAdmissions(wish).map(\.publicKey))
    return members.filter { !leavers.contains($0.origin) && !keys.contains(origins[$0.origin.int].publicKey) }
  }

  /// For each open log, the most that anybody who promises has acked. Other logs stay as they are.
  private func nextTable(_ promises: [ViewFacts], of promisers: [OriginIndex], forked: [OriginIndex]) -> OriginTable? {
    var table = archivingSealed
    for (index, facts) in promises.enumerated() {
      // If a majority without the author has promised, one of them has acked every final entry of its log. Entries that
      // only the author holds may be ones that nobody else accepts.
      let author = promises.count > view.majority && index < promisers.count ? promisers[index] : nil
      for writer in writers where writer != author {
        let head = acked(writer, in: facts)
        if head.sequence > table.base[writer.int].sequence { table.setBase(of: writer, to: head) }
      }
    }
    for origin in forked where isWriter(origin) {
      guard case .ends(let head) = branch(of: origin, promises, of: promisers) else { return nil }
      table.setBase(of: origin, to: head)
    }
    return table
  }

  /// How much of a listed origin's log a promise in this view reports.
  func acked(_ origin: OriginIndex, in facts: ViewFacts) -> Head {
    table.position(of: origin).flatMap { facts.acks.dropFirst($0).first } ?? Head(sequence: 0, hash: .zero)
  }

  /// Nothing became final above the ceiling of any writer, and every majority has one. The ceilings of others say
  /// nothing: finality did not wait for them.
  private func nextFloor(_ promises: [ViewFacts], of promisers: [OriginIndex]) -> Stamp {
    let ofWriters = promises.indices.filter { $0 >= promisers.count || isWriter(promisers[$0]) }
    return max(floor, ofWriters.map { promises[$0].ceiling }.min() ?? floor)
  }

  /// The newest checkpoint that more than half of the members report alike, and none older than this view's.
  private func agreedCheckpoint(_ promises: [ViewFacts]) -> CheckpointReport? {
    var newest = checkpoint
    for report in promises.flatMap(\.checkpoints) where report.number > (newest?.number ?? 0) {
      let count = promises.count { $0.checkpoints.contains(report) }
      if count >= view.majority { newest = report }
    }
    return newest
  }
}
