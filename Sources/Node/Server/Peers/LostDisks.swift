import Foundation
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Wire

/// Detects that a majority of the members have lost their disks, as opposed to being only down. Waiting helps if nodes
/// are down, but never if their disks are lost.
///
/// A node that cannot join announces that on its links. It counts as a lost disk if a member has the same key or the
/// same name. Only members judge by names: a joiner may merely be unable to reach its namesake.
final class LostDisks: NodePart {
  /// `name prefixed`. The sender is no member, wants to be one, and hears no majority.
  static let frameType: UInt8 = 0x3d
  /// A claim is repeated every second, and counts for this long.
  private static let claimSeconds: Int64 = 3
  /// Two members replace a lost disk by themselves, within this time.
  private static let patienceSeconds: Int64 = 3

  let driver: ReplicaDriver
  private let links: PeerLinks
  private let access: AccessControl
  /// A founder's way to find that it has lost its disk.
  let secondCluster: SecondCluster
  private var claims: [PublicKey: (name: String, at: NIODeadline)] = [:]
  private var lostSince: NIODeadline?
  /// The words of a node of the cluster that a restore has made of this one, until a majority is heard again.
  private var replacement: String?
  /// The members whose disks are gone or were set back; empty unless the others are too few for a majority.
  private(set) var names: [String] = []

  init(_ driver: ReplicaDriver, _ links: PeerLinks, _ access: AccessControl, _ secondCluster: SecondCluster) {
    (self.driver, self.links, self.access, self.secondCluster) = (driver, links, access, secondCluster)
  }

  /// Called every second.
  /// - Parameter parted: the peers that have continued from older copies.
  func watch(setBack parted: [PublicKey], at now: NIODeadline) {
    let view = replica.viewValue
    if replica.hearsMajority { replacement = nil }
    // A joiner of a restored cluster knows only the old founders at first.
    guard view.number > 0 || configuration.genesis.restores.isEmpty else { return }
    if configuration.wantsMembership, replica.member == nil, !replica.hearsMajority {
      note(configuration.key.publicKey, waitsAs: configuration.name, at: now)
      var body = ByteWriter()
      body.writeText(configuration.name)
      for (_, link) in links.all {
        link.write(type: LostDisks.frameType, body: body.bytes)
        link.flush()
      }
    }
    // They count as heard for a moment after their first frames.
    let setBack = !replica.hearsMajority || access.roster.isMajority(parted) ? parted : []
    if review(view, linked: links.connectedKeys, setBack: setBack, at: now), let text = lastingObstacle {
      logger.critical("\(text)")
    }
  }

  func noteIfReplaced(_ refusal: Refusal) {
    guard refusal.code == .cluster, refusal.text.contains(Refusal.restoreWords), !replica.hearsMajority else { return }
    replacement = refusal.text
  }

  func receive(_ body: ByteBuffer, from key: PublicKey) throws(CodecError) {
    let name = try Array(body.readableBytesView).decode { (reader) throws(CodecError) in
      try reader.readText("name", max: Limits.nameBytesMax)
    }
    note(key, waitsAs: name, at: .now())
  }

  var refusesCommands: Bool { !names.isEmpty || secondCluster.isFound }

  /// Why no order can become final, and what helps; nil unless waiting does not.
  var lastingObstacle: String? {
    if let text = secondCluster.refusal?.text ?? replacement { return text }
    guard !names.isEmpty else { return nil }
    let start =
      "a majority of the disks is gone (\(names.prefix(4).joined(separator: ", "))), or was set back to "
      + "older copies: stop all nodes, and "
    guard replica.member != nil else { return start + "run `rialto restore` on a surviving directory or a backup" }
    func advice(_ path: String) -> String {
      start + "restore from this node's directory: `rialto restore \(path) --data NEW`"
    }
    let text = advice(URL(fileURLWithPath: configuration.dataDirectory).path)
    return text.utf8.count <= Limits.reasonBytesMax ? text : advice("DIR")
  }

  private func note(_ key: PublicKey, waitsAs name: String, at now: NIODeadline) {
    if claims[key] != nil || claims.count < Limits.membersMax { claims[key] = (name, now) }
  }

  /// - Parameters:
  ///   - linked: the keys of the nodes that run: this one and its peers.
  ///   - setBack: peers that have continued from older copies. One is enough, because that took a majority.
  /// - Returns: whether the loss of the majority is news.
  private func review(_ view: ViewValue, linked: [PublicKey], setBack: [PublicKey], at now: NIODeadline) -> Bool {
    claims = claims.filter { now - $0.value.at < .seconds(Self.claimSeconds) }
    let isMember = replica.member != nil
    let lost = view.members.map { view.origins[$0.origin.int] }.filter { member in
      claims[member.publicKey] != nil || setBack.contains(member.publicKey)
        || isMember && !linked.contains(member.publicKey) && claims.values.contains { $0.name == member.name }
    }
    lostSince = view.members.count - lost.count < view.view.majority ? lostSince ?? now : nil
    let wasKnown = !names.isEmpty
    let isLost =
      lost.contains { setBack.contains($0.publicKey) }
      || lostSince.map { now - $0 >= .seconds(Self.patienceSeconds) } ?? false
    names = isLost && replacement == nil ? lost.map(\.name).sorted() : []
    return isLost && !wasKnown
  }
}

extension LostDisks: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.lostDisks = names
    if refusesCommands { status.ready = false }
  }
}
