import EventLog

/// How much of one log each member has acked. Most members stand at the same few heads, so they are kept by head.
struct LogAcks: Sendable {
  /// Ascending by sequence. A member is only in the highest one that it has made.
  private(set) var counted: [SharedAck] = []
  /// Acks of entries that are not held here yet, so that their hashes cannot be compared. Oldest first, bounded.
  private(set) var early: [SharedAck] = []
  /// The sequence that a majority has on disk.
  private(set) var majority: UInt64 = 0

  func sequence(of place: Int) -> UInt64 { counted.last { $0.members.contains(place: place) }?.ack.head.sequence ?? 0 }

  /// - Returns: whether it was news.
  mutating func count(_ shared: SharedAck, quorum: Int) -> Bool {
    let sequence = shared.ack.head.sequence
    let members = shared.members.subtracting(counted.members(reaching: sequence))
    guard sequence > 0, !members.isEmpty else { return false }
    counted.remove(members, at: counted.indices)
    counted.add(SharedAck(shared.ack, by: members), at: counted.count { $0.ack.head.sequence < sequence })
    var holders = 0
    for step in counted.reversed() where holders < quorum {
      holders += step.members.count
      if holders >= quorum { majority = step.ack.head.sequence }
    }
    return true
  }

  /// - Returns: whether it was news.
  mutating func keepEarly(_ shared: SharedAck) -> Bool {
    let sequence = shared.ack.head.sequence
    let known = counted.members(reaching: sequence).union(early.members(reaching: sequence))
    let members = shared.members.subtracting(known)
    guard !members.isEmpty else { return false }
    if early.count >= Frontier.earlyAcksMax {
      let own = early.indices.filter { !early[$0].members.isDisjoint(with: members) }
      early.remove(members, at: own.dropFirst(Frontier.earlyAcksMax / 2).dropLast(Frontier.earlyAcksMax / 2 - 1))
    }
    early.add(SharedAck(shared.ack, by: members), at: early.count)
    return true
  }

  mutating func takeEarly(through held: UInt64) -> [SharedAck] {
    defer { early.removeAll { $0.ack.head.sequence <= held } }
    return early.filter { $0.ack.head.sequence <= held }
  }
}

extension [SharedAck] {
  fileprivate func members(reaching sequence: UInt64) -> MemberSet {
    reduce(into: MemberSet(rawValue: 0)) { if $1.ack.head.sequence >= sequence { $0.formUnion($1.members) } }
  }

  fileprivate mutating func remove(_ members: MemberSet, at positions: some Sequence<Int>) {
    for position in positions { self[position].members.subtract(members) }
    removeAll { $0.members.isEmpty }
  }

  /// - Parameter position: where it goes, unless others have made the same ack.
  fileprivate mutating func add(_ shared: SharedAck, at position: Int) {
    guard let same = lastIndex(where: { $0.ack.head == shared.ack.head }) else { return insert(shared, at: position) }
    self[same].members.formUnion(shared.members)
  }
}
