import RialtoClient

/// A cluster's writers, protocol version and origins, according to its newest view.
package struct WriterSummary: Sendable {
  package let members: [String]
  package let writers: [String]
  /// Members that are no writers, although they are not missing.
  package let notWriting: [String]
  /// Members that finality waits for at any writer that is not cut off.
  package let holdingUp: [String]
  let rules: UInt8
  let origins: (used: Int, max: Int)
  private let upgradeAwaits: [String]
  /// The nodes that are missing or cut off, or give their own reason for taking no orders.
  private let explained: [String]

  /// - Returns: nil if no node answered.
  package init?(_ statuses: [NodeStatus]) {
    let view = statuses.map(\.view).max()
    let current = statuses.filter { $0.view == view }
    guard let newest = current.first else { return nil }
    let missing = MissingNode.among(statuses).map(\.name)
    members = newest.members.sorted(byName: \.self)
    writers = newest.writers.sorted(byName: \.self)
    notWriting = members.filter { !newest.writers.contains($0) && !missing.contains($0) }
    let sides = statuses.groups { !$0.isCut(from: $1) }
    let isolated = sides.dropFirst().joined().map { statuses[$0].name }
    // A node that is cut off or dropped waits for healthy members.
    let sources = current.filter { $0.isWriter && !isolated.contains($0.name) }
    holdingUp = members.filter { name in sources.contains { $0.holdingUp.contains(name) } }
    rules = newest.rules
    origins = (newest.origins, newest.originsMax)
    upgradeAwaits = Set(current.flatMap { $0.upgradeAwaits ?? [] }).sorted(byName: \.self)
    let cut = statuses.filter { status in statuses.contains(where: status.isCut(from:)) }
    explained = missing + (cut + statuses.filter(\.isOutOfService)).map(\.name)
  }

  package var hasOriginsLeft: Bool { origins.used < origins.max }

  /// Names the members and the writers.
  package var line: String {
    let all = members.count == 1 ? "it writes" : "all write"
    return "members: \(members.joined(separator: ", ")); "
      + (writers == members ? all : "writers: \(writers.joined(separator: ", "))")
  }

  /// Problems and their remedies, a sentence each; the worst first.
  package var remarks: [String] {
    let idle = notWriting.filter { !explained.contains($0) }.map {
      "\($0) is no writer: it has just started, or held up finality. It writes again once it has kept up"
    }
    let slow = holdingUp.filter { !explained.contains($0) }.map {
      "\($0) holds up finality: it is dropped as soon as a majority can write without it; "
        + "check its disk, load and network"
    }
    return idle + slow + [upgradeRemark].compactMap(\.self)
  }

  private var upgradeRemark: String? {
    guard !upgradeAwaits.isEmpty else { return nil }
    return "the cluster follows the old rules until the new program runs on \(upgradeAwaits.joined(separator: ", "))"
  }
}
