import CommandSupport
import Inspect
import Reports
import RialtoClient

/// Finds the wrong side of each difference: by a signature, by a replay of the log, by the nodes' own findings, or else
/// by the majority.
extension ClusterDiff {
  mutating func inspect() async throws -> ClusterVerdict.Inspection {
    try await compareBooksBehindDamagedLogs()
    await blame(differing)
    let judged = pairs.count
    try await compareTwinsOfWrongReplicas()
    await blame(differing.filter { $0 >= judged })
    var inspection = ClusterVerdict.Inspection()
    inspection.incidents = incidents
    inspection.restoreAdvice = restoreAdvice
    let undecided = differing.map { pairs[$0] }.filter(isUnexplained)
    if let pair = undecided.first, let report = pair.report {
      let nodes = names { index in undecided.contains { $0.left == index || $0.right == index } }
      inspection.undecided = (nodes, report.incident(doubt: pair.obstacle))
    }
    let faulty = inspection.faulty + pairs.flatMap { $0.report?.reporting ?? [] }
    inspection.confirmed = names { replays[$0] == true && !isWrong($0) }
    inspection.agreeing = names(where: isCompared).filter { !faulty.contains($0) }
    let isAlone = cluster != nil && participants.count == 1 && participants[0].isRunning && notes.isEmpty
    inspection.notCompared = isAlone ? [] : names { !isCompared($0) && (participants[$0].source == nil || canCompare) }
    inspection.obstacle = obstacle
    return inspection
  }

  func names(where isIncluded: (Int) -> Bool) -> [String] {
    participants.indices.filter(isIncluded).map { participants[$0].name }
  }

  func isCompared(_ index: Int) -> Bool {
    pairs.contains {
      let verdict = $0.report?.searchVerdict
      return ($0.left == index || $0.right == index) && (verdict == .divergent || verdict == .equal && replicaCount > 1)
    }
  }

  /// A node whose peers are down has nobody to be compared with, which their absence explains.
  private var canCompare: Bool { replicaCount > 1 || cluster == nil || participants.allSatisfy { $0.source != nil } }

  private var obstacle: (cause: String, next: String)? {
    if pairs.contains(where: { $0.report?.divergence.left.cluster != $0.report?.divergence.right.cluster }) {
      return ("they belong to different clusters", "name replicas of one cluster")
    }
    if let broken = participants.first(where: { $0.source == nil && $0.directory != nil && $0.damage == nil }) {
      return ("the files of \(broken.name) cannot be opened", "correct the error above, and run `rialto diff` again")
    }
    guard replicaCount < 2, participants.allSatisfy({ $0.source != nil }) else { return nil }
    let directory = participants.compactMap(\.directory).first?.quotedForShell ?? "DIR"
    return ("there is only one replica", "name another one, or check this one with `rialto verify \(directory)`")
  }

  // MARK: Further comparisons

  private var differing: [Int] { pairs.indices.filter { pairs[$0].report?.searchVerdict == .divergent } }

  /// A search ends at its first difference. A node with a damaged log may have a wrong book too.
  private mutating func compareBooksBehindDamagedLogs() async throws {
    var done: [Int] = []
    for pair in differing.map({ pairs[$0] }) where pair.report?.divergence.entry != nil {
      guard let wrong = pair.wrong, !done.contains(wrong), participants[pair.left].isRunning,
        participants[pair.right].isRunning
      else { continue }
      done.append(wrong)
      let books = try await compare(pair.left, pair.right, skipsLogs: true)
      if books.report?.searchVerdict == .divergent { pairs.append(books) }
    }
  }

  /// A replica that is equal to a wrong one may share its fault, or may end before it.
  private mutating func compareTwinsOfWrongReplicas() async throws {
    var done: [Int] = []
    for pair in differing.map({ pairs[$0] }) {
      guard let wrong = pair.wrong, let right = pair.other, !isWrong(right) else { continue }
      for twin in twins(of: wrong) where !isWrong(twin) && twin != right && !done.contains(twin) {
        done.append(twin)
        let found = try await compare(twin, right)
        if found.report?.searchVerdict == .divergent { pairs.append(found) }
      }
    }
  }

  /// The replica, and all that are equal to it.
  private func twins(of index: Int) -> [Int] {
    let equal = pairs.filter { $0.report?.searchVerdict == .equal }
    let groups = [Int](participants.indices).groups { one, other in
      equal.contains { ($0.left, $0.right) == (one, other) || ($0.left, $0.right) == (other, one) }
    }
    return groups.first { $0.contains(index) } ?? []
  }

  // MARK: Who is wrong

  private func isWrong(_ index: Int) -> Bool { differing.contains { pairs[$0].wrong == index } }

  private func isUnexplained(_ pair: Pair) -> Bool {
    pair.report?.culprit == nil && !isWrong(pair.left) && !isWrong(pair.right)
  }

  private mutating func blame(_ indices: [Int]) async {
    let unproven = indices.filter { pairs[$0].report?.isCulpritProven == false }
    for index in unproven { pairs[index].report?.blame(nil) }
    for index in unproven {
      guard let report = pairs[index].report else { continue }
      let sides = [pairs[index].left, pairs[index].right]
      var passes: [Bool?] = []
      var doubt = "each matches a replay of its log"
      for side in sides {
        do { passes.append(try await passesReplay(side, report)) } catch {
          passes.append(nil)
          doubt = "the log cannot be replayed: \(error)"
        }
      }
      if passes == [false, false] { doubt = "neither matches a replay of its log" }
      pairs[index].obstacle = doubt
      if passes[0] != passes[1] {
        pairs[index].report?.blame(passes[0] == false || passes[1] == true ? .left : .right)
      } else if passes[0] != false, let side = outvoted(sides, report) {
        pairs[index].report?.blame(side)
        if !notes.contains(where: { $0.hasSuffix(doubt) }) { notes.append("no replay decides who is wrong: \(doubt)") }
      }
    }
  }

  /// Whether the part of a replica that differs follows from its log.
  /// - Throws: why that is not known.
  private mutating func passesReplay(_ index: Int, _ report: DiffReport) async throws -> Bool {
    let participant = participants[index]
    let hasDamagedLog = differing.contains { pairs[$0].wrong == index && pairs[$0].report?.divergence.entry != nil }
    guard report.divergence.entry == nil, !hasDamagedLog else { throw SearchError("it is damaged") }
    guard report.tables.isEmpty, let node = participant.source as? NodeSource else {
      guard let path = participant.directory else { throw SearchError("only `rialto verify` checks stored rows") }
      let file = try NodeFile(path, genesis: try DataDirectory.genesis(request.genesis, near: path))
      defer { file.store.close() }
      return try Verification.run(file).damages.allSatisfy(\.isMajorityClaim)
    }
    let check = LogReplayCheck(node, report.divergence) { try await node.log(after: $0) }
    // A damaged row of fills shows only to the check that looks for it.
    guard !report.isOfStoredHistory else { return try await check.passes() }
    if let known = replays[index] { return known }
    let hasRightTwin = twins(of: index).contains { replays[$0] == true }
    let passes = hasRightTwin ? true : try await check.passes()
    replays[index] = passes
    return passes
  }

  /// The side that has an incident by the nodes' own word, or else the side outside the majority.
  private func outvoted(_ sides: [Int], _ report: DiffReport) -> Divergence.Culprit? {
    let suspects = report.isOfStoredHistory ? [] : verdict.incidents.filter { $0.isOpen && $0.isOfBook }.map(\.node)
    let isSuspect = sides.map { suspects.contains(participants[$0].name) }
    if isSuspect[0] != isSuspect[1] { return isSuspect[0] ? .left : .right }
    guard cluster?.nodes.contains(where: \.isStoppedByMajority) != true else { return nil }
    let compared = participants.indices.count(where: isCompared)
    let isInMajority = sides.map { twins(of: $0).count > 1 && 2 * twins(of: $0).count > compared }
    return isInMajority[0] == isInMajority[1] ? nil : isInMajority[0] ? .right : .left
  }

  // MARK: Incidents

  /// One pair for each replica and fault; if possible, one whose other side is right.
  var blamed: [Pair] {
    let all = differing.map { pairs[$0] }.filter { $0.report?.culprit != nil }
    var found: [Pair] = []
    for pair in all.filter({ $0.other.map(isWrong) != true }) + all {
      let fault = { (pair: Pair) in [pair.report?.culprit, pair.report?.faultyPart] }
      if !found.contains(where: { fault($0) == fault(pair) }) { found.append(pair) }
    }
    return found
  }

  /// How many replicas have the same wrong checkpoint as this pair's wrong one.
  private func sharing(_ pair: Pair) -> Int {
    guard let hash = pair.report?.wrongCheckpoint else { return 0 }
    return blamed.count { $0.report?.wrongCheckpoint == hash }
  }

  private var incidents: [ClusterVerdict.Incident] {
    let running = participants.indices.filter { !isWrong($0) }.compactMap { participants[$0].source as? NodeSource }
    func place(_ wrong: Participant?) -> DiffReport.Place {
      DiffReport.Place(directory: wrong?.directory, home: wrong?.home, peer: running.first?.address)
    }
    let unreadable = participants.compactMap { participant -> ClusterVerdict.Incident? in
      guard let damage = participant.damage else { return nil }
      var incident = ClusterVerdict.Incident(node: participant.name, reason: damage.reason, cause: damage.cause)
      incident.effect = "not known, because it cannot be compared"
      (incident.step, incident.next) = place(participant).adviceToFetch(for: participant.name)
      return incident
    }
    return unreadable
      + blamed.compactMap { pair in
        pair.report?.incident(at: place(pair.wrong.map { participants[$0] }), isShared: sharing(pair) > 1)
      }
  }

  /// The log holds the majority's wrong hashes for good, and a node that replays it stops. Only a new cluster helps.
  private var restoreAdvice: String? {
    let nodes = cluster?.nodes ?? []
    let stopped = nodes.filter(\.isStoppedByMajority).map(\.name)
    let serving = nodes.filter { $0.reading?.status.serves == true }.map(\.name)
    let wrong = names(where: isWrong)
    let outvoting = blamed.first { 2 * sharing($0) > $0.report?.divergence.left.members ?? .max }
    let stuck = participants.indices.first {
      stopped.contains(participants[$0].name) && serving.allSatisfy(wrong.contains)
    }
    guard let index = outvoting?.other ?? stuck, !isWrong(index) else { return nil }
    let right = participants[index]
    let stop = right.home.map { "`rialto cluster down\($0.option)`" } ?? "stop all nodes"
    let restore = "`rialto restore \(right.directory?.quotedForShell ?? "DIR") --data NEW --unverified`"
    return "waiting does not help, because the wrong nodes are a majority. \(right.name) is right: "
      + (cluster == nil && right.home != nil ? "" : "\(stop), then ") + "create a new cluster from its directory with "
      + restore
  }
}

extension ClusterDiff.Pair {
  /// The participant that is wrong; nil if that is not known, or if an author is at fault.
  var wrong: Int? {
    guard report?.searchVerdict == .divergent else { return nil }
    return report?.divergence.culprit == .left ? left : report?.divergence.culprit == .right ? right : nil
  }

  /// The participant beside the wrong one.
  var other: Int? { wrong.map { $0 == left ? right : left } }
}
