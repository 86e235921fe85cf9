import Logging
import NIOCore
import NIOPosix
import RialtoClient
import Transport

/// Automatically obtains a new invitation for a node that has the cluster secret, if its invitation has expired or if
/// it knows none of the current members.
final class InvitationRenewal: NodePart, @unchecked Sendable {
  private static let renewalPauseSeconds: Int64 = 1

  let driver: ReplicaDriver
  private let life: Lifecycle
  private let group: MultiThreadedEventLoopGroup
  private let disk: NodeDisk
  private let dials: DialHistory
  private let access: AccessControl
  /// This node is asking for a new invitation, or has just asked.
  private(set) var isRenewing = false

  init(
    _ driver: ReplicaDriver, _ life: Lifecycle, _ group: MultiThreadedEventLoopGroup, _ disk: NodeDisk,
    _ dials: DialHistory, _ access: AccessControl
  ) {
    (self.driver, self.life, self.group, self.disk, self.dials) = (driver, life, group, disk, dials)
    self.access = access
  }

  /// Asks the node at the other end of a failed handshake, if one of the two did not know the other.
  func renew(after connection: Connection) {
    guard let secret = access.policy.clusterSecret, connection.dialedAddress != nil,
      let address = connection.remote,
      let refusal = connection.refusal ?? connection.ownRefusal, Denial.isCuredByInvitation(refusal),
      replica.member == nil || !replica.hearsMajority, !isRenewing, !phase.isStopping
    else { return }
    isRenewing = true
    let survey = PeerSurvey(secret: secret, key: configuration.key, group: group)
    let isObserver = !configuration.wantsMembership
    let asking = driver.loop.makeFutureWithTask {
      [cluster = driver.cluster, name = configuration.name] in
      try await survey.invitation(from: address, cluster: cluster, name: name, isObserver: isObserver)
    }
    asking.whenComplete { [self] result in
      guard !phase.isStopping else { return }
      driver.after(.seconds(Self.renewalPauseSeconds)) { [self] in isRenewing = false }
      do {
        try keep(try result.get().accepted(by: configuration.key.publicKey))
      } catch ClientError.requestRefused(let refusal) where refusal.text == Denial.expelled.refusal.text {
        life.stopForGood("no peer admits this node: \(refusal.text)")
      } catch {
        dials.warn("cannot get a new invitation", PeerSurvey.reason(error), about: "the node at \(address)")
      }
    }
  }

  private func keep(_ invitation: AcceptedInvitation) throws(StartError) {
    // The other node may be the one that has been away.
    guard invitation.introduction.grant.view >= replica.viewValue.number, access.accept(invitation) else {
      return
    }
    logger.notice("this node has a new invitation")
    let directory = configuration.dataDirectory
    try disk.writeSmallFile { () throws(StartError) in try invitation.save(in: directory) }
  }
}
