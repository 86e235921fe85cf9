import Foundation
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient

/// Tells a lost majority of disks from nodes that are only down: waiting helps in one case, and never in the other.
///
/// A node that cannot join says so on its links. It stands for a lost disk if a member has its key or its name.
final class LostDisks {
  /// `name prefixed`. The sender is no member, wants to be one, and hears no majority.
  static let frameType: UInt8 = 0x3d
  /// A claim is repeated every second, and counts for this long.
  private static let claimSeconds: Int64 = 3
  /// Two members replace a lost disk by themselves, within this time.
  private static let patienceSeconds: Int64 = 3

  private var claims: [PublicKey: (name: String, at: NIODeadline)] = [:]
  private var lostSince: NIODeadline?
  /// The words of a node of the cluster that a restore has made of this one, until a majority is heard again.
  var replacement: String?
  /// The members whose disks are gone or were set back; empty unless the others are too few for a majority.
  private(set) var names: [String] = []

  func note(_ key: PublicKey, waitsAs name: String, at now: NIODeadline) {
    if claims[key] != nil || claims.count < Limits.membersMax { claims[key] = (name, now) }
  }

  /// - Parameters:
  ///   - linked: the keys of the nodes that run: this one and its peers.
  ///   - setBack: peers that have continued from older copies. One is enough, because that took a majority.
  /// - Returns: whether the loss of the majority is news.
  func review(_ view: ViewValue, linked: [PublicKey], setBack: [PublicKey], at now: NIODeadline) -> Bool {
    claims = claims.filter { now - $0.value.at < .seconds(Self.claimSeconds) }
    let lost = view.members.map { view.origins[$0.origin.int] }.filter { member in
      claims[member.publicKey] != nil || setBack.contains(member.publicKey)
        || !linked.contains(member.publicKey) && claims.values.contains { $0.name == member.name }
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

extension NodeServer {
  /// Why no order can become final, and what helps; nil unless waiting does not.
  var lastingObstacle: String? {
    if let replacement = lostDisks.replacement { return replacement }
    guard !lostDisks.names.isEmpty else { return nil }
    let start =
      "a majority of the disks is gone (\(lostDisks.names.prefix(4).joined(separator: ", "))), or was set back to "
      + "older copies: stop all nodes, and "
    guard replica.member != nil else { return start + "run `rialto restore` on a surviving directory or a backup" }
    func advice(_ path: String) -> String {
      start + "restore from this node's directory: `rialto restore \(path) --data NEW`"
    }
    let text = advice(URL(fileURLWithPath: configuration.dataDirectory).path)
    return text.utf8.count <= Limits.reasonBytesMax ? text : advice("DIR")
  }

  /// The refusal of reads while a new node fetches the log; nil if it has it.
  var fetchingRefusal: RequestRefusal? {
    health.isFetchingLog(replica) ? lastingObstacle.map { RequestRefusal(.notReady, $0) } ?? .fetchingLog : nil
  }
}
