import Gossip
import Membership
import Replica
import RialtoClient
import Transport

/// Ends a rotation of the cluster secret at every member, also at one whose file still has the old secret.
/// - Source: `docs/internals/protocol.md`, "Withdrawing a secret".
final class SecretRotation: NodePart {
  /// The sender's `SecretReport`.
  static let frameType: UInt8 = 0x3a

  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let links: PeerLinks
  private let access: AccessControl
  private var records: SecretRecords
  /// The content of this node's file.
  private var given: ClusterSecret?
  /// Reports of linked peers that are not known as members yet.
  private var heard: [PublicKey: SecretReport] = [:]
  private var reviewedView: UInt64?

  init(_ driver: ReplicaDriver, _ disk: NodeDisk, _ links: PeerLinks, _ access: AccessControl, _ saved: SecretRecords) {
    (self.driver, self.disk, self.links, self.access, records) = (driver, disk, links, access, saved)
    given = driver.configuration.clusterSecret
  }

  func setSecret(_ secret: ClusterSecret) {
    given = secret
    review()
  }

  /// Call it once the peer has named its version. Release 0.7.0 would close the link.
  func send(to peer: PeerIndex) {
    guard configuration.sharesKeys, let link = links[peer], link.isSecure,
      replica.rules(of: peer) ?? .minimum > .version7
    else { return }
    link.write(type: Self.frameType, body: records.own.bytes)
    link.flush()
  }

  func receive(_ frame: Frame, over link: Connection) throws(CodecError) {
    let report = try frame.decode(SecretReport.init(from:))
    guard configuration.isSecure, let key = link.established?.publicKey else { return }
    if case .openNode? = link.authenticator?.principal { return }
    heard[key] = report
    review()
  }

  /// Called at the start, and every second.
  func tend() {
    if !heard.isEmpty || reviewedView != replica.viewValue.number || access.policy.withdrawnSecret != nil { review() }
  }

  private var others: [RegisteredOrigin] {
    access.roster.members.map(\.node).filter { $0.publicKey != configuration.key.publicKey }
  }

  private func review() {
    let (view, before) = (replica.viewValue, records)
    reviewedView = view.number
    guard configuration.isSecure else { return }
    records.hold(given?.fingerprints(in: driver.cluster) ?? [])
    for (key, report) in heard where access.policy.knows(key, view) { records.note(report, of: key) }
    heard = heard.filter { !access.policy.knows($0.key, view) && links.isLinked(to: $0.key) }
    // A node that is no member may know only the founders.
    if replica.member != nil { records.forgetPeers { !access.policy.knows($0, view) } }
    records.settle(among: replica.member == nil ? nil : others.map(\.publicKey))
    enforce()
    guard records != before, !phase.isStopping else { return }
    do {
      try disk.writeSmallFile { [records, directory = configuration.dataDirectory] () throws(StartError) in
        try records.save(in: directory)
      }
    } catch {
      logger.error("\(error)")
    }
    if records.own != before.own { for (peer, _) in links.all { send(to: peer) } }
  }

  private func enforce() {
    let ended = records.refusedSecrets(hearing: others.map(\.publicKey).filter(links.isLinked))
    let valid = given?.filter(in: driver.cluster) { !ended.contains($0) }
    let withdrawn = given?.filter(in: driver.cluster) { ended.contains($0) }
    guard valid != access.policy.clusterSecret || withdrawn != access.policy.withdrawnSecret else { return }
    // While a rotation is on its way through the members, the file has the new secret too.
    if valid == nil {
      logger.error("this node's cluster secret was deleted from the cluster, so it is refused; update its file")
    }
    access.setClusterSecret(valid, withdrawn: withdrawn)
    access.reviewConnections()
  }
}

extension SecretRotation: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    guard configuration.isSecure, records != SecretRecords() else { return }
    let others = others
    let keys = others.map(\.publicKey)
    let own = records.hasOldSecret(nil, among: keys) ? [status.name] : []
    status.oldSecretHolders = own + others.filter { records.hasOldSecret($0.publicKey, among: keys) }.map(\.name)
    status.hasRefusedSecret = access.policy.withdrawnSecret != nil
    status.hasSeveralSecrets = records.own.held.count > 1
  }
}
