import Logging
import NIOCore
import RialtoClient
import Transport

/// A node with the cluster secret gets a new invitation by itself, if its own has expired or if it knows none of the
/// present members.
extension NodeServer {
  private static let renewalPauseSeconds: Int64 = 1

  /// Asks the node at the other end of a failed handshake, if one of the two did not know the other.
  func renewInvitation(after connection: Connection) {
    guard let secret = access.policy.clusterSecret, connection.dialedAddress != nil,
      let address = connection.remote,
      let refusal = connection.refusal ?? connection.ownRefusal, Denial.isCuredByInvitation(refusal),
      replica.member == nil || !replica.hearsMajority, !access.isRenewingInvitation, !phase.isStopping
    else { return }
    access.isRenewingInvitation = true
    let survey = PeerSurvey(secret: secret, key: configuration.key, group: group)
    let isObserver = !configuration.wantsMembership
    let asking = loop.makeFutureWithTask { [cluster = cluster, name = name] in
      try await survey.invitation(from: address, cluster: cluster, name: name, isObserver: isObserver)
    }
    asking.whenComplete { [self] result in
      guard !phase.isStopping else { return }
      loop.scheduleTask(in: .seconds(Self.renewalPauseSeconds)) { [self] in access.isRenewingInvitation = false }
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
