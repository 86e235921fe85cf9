import Primitives

extension FailureDetector {
  // MARK: Out

  private var transmissions: Int {
    configuration.transmissionsPerLog * SuspicionTimeout.ceilingOfLog2(membersAndOne: records.count + 1)
  }

  /// - Parameter about: a member whose suspicion, if there is one, goes along before other rumours.
  mutating func send(_ kind: DetectorMessage.Kind, to member: OriginIndex, about place: Int? = nil) {
    var updates: [DetectorUpdate] = []
    if let place, let accuser = records[place].state == .alive ? records[place].accuser : me {
      let record = records[place]
      updates.append(.suspect(record.origin, refutations: record.refutations, accuser: accuser))
    }
    let room = DetectorLimits.updatesPerMessageMax - updates.count
    for update in rumours.take(room, transmissions: transmissions) where !updates.contains(update) {
      updates.append(update)
    }
    actions.append(.send(to: member, DetectorMessage(view: view, kind: kind, updates: updates)))
  }

  /// Passes rumours on to a few members at random.
  mutating func gossip() {
    guard !rumours.isEmpty, awake >= nextGossipMicroseconds else { return }
    nextGossipMicroseconds = awake + configuration.gossipMicroseconds
    var candidates = records.indices.filter {
      records[$0].origin != me && records[$0].isLinkUp && records[$0].state != .gone
    }
    for _ in 0..<min(configuration.gossipFanout, candidates.count) where !rumours.isEmpty {
      let target = candidates.remove(at: Int(generator.below(UInt64(candidates.count))))
      send(.rumours, to: records[target].origin)
    }
  }

  // MARK: In

  mutating func receive(_ message: DetectorMessage, from place: Int) {
    let sender = records[place].origin
    hear(place)
    if message.view == view {
      for update in message.updates.prefix(DetectorLimits.updatesPerMessageMax) {
        switch update {
        case .suspect(let subject, let number, let accuser):
          suspect(subject, number, accuser: accuser, from: sender)
        case .refute(let subject, let number): refute(subject, number)
        }
      }
    }
    switch message.kind {
    case .ping(let sequence):
      send(.ack(sequence: sequence, subject: me, ageMilliseconds: 0), to: sender)
    case .pingRequest(let sequence, let subject):
      probeForOther(for: sender, sequence: sequence, subject: subject)
    case .ack(let sequence, let subject, let age):
      if subject != sender { answer(sequence, subject, ageMilliseconds: age) }
    case .rumours: break
    }
  }

  /// A relay's answer.
  private mutating func answer(_ sequence: UInt64, _ subject: OriginIndex, ageMilliseconds age: UInt64?) {
    guard let place = place(subject), case .indirect(var probe) = records[place].probe, probe.sequence == sequence
    else { return }
    probe.answered += 1
    records[place].probe = .indirect(probe)
    guard let age else { return }
    // The relay cannot have heard it earlier than that: it was asked then, or later.
    let heard = probe.startedMicroseconds - min(probe.startedMicroseconds, age * 1_000)
    learn(place, heardMicroseconds: heard, isRefutation: false)
  }

  private mutating func suspect(
    _ subject: OriginIndex, _ number: UInt32, accuser: OriginIndex, from sender: OriginIndex
  ) {
    guard place(accuser) != nil else { return }
    guard subject != me else {
      defend(against: number, accuser: accuser, from: sender)
      return
    }
    guard let place = place(subject), number >= records[place].refutations else { return }
    _ = records[place].outdo(number)
    guard accuser != me, number < DetectorLimits.refutationsMax,
      records[place].accuse(
        accuser, atMicroseconds: awake, memoryMicroseconds: configuration.silenceMicrosecondsMin)
    else { return }
    nextScanMicroseconds = 0
    if records[place].confirmations(besides: me) <= confirmationsWanted + 1 {
      rumours.add(.suspect(subject, refutations: number, accuser: accuser))
    }
  }

  /// This process is suspected: it says with a higher number that it lives, first to those who doubt it.
  private mutating func defend(against number: UInt32, accuser: OriginIndex, from sender: OriginIndex) {
    let isNews = number >= refutations
    if isNews {
      refutations = min(number, DetectorLimits.refutationsMax - 1) + 1
      health.rise(by: 1, max: configuration.localHealthMax, nowMicroseconds: awake)
    }
    let update = DetectorUpdate.refute(me, refutations: refutations)
    if isNews || !rumours.contains(update) { rumours.add(update) }
    guard isNews else { return }
    for (turn, member) in [accuser, sender].enumerated() where turn == 0 || member != accuser {
      actions.append(.send(to: member, DetectorMessage(view: view, kind: .rumours, updates: [update])))
    }
  }

  private mutating func refute(_ subject: OriginIndex, _ number: UInt32) {
    guard subject != me, let place = place(subject), records[place].outdo(number) else { return }
    rumours.add(.refute(subject, refutations: number))
    learn(place, heardMicroseconds: awake, isRefutation: true)
  }
}

/// Rumours that are still to be passed on, each a bounded number of times.
///
/// Those told least often go first, so that news is not held up by what most have heard.
///
/// Source: Das, Gupta, Motivala, "SWIM", 2002, section 4.1.
struct RumourQueue: Sendable {
  private struct Rumour: Sendable {
    var update: DetectorUpdate
    var told: Int
  }

  /// In order of arrival.
  private var rumours: [Rumour] = []

  var isEmpty: Bool { rumours.isEmpty }
  var count: Int { rumours.count }

  func contains(_ update: DetectorUpdate) -> Bool { rumours.contains { $0.update == update } }

  /// Takes a rumour that is new here; what it makes obsolete is dropped.
  mutating func add(_ update: DetectorUpdate) {
    rumours.removeAll { update.replaces($0.update) }
    if rumours.count >= DetectorLimits.rumoursMax {
      var worst = 0
      for index in rumours.indices where rumours[index].told > rumours[worst].told { worst = index }
      rumours.remove(at: worst)
    }
    rumours.append(Rumour(update: update, told: 0))
  }

  mutating func removeAll(where isObsolete: (DetectorUpdate) -> Bool) { rumours.removeAll { isObsolete($0.update) } }

  /// The rumours for the next message.
  /// - Parameters:
  ///   - count: at most so many.
  ///   - transmissions: a rumour told this often is forgotten.
  mutating func take(_ count: Int, transmissions: Int) -> [DetectorUpdate] {
    guard !rumours.isEmpty, count > 0 else { return [] }
    let order = rumours.indices.sorted { (rumours[$0].told, $0) < (rumours[$1].told, $1) }.prefix(count)
    let updates = order.map { rumours[$0].update }
    for index in order { rumours[index].told += 1 }
    rumours.removeAll { $0.told >= transmissions }
    return updates
  }
}

extension DetectorUpdate {
  /// Whether nobody needs to hear `other` after this.
  func replaces(_ other: DetectorUpdate) -> Bool {
    guard subject == other.subject else { return false }
    switch (self, other) {
    case (.refute(_, let new), .refute(_, let old)): return new >= old
    case (.refute(_, let new), .suspect(_, let old, _)): return new > old
    case (.suspect(_, let new, let accuser), .suspect(_, let old, let other)):
      return new > old || new == old && accuser == other
    case (.suspect(_, let new, _), .refute(_, let old)): return new > old
    }
  }
}
