import Membership
import NIOCore
import Replica
import RialtoClient

/// A record of membership events and pauses of finality, timed by this node's clock. It gives a benchmark exact times
/// without frequent polling.
struct NodeHistory {
  /// The newest ones are kept.
  static let eventsMax = 96
  static let pausesMax = 64
  static let writerChangesMax = 64
  /// A shorter wait does not count as a pause.
  static let pauseMicrosecondsMin: UInt64 = 20_000

  private(set) var events: [NodeEvent] = []
  private(set) var pauses: [FinalityPause] = []
  private(set) var writerChanges: [(origin: OriginIndex, writes: Bool, view: UInt64, at: UInt64)] = []
  private(set) var viewEnteredAt: UInt64
  private var view: UInt64
  private var members: [OriginIndex]
  private var nonWriters: [OriginIndex]
  private var me: OriginIndex?

  // Finality
  private var final = Stamp.zero
  private var waitingSince: NIODeadline?

  /// - Parameters:
  ///   - view: the one that was entered last, with its members.
  ///   - writers: nil if all members are.
  ///   - me: the member that this node is.
  init(view: UInt64, members: [OriginIndex], writers: [OriginIndex]? = nil, me: OriginIndex?) {
    nonWriters = members.filter { writers?.contains($0) == false }
    self.view = view
    self.members = members
    self.me = me
    viewEnteredAt = Self.now()
  }

  /// Microseconds since 1970.
  static func now() -> UInt64 { NodeConfiguration.systemMicroseconds() }

  mutating func note(_ notice: Notice) {
    switch notice {
    case .suspected(let member): add(.suspected, member)
    case .heardAgain(let member): add(.heardAgain, member)
    case .gaveUp(let member, _): add(.gaveUp, member)
    case .wedged: add(.wedged, nil)
    case .sealed(let origin): add(.sealed, origin)
    case .entered(let entered, let now): enter(entered, now)
    default: break
    }
  }

  private mutating func enter(_ entered: View, _ now: OriginIndex?) {
    let before = members
    view = entered.number
    members = entered.members
    viewEnteredAt = Self.now()
    add(.entered, nil)
    for member in before where !members.contains(member) { add(.removed, member) }
    for member in members where !before.contains(member) { add(.added, member) }
    if let now, now != me { add(.joined, now) }
    me = now
    let idle = exchange(&nonWriters, with: members.filter { !entered.isWriter($0) })
    for member in members where idle.contains(member) != nonWriters.contains(member) {
      if writerChanges.count == Self.writerChangesMax { writerChanges.removeFirst() }
      writerChanges.append((member, entered.isWriter(member), view, viewEnteredAt))
    }
  }

  private mutating func add(_ kind: NodeEvent.Kind, _ origin: OriginIndex?) {
    if events.count == Self.eventsMax { events.removeFirst() }
    events.append(NodeEvent(kind: kind, origin: origin?.value, view: view, at: Self.now()))
  }

  /// Whether a view that has just been decided makes a member of this node, which was none.
  func isAdmitted(by notice: Notice) -> Bool {
    if case .entered(_, .some) = notice { return me == nil }
    return false
  }

  /// For how long nothing has become final although something waits.
  var waitingMilliseconds: UInt64 { waitingSince.map { UInt64((NIODeadline.now() - $0).nanoseconds / 1_000_000) } ?? 0 }

  /// A turn has ended.
  /// - Parameters:
  ///   - final: the final frontier.
  ///   - isWaiting: whether anything waits to become final.
  mutating func endTurn(final newest: Stamp, isWaiting: Bool) {
    let now = NIODeadline.now()
    if let since = waitingSince, newest != final || !isWaiting {
      let microseconds = UInt64((now - since).nanoseconds / 1_000)
      if microseconds >= Self.pauseMicrosecondsMin {
        if pauses.count == Self.pausesMax { pauses.removeFirst() }
        let wall = Self.now()
        pauses.append(FinalityPause(from: wall - min(wall, microseconds), microseconds: microseconds))
      }
      waitingSince = nil
    }
    final = newest
    if isWaiting, waitingSince == nil { waitingSince = now }
  }
}
