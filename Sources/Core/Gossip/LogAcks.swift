import EventLog

/// Tracks how far each member has acked one log. Most members ack the same few heads, so the acks are grouped by
/// position.
struct LogAcks: Sendable {
  /// The acks that count towards a majority, sorted by sequence number. Each member appears only in its highest ack.
  private(set) var counted: [SharedAck] = []
  /// Acks of entries that this node does not hold yet, so that it cannot check their hashes. Oldest first, and bounded
  /// in number.
  private(set) var early: [SharedAck] = []
  /// The highest sequence number that a majority of the members has acked.
  private(set) var majority: UInt64 = 0

  func sequence(of position: Int) -> UInt64 {
    counted.last { $0.members.contains(position: position) }?.ack.head.sequence ?? 0
  }

  /// Counts an ack towards the quorum.
  /// - Returns: whether any of `shared.members` had not acked this far before.
  mutating func count(_ shared: SharedAck, quorum: Int) -> Bool {
    let sequence = shared.ack.head.sequence
    let members = shared.members.subtracting(counted.members(reaching: sequence))
    guard sequence > 0, !members.isEmpty else { return false }
    counted.remove(members, at: counted.indices)
    counted.add(SharedAck(shared.ack, by: members), at: counted.count { $0.ack.head.sequence < sequence })
    var holders = 0
    for entry in counted.reversed() where holders < quorum {
      holders += entry.members.count
      if holders >= quorum { majority = entry.ack.head.sequence }
    }
    return true
  }

  /// Buffers an ack of entries that this node does not hold yet.
  /// - Returns: whether any of `shared.members` had not acked this far before.
  mutating func bufferEarly(_ shared: SharedAck) -> Bool {
    let sequence = shared.ack.head.sequence
    let known = counted.members(reaching: sequence).union(early.members(reaching: sequence))
    let members = shared.members.subtracting(known)
    guard !members.isEmpty else { return false }
    if early.count >= Frontier.earlyAcksMax {
      let ofSameMembers = early.indices.filter { !early[$0].members.isDisjoint(with: members) }
      early.remove(
        members, at: ofSameMembers.dropFirst(Frontier.earlyAcksMax / 2).dropLast(Frontier.earlyAcksMax / 2 - 1))
    }
    early.add(SharedAck(shared.ack, by: members), at: early.count)
    return true
  }

  mutating func removeEarly(through held: UInt64) -> [SharedAck] {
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

  /// Inserts an ack at `position`. If the list already has an ack of the same head, adds the members to that ack
  /// instead.
  fileprivate mutating func add(_ shared: SharedAck, at position: Int) {
    guard let same = lastIndex(where: { $0.ack.head == shared.ack.head }) else { return insert(shared, at: position) }
    self[same].members.formUnion(shared.members)
  }
}
