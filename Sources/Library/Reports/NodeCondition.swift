import RialtoClient

extension ClusterReport.Node {
  /// The worst that can be said of this node, in a word or two.
  package var condition: (words: String, tone: ClusterVerdict.Tone) {
    guard let status = reading?.status else {
      return (absence == .paused || absence == .down ? absence?.rawValue ?? "" : state.rawValue, .bad)
    }
    if isWrong, status.serves { return ("wrong", .bad) }
    if verdict == .differs { return ("differs", .bad) }
    if isStoppedByMajority { return ("outvoted", .warn) }
    if status.health != "sound" { return (status.healthText, status.health == "suspect" ? .warn : .bad) }
    if !status.cutFrom.isEmpty, status.isFinalityStopped || !isWriter { return ("cut off", .bad) }
    if status.isFinalityStopped { return ("no finality", .bad) }
    if status.isAboutToWrite { return ("starting", .warn) }
    if status.isOutOfService, !status.onlyFollows { return ("not ready", .bad) }
    if status.onlyFollows || isMember && !isWriter { return ("not writing", .warn) }
    if holdsUpFinality { return ("holds up", .warn) }
    if verdict == .behind { return ("behind", .warn) }
    if !isMember { return ("not a member", .warn) }
    return (verdict == .agrees ? "agrees" : "up", .good)
  }
}

extension NodeStatus {
  /// `health`, for people.
  package var healthText: String { self.health == "sound" ? "healthy" : self.health }
}
