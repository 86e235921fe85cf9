import Membership
import Primitives

/// A replica's knowledge that its disk has lost what it acknowledged as a member.
struct LostData: Sendable {
  /// The number of the open finding.
  var finding: UInt64?
  /// The name under which this node wants to join, if a member with another key had it in the cluster's newest view.
  var takenName: String?

  init(_ log: FindingLog) { finding = log.findings.last { $0.cause == .lostData && $0.state.isOpen }?.number }
}

/// Records lost data, from its first evidence until the node has caught up as a member.
///
/// A member is a key and the token of a disk. A node replaces its token when it finds its files damaged, and a new
/// directory draws another one. So a disk has lost data if a member has this node's key, but a token that the disk
/// does not have. A crash keeps the token. After a `leave`, a removal or a restore, no member has the key.
extension Replica {
  mutating func lookForLostDataAtStart() {
    guard configuration.records.identity != nil else { return }
    if configuration.isJournalMissing { noteLostData("its journal was missing, so it may lack its newest commits") }
    lookForLostMember()
  }

  /// Looks for a member whose data this node should have.
  /// - Precondition: the newest known view is the cluster's, or this disk's own member is in it.
  mutating func lookForLostMember() {
    guard me == nil, configuration.wantsMembership, health.lostData.finding == nil else { return }
    let (value, key) = (views.newestKnown.value, signatures.publicKey)
    if value.namesake(of: membership.name, key: key) != nil { health.lostData.takenName = membership.name }
    guard let member = value.members.first(where: { value.origins[$0.origin.int].publicKey == key }),
      views.recordsAsMember() == nil, equivocations[member.origin] == nil
    else { return }
    switch configuration.records.identity?.origin {
    case nil: noteLostData("it is a member, but started without its database")
    case member.origin?: noteLostData("its files were damaged or incomplete, and lack what it had acknowledged")
    default: noteLostData("its directory is an older copy, from before it became origin \(member.origin)")
    }
  }

  /// No member has this node's name now. If one had it while this node waited, this node takes its place.
  mutating func noteNameIsFree() {
    guard health.lostData.takenName.take() == membership.name else { return }
    noteLostData("it started with an empty directory, and replaces the member of its name")
  }

  mutating func noteLostData(_ evidence: String) {
    guard health.lostData.finding == nil else { return }
    var finding = newFinding(.lostData, .noticed)
    finding.item = evidence
    health.lostData.finding = finding.number
    add(finding)
  }

  mutating func endLostDataIfCaughtUp() {
    guard let number = health.lostData.finding else { return }
    // The node may have been restarted as an observer.
    let isMember = me != nil && isConfirmed && ackCheck.isDone
    let hasPlace = configuration.wantsMembership ? isMember : membership.hasHeard && missingEntries == 0
    guard hasPlace, !views.isBehind, membership.holdsBase, isBaseFinal else { return }
    health.lostData.finding = nil
    let hasPeers = view.members != [me]
    change(number) { $0.state = hasPeers ? .repaired : .outlived }
  }
}
