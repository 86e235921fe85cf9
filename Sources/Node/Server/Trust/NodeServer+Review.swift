import NIOCore
import Replica
import RialtoClient

/// Reviews who may stay connected.
extension NodeServer {
  var roster: Roster {
    Roster(view: replica.viewValue, expelled: access.policy.expelled, firstOrigin: configuration.genesis.firstOrigin)
  }

  /// Milliseconds since 1970 in the cluster's time, on which most members agree.
  var timeOfDay: UInt64 { replica.time(now()).wallMilliseconds }

  /// Replaces the keys of the key file, and drops the clients whose key is gone or has changed.
  public func setKeys(_ keys: [AccountKey]) {
    loop.execute { [self] in
      access.setKeys(keys)
      reviewConnections()
    }
  }

  func reviewConnections() {
    endTransitionIfDone()
    let view = replica.viewValue
    access.review(connections.all, view, now: timeOfDay)
  }

  /// Ends the transition to a secure cluster once every other member is connected and secure.
  func endTransitionIfDone() {
    guard access.policy.isInTransition else { return }
    let principals = links.all.map { $0.link.authenticator?.principal }
    let others = roster.members.map(\.node.publicKey).filter { $0 != configuration.key.publicKey }
    if others.allSatisfy({ principals.contains(.node($0)) }) { access.endTransition(on: disk) }
  }

  /// Replaces the secret, and drops the clients that have proved a line which is gone.
  func setClusterSecret(_ secret: ClusterSecret) {
    loop.execute { [self] in
      access.setClusterSecret(secret)
      reviewConnections()
    }
  }

  /// Whether this node has the cluster's keys. Any thread may ask.
  package var sharesKeys: Bool { configuration.isSecure && configuration.wantsMembership }
}
