import Primitives

@testable import Membership

/// What a detector knows.
struct DetectorStatus: Hashable, Sendable {
  struct Member: Hashable, Sendable {
    var member: OriginIndex
    var state: MemberState
    /// Monotonic time since when.
    var sinceMicroseconds: UInt64
    /// Time awake since it was heard; 0 while it may still start.
    var silenceMicroseconds: UInt64
    /// Others that suspect it too.
    var confirmations: Int
    /// How often it refuted, as far as is known here.
    var refutations: UInt32
    var isRefused: Bool
  }

  var view: UInt64
  /// 0 for healthy, up to `DetectorConfiguration.localHealthMax`.
  var localHealth: Int
  var oversleptMicroseconds: UInt64
  /// How often this process had to refute.
  var refutations: UInt32
  /// All but this process, by origin.
  var members: [Member]
}

extension FailureDetector {
  var status: DetectorStatus {
    var members: [DetectorStatus.Member] = []
    for place in records.indices where records[place].origin != me {
      let record = records[place]
      members.append(
        DetectorStatus.Member(
          member: record.origin, state: record.state, sinceMicroseconds: record.sinceMicroseconds,
          silenceMicroseconds: silence(of: place), confirmations: record.confirmations(besides: me),
          refutations: record.refutations, isRefused: record.isRefused))
    }
    return DetectorStatus(
      view: view, localHealth: health.score, oversleptMicroseconds: clock.oversleptMicroseconds,
      refutations: refutations, members: members)
  }
}
