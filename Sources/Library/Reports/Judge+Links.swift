import RialtoClient

/// The rules about nodes that are cut off, or that do not answer.
extension Judge {
  static let healAdvice = "`rialto cluster heal` ends the partition"

  func partition() -> ClusterVerdict? {
    let members = up.filter { !$0.status.isObserver && !($0.status.isStarting && $0.status.cutFrom.isEmpty) }
    let sides = members.groups { $0.status.isConnected(to: $1.status) || $1.status.isConnected(to: $0.status) }
    var isolated = sides.dropFirst().joined().sorted().map { members[$0].node }
    // The other side of an injected cut may not have been asked.
    let cut = members.flatMap(\.status.cutFrom)
    let unasked = report.nodes.filter {
      $0.isMissing && $0.absence == nil && $0.reading == nil && cut.contains($0.name)
    }
    let isStopped = !up.isEmpty && hasNoQuorum(sides.first?.count ?? 0, isComplete: unasked.isEmpty)
    if isolated.isEmpty, !unasked.isEmpty { isolated = isStopped ? members.map(\.node) : unasked }
    guard let first = isolated.first else { return nil }
    let isInjected = !cut.isEmpty
    var verdict = ClusterVerdict(.partitioned, isInjected ? .injected : .network, nodes: isolated.map(label))
    verdict.since = lastSign(of: first)
    let deaf = report.oneWayCut
    verdict.summary =
      verdict.nodes.subject("is", "are") + (deaf == nil ? " cut off" : " cut off one way") + sinceText(verdict.since)
    verdict.cause =
      deaf.map { "an injected one-way partition: \($0)" }
      ?? (isInjected ? "an injected partition" : "a partition: the nodes run, but have no connection to each other")
    let isEverywhere = isStopped && unasked.isEmpty
    verdict.impact = isEverywhere ? .noQuorum : .tentative
    verdict.effect =
      isEverywhere
      ? "no side has a quorum, so finality has stopped"
      : "no order becomes final at \(verdict.nodes.listed), and reads there may be out of date"
    verdict.step = .reconnect
    verdict.next = isInjected ? Self.healAdvice : "repair the network between the nodes"
    return verdict
  }

  /// - Parameter isComplete: whether `count` covers every member that runs. Otherwise only the nodes can tell.
  private func hasNoQuorum(_ count: Int, isComplete: Bool) -> Bool {
    if up.allSatisfy(\.status.isFinalityStopped) { return true }
    guard let size = report.writers?.members.count else { return false }
    if isComplete, report.isWhole { return 2 * count <= size }
    return up.allSatisfy { 2 * (1 + $0.status.peers.count(where: \.connected)) <= size }
  }

  func unreachable() -> ClusterVerdict? {
    let absent = report.nodes.filter { $0.reading == nil }
    guard let first = absent.first else { return nil }
    let reason = report.absence(of: first)
    var verdict = ClusterVerdict(.unreachable, reason, nodes: absent.map(label))
    let (singular, plural) = Self.words(absent.allSatisfy { report.absence(of: $0) == reason } ? reason : .noAddress)
    // Without a quorum, nobody records when a further node went.
    let signs = absent.compactMap { lastSign(of: $0) }
    verdict.since = signs.count == absent.count ? signs.max() : nil
    verdict.summary =
      up.isEmpty ? "no node answers" : verdict.nodes.subject(singular, plural) + sinceText(verdict.since)
    verdict.cause = absent.map { (absent.count > 1 ? label($0) + ": " : "") + report.cause(ofAbsence: $0) }
      .joined(separator: "; ")
    verdict.next = absent.map(report.advice(onAbsence:)).joined(separator: "; ")
    verdict.step = reason == .down ? .restart : reason == .paused ? .resume : .check
    // A node that refuses this command, or that it cannot dial, may well be at work.
    let gone = absent.filter { $0.isMember && ![.refused, .noAddress].contains(report.absence(of: $0)) }
    guard !up.isEmpty, !gone.isEmpty else { return verdict }
    let size = report.writers?.members.count ?? 0
    if 2 * (size - gone.count) <= size || up.allSatisfy(\.status.isFinalityStopped) {
      (verdict.impact, verdict.effect) = (.noQuorum, "no quorum remains, so finality has stopped")
      verdict.next? += "; if their disks are gone for good, see `rialto restore --help`"
    } else {
      (verdict.impact, verdict.effect) = (ClusterVerdict.Impact.none, "the others have a quorum, and continue")
    }
    return verdict
  }

  private static func words(_ reason: ClusterVerdict.Reason) -> (String, String) {
    let words: [ClusterVerdict.Reason: (String, String)] = [
      .down: ("is down", "are down"), .paused: ("is paused", "are paused"),
      .silent: ("is down or cut off", "are down or cut off"), .refused: ("refuses to answer", "refuse to answer"),
    ]
    return words[reason] ?? ("cannot be reached", "cannot be reached")
  }

  /// When the others dropped a node as a writer; nil if they have not, or do not remember it.
  func lastSign(of node: Node) -> UInt64? {
    let changes = up.filter { $0.status.view == report.view }.flatMap { $0.status.writerChanges }
    let last = changes.filter { $0.member == node.name }.max { $0.at < $1.at }
    return last.flatMap { $0.writes ? nil : $0.at / 1_000 }
  }

  func sinceText(_ since: UInt64?) -> String { since.map { " since \(time($0)) UTC" } ?? "" }
}

extension ClusterReport {
  /// Which messages an injected cut loses, if it loses them in one direction only.
  var oneWayCut: String? {
    let statuses = nodes.compactMap(\.reading?.status)
    let receivers = statuses.filter { !$0.cutFrom.isEmpty }
    let senders = statuses.filter { sender in receivers.contains { $0.cutFrom.contains(sender.name) } }
    guard !senders.isEmpty, senders.allSatisfy(\.cutFrom.isEmpty) else { return nil }
    return "messages from \(senders.map(\.name).listed) to \(receivers.map(\.name).listed) are lost"
  }

  /// Why a node has not answered, as far as this machine and the other nodes can tell.
  func absence(of node: Node) -> ClusterVerdict.Reason {
    if let known = node.absence, known == .paused || known == .refused || node.state == .down { return known }
    let peers = nodes.compactMap(\.reading?.status).flatMap(\.cluster.peers)
    return peers.contains { $0.connected && node.isSame(name: $0.name, id: $0.nodeID) }
      ? .noAddress : node.absence ?? .silent
  }

  func cause(ofAbsence node: Node) -> String {
    let place = node.address.map { " at \($0)" } ?? ""
    return switch (absence(of: node), node.state) {
    case (_, .down): "its process does not run"
    case (_, .paused): "its process is stopped"
    case (.paused, _): "it accepts connections\(place), but does not answer: it is suspended, or hangs"
    case (.noAddress, _):
      "its peers are connected to it, but "
        + (node.failure ?? (node.address == nil ? "they know no address of it" : "another node answers\(place)"))
    default: node.failure ?? "the other nodes have no connection to it\(place)"
    }
  }

  func advice(onAbsence node: Node) -> String {
    let (reason, name) = (absence(of: node), node.name.quotedForShell)
    if node.isBusy { return "ask \(node.name) again in a moment" }
    if reason == .refused { return "check the key or secret for \(node.name), and its version" }
    if reason == .noAddress { return "give \(node.name) a --listen or --advertise address that this machine can reach" }
    if reason == .paused { return node.isLocal ? "`rialto cluster resume \(name)`" : "resume or restart \(node.name)" }
    if node.state == .down { return "`rialto cluster restart \(name)`" }
    let start = "start \(node.name)" + (reason == .silent ? ", or repair the network" : "")
    let members = nodes.filter { $0.reading?.status.origin != nil && $0.reading?.status.view == view }
    guard node.isMissing, !node.isWriter, let address = members.first?.address else { return start }
    return start + "; if it will never return, run `rialto leave \(name) --to \(address)`"
  }
}
