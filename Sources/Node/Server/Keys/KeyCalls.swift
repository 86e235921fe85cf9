import NIOCore
import RialtoClient

/// The pending requests about account keys: changes that wait until the members have stored them, and subscribers that
/// wait for a change.
final class KeyCalls {
  private static let changesMax = 256
  private static let followersMax = 4_096
  /// A change waits this long for all connected members, and after that only for a majority.
  private static let allMilliseconds: Int64 = 2_000
  private static let majorityMilliseconds: Int64 = 5_000
  /// A follower hears from the node this often, so that it notices a dead one.
  private static let followerMilliseconds: Int64 = 1_000

  struct Change {
    let call: ClientCall
    /// The serial number of the keys after the change.
    let serial: UInt64
    let added: KeyRecord?
    let limits: [LimitChange]
    let since = NIODeadline.now()
  }

  private var changes: [Change] = []
  private var followers: [(call: ClientCall, after: UInt64, since: NIODeadline)] = []

  var isEmpty: Bool { changes.isEmpty && followers.isEmpty }

  func checkRoomForChange() throws(RequestRefusal) {
    guard changes.count < Self.changesMax else {
      throw RequestRefusal(.busy, "\(Self.changesMax) changes of keys are already in flight")
    }
  }

  func add(_ change: Change) { changes.append(change) }

  func follow(_ call: ClientCall, after serial: UInt64) throws(RequestRefusal) {
    guard followers.count < Self.followersMax else {
      throw RequestRefusal(.busy, "\(Self.followersMax) gateways already follow this node's keys")
    }
    followers.append((call, serial, .now()))
  }

  /// Answers the calls that need not wait any longer.
  /// - Parameter progress: how far the members have stored the keys through a serial number.
  func answer(_ keys: SharedKeys, now: NIODeadline, progress: (UInt64) -> [KeyOutcome.Member]) {
    var answers: [(call: ClientCall, bytes: [UInt8])] = []
    followers.removeAll { call, after, since in
      guard after < keys.serial || now - since >= .milliseconds(Self.followerMilliseconds) else { return false }
      answers.append((call, keys.pageForGateways(after: after).bytes))
      return true
    }
    var copies: [ClientCall] = []
    changes.removeAll { change in
      // Another member has added the key for a copy of the request. Its secret prevails, so this one must not be told.
      if let added = change.added, let held = keys[added.subject], held.isKey, held != added {
        copies.append(change.call)
        return true
      }
      let outcome = KeyOutcome(record: change.added, changes: change.limits, members: progress(change.serial))
      let patience = outcome.isStoredByMajority ? Self.allMilliseconds : Self.majorityMilliseconds
      let isAwaited = outcome.members.contains { $0.progress == .unconfirmed || $0.progress == .notIntact }
      guard !isAwaited || now - change.since >= .milliseconds(patience) else { return false }
      answers.append((change.call, outcome.bytes))
      return true
    }
    for (call, bytes) in answers where call.isOpen { call.answer(.record(bytes)) }
    for call in copies where call.isOpen { call.refuse(.repeatedKey) }
  }
}
