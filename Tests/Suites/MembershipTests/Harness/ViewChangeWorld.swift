import EventLog
import Primitives

import enum Simulator.Defect

@testable import Membership
@testable import Simulator

/// Cheap fake signatures that anybody could forge.
struct PlainSignatures: Signatures {
  let publicKey: PublicKey
  init(node: Int) {
    var bytes = [UInt8](repeating: 0x5A, count: PublicKey.byteCount)
    bytes[0] = UInt8(node)
    guard let key = PublicKey(bytes: bytes) else { preconditionFailure("a key has 32 bytes") }
    publicKey = key
  }
  func sign(_ message: [UInt8]) -> Signature { Self.signature(of: message, by: publicKey) }
  func isValid(_ signature: Signature, of message: [UInt8], by key: PublicKey) -> Bool {
    signature == Self.signature(of: message, by: key)
  }
  private static func signature(of message: [UInt8], by key: PublicKey) -> Signature {
    var sum: UInt64 = 0xCBF2_9CE4_8422_2325
    for byte in message { sum = (sum ^ UInt64(byte)) &* 0x0100_0000_01B3 }
    for byte in key.bytes { sum = (sum ^ UInt64(byte)) &* 0x0100_0000_01B3 }
    var bytes = [UInt8](repeating: 0, count: Signature.byteCount)
    for index in 0..<8 { bytes[index] = UInt8(truncatingIfNeeded: sum >> UInt64(8 * index)) }
    guard let signature = Signature(bytes: bytes) else { preconditionFailure("a signature has 64 bytes") }
    return signature
  }
}

/// The configuration of a run, including the faults that it may inject.
struct WorldSettings {
  var seed: UInt64
  var members = 3
  var spares = 2
  var rules = Rules.assumed
  var defect: Defect?
  var hasFaults = true
  var lossPercent: UInt64 = 15
  /// The slowest sync.
  var syncMicroseconds: UInt64 = 20_000
  /// A member loses its disk, instead of members being sealed at will: two members bear no loss.
  var losesDisk = false
  /// One node does not come back after the chaos, and is not needed: the rest have enough votes.
  var leavesOneOut = false
  /// How many times more often than usual something happens.
  var unrest: UInt64 = 1
  var chaosMicroseconds: UInt64 = 4_000_000

  /// Nothing goes wrong by itself.
  init(members: Int, spares: Int, seed: UInt64 = 1) {
    self.seed = seed
    self.members = members
    self.spares = spares
    hasFaults = false
    lossPercent = 0
  }

  /// Drawn from the seed, of the kind in which proposers duel and die often, and syncs are slow.
  init(harsh seed: UInt64, defect: Defect?) {
    self.init(seed: seed, defect: defect)
    members = 3
    spares = 1
    lossPercent = 30
    syncMicroseconds = 100_000
    losesDisk = false
    unrest = 4
  }

  /// Drawn from the seed.
  init(seed: UInt64, defect: Defect? = nil) {
    var generator = SeededGenerator(seed: seed ^ 0xA5A5)
    self.seed = seed
    self.defect = defect
    members = generator.pick(3...5)
    spares = generator.pick(0...2)
    lossPercent = generator.below(30)
    syncMicroseconds = [2_000, 20_000, 300_000][generator.pick(0...2)]
    losesDisk = members >= 4 && generator.chance(1, of: 2)
    if generator.chance(1, of: 3) { rules = .first }
  }
}

/// One simulated machine: its disk, its process, and the state that the caller of a view change keeps.
final class WorldNode {
  let index: Int
  let signatures: PlainSignatures
  // Disk
  var disk: ViewRecords
  var log: [UInt64] = []
  var ceiling: UInt64 = 0
  /// Its origin, if a view has voided entries of it.
  var spent: OriginIndex?
  // Process
  var machine: ViewChange
  var boot = 0
  var isUp = true
  var pending: [(number: PersistNumber, records: [ViewRecord], entering: Decision?)] = []
  var durable: PersistNumber = 0
  var gated: [(to: ViewPeer, SignedViewMessage, after: PersistNumber)] = []
  var needs: [(value: ViewValue, hash: Hash256)] = []
  var mayAck = false
  var wantsToJoin: Bool
  var joinAt: UInt64 = 0
  var wedgedSince: UInt64?

  init(index: Int, disk: ViewRecords, machine: ViewChange, wantsToJoin: Bool) {
    self.index = index
    signatures = PlainSignatures(node: index)
    self.disk = disk
    self.machine = machine
    self.wantsToJoin = wantsToJoin
  }
}

/// Simulates view changes in a cluster in virtual time, and reports any violation in a run.
final class ViewWorld {
  enum Event {
    case frame(to: Int, type: UInt8, body: [UInt8])
    case beat(to: Int, from: ViewPeer, view: UInt64)
    case synced(node: Int, boot: Int, number: PersistNumber)
  }

  let settings: WorldSettings
  let cluster: Hash256
  let genesis: Decision
  var generator: SeededGenerator
  var nodes: [WorldNode] = []
  var now: UInt64 = 1_000
  var queue: [(at: UInt64, order: UInt64, event: Event)] = []
  var nextOrder: UInt64 = 0
  var cutOff: Int?
  var isCalm = false
  /// Called for each message that leaves: may crash its sender.
  var onSend: ((ViewWorld, WorldNode, ViewMessage) -> Void)?
  var hasWiped = false
  var violations: [String] = []
  // Ghosts
  var decisions: [Decision]
  var acks: [[[UInt64]]] = []
  var beats: [[UInt64]] = []
  var ballots: [String: String] = [:]
  var proposed: [String: Hash256] = [:]
  var entered: [UInt64]
  var leases: [String: Int] = [:]
  var joins = 0
  var resumptions = 0
  var longestWedge: UInt64 = 0

  init(_ settings: WorldSettings) {
    self.settings = settings
    generator = SeededGenerator(seed: settings.seed)
    let members = (0..<settings.members).map {
      Genesis.Member(
        publicKey: PlainSignatures(node: $0).publicKey, name: "n\($0)", token: StoreToken(100 + UInt64($0)))
    }
    guard let genesis = try? Genesis(members: members) else { preconditionFailure("a member list") }
    cluster = genesis.clusterID
    self.genesis = Decision(genesis: genesis, rules: settings.rules)
    decisions = [self.genesis]
    let count = settings.members + settings.spares
    entered = Array(repeating: 0, count: count)
    for index in 0..<count {
      let disk = ViewRecords(
        store: StoreToken(100 + UInt64(index)), genesis: self.genesis, publicKey: PlainSignatures(node: index).publicKey
      )
      let machine = makeMachine(index, disk, boot: 0)
      let node = WorldNode(index: index, disk: disk, machine: machine, wantsToJoin: index >= settings.members)
      node.joinAt = generator.below(settings.chaosMicroseconds)
      node.mayAck = machine.me != nil
      nodes.append(node)
    }
  }

  func makeMachine(_ index: Int, _ disk: ViewRecords, boot: Int) -> ViewChange {
    var configuration = ViewChange.Configuration(cluster: cluster, seed: settings.seed &+ UInt64(index * 1_000 + boot))
    configuration.seam = settings.defect?.seam ?? Seam()
    return ViewChange(configuration: configuration, signatures: PlainSignatures(node: index), records: disk)
  }

  func violate(_ text: String) {
    if violations.count < 5 { violations.append("seed \(settings.seed) at \(now / 1_000) ms: \(text)") }
  }

  // MARK: Running

  /// Chaos, then calm: everything must have come to rest by its end.
  func run() -> [String] {
    while now < settings.chaosMicroseconds && violations.isEmpty {
      if settings.hasFaults { disturb() }
      turn()
    }
    isCalm = true
    cutOff = nil
    let absent = settings.leavesOneOut ? whoIsNotNeeded() : nil
    if let absent, absent.isUp { crash(absent) }
    for node in nodes where !node.isUp && node !== absent { start(node) }
    let end = now + 30_000_000
    while now < end && violations.isEmpty && !isSettled { turn() }
    if violations.isEmpty && !isSettled {
      let states = nodes.map { node in
        let me = node.machine.me.map { "member \($0)" } ?? "nobody"
        let wedged = node.machine.isWedged ? ", wedged" : ""
        return "\(node.index): \(me) in view \(node.machine.view.number)\(wedged), needs \(node.needs.count)"
      }
      let members = decisions.last?.value.members.map { "\($0.origin)/\($0.token)" } ?? []
      violate("not settled: \(members) \(states)")
    }
    return violations
  }

  /// Somebody without whom the newest view can be changed still.
  private func whoIsNotNeeded() -> WorldNode? {
    guard let value = decisions.last?.value else { return nil }
    let electors = value.members.map(\.origin) + (value.tieBreaker.map { [$0] } ?? [])
    let voters = electors.map { Int(value.origins[$0.int].publicKey.bytes[0]) }
    let spared = nodes.filter { !voters.contains($0.index) || voters.count > value.view.majority }
    return spared.isEmpty ? nil : spared[Int(generator.below(UInt64(spared.count)))]
  }

  /// All that are there are members of one view, and nobody is wedged.
  var isSettled: Bool {
    let newest = decisions.count - 1
    return nodes.filter(\.isUp).allSatisfy {
      let isMember = $0.machine.me != nil
      return $0.machine.view.number == newest && !$0.machine.isWedged && !$0.machine.isBehind && $0.mayAck == isMember
        && isMember && $0.machine.me.map($0.machine.view.isWriter) == true
    }
  }

  func turn() {
    now += 5_000
    while let next = queue.indices.min(by: { (queue[$0].at, queue[$0].order) < (queue[$1].at, queue[$1].order) }),
      queue[next].at <= now
    {
      let event = queue.remove(at: next).event
      handle(event)
    }
    for node in nodes where node.isUp {
      work(node)
      give(node, .tick)
    }
    checkLeases()
    checkAcks()
  }

  /// What a replica does between view changes.
  private func work(_ node: WorldNode) {
    // Writing, also while wedged. In every second run most are quiet, and so keep their origins when they are dropped.
    let isQuiet = settings.hasFaults && settings.seed % 2 == 1 && node.index > 0
    if !isCalm, !isQuiet, let me = node.machine.me, node.machine.view.isWriter(me), node.machine.entering == nil,
      generator.chance(1, of: 4)
    {
      node.grow(me.int)
      node.log[me.int] += 1
    }
    // Fetching from anybody who is up.
    if generator.chance(1, of: 2) || !node.needs.isEmpty {
      let other = nodes[Int(generator.below(UInt64(nodes.count)))]
      if other.isUp, other.index != node.index, isLinked(node.index, other.index) { copy(from: other, to: node) }
    }
    for need in node.needs where node.holds(need.value) {
      node.needs.removeAll { $0.hash == need.hash }
      give(node, .holdsBase(valueHash: need.hash))
    }
    // Beats and acks. A wedge that times out ends without an effect.
    if settings.defect == .wedgeTimesOut, node.wedgedSince != nil, !node.machine.isWedged { node.mayAck = true }
    if node.mayAck, let me = node.machine.me, generator.chance(1, of: 3) {
      let number = Int(node.machine.view.number)
      let promise = node.machine.view.isWriter(me) ? now + generator.below(100_000) : 0
      node.ceiling = max(node.ceiling, promise + generator.below(2) * 50_000)
      if number < beats.count { beats[number][me.int] = max(beats[number][me.int], promise) } else { noteView(number) }
      if number < acks.count {
        for (origin, sequence) in node.log.enumerated() where origin < acks[number][me.int].count {
          acks[number][me.int][origin] = max(acks[number][me.int][origin], sequence)
        }
      }
      for other in nodes where other.index != node.index {
        transmit(.beat(to: other.index, from: .origin(me), view: node.machine.view.number), from: node.index)
      }
    }
    passOffer(of: node)
    if node.machine.me == nil, node.wantsToJoin || isCalm, now >= node.joinAt {
      let token = node.machine.joinToken(orElse: StoreToken(generator.next() | 1))
      give(node, .join(name: "n\(node.index)", token: token))
    }
  }

  /// A member that is no writer tells another one how it could write.
  private func passOffer(of node: WorldNode) {
    guard let me = node.machine.me, !node.machine.view.isWriter(me), !node.machine.isBehind else { return }
    if node.spent == me { give(node, .chooseSuccessor(token: StoreToken(generator.next() | 1))) }
    let offer = WriterOffer(member: me, token: node.machine.successorToken)
    let other = nodes[Int(generator.below(UInt64(nodes.count)))]
    guard node.spent != me || offer.token != nil, other.isUp, isLinked(node.index, other.index),
      other.machine.view.number == node.machine.view.number
    else { return }
    if !other.machine.offers.contains(offer) { other.machine.offers.append(offer) }
    guard generator.chance(1, of: 30) else { return }
    var wish = MembershipRequest()
    wish.accept(offer, in: other.machine.value)
    give(other, .propose(wish))
  }

  private func noteView(_ number: Int) {
    while beats.count <= number {
      beats.append(Array(repeating: 0, count: 64))
      acks.append(Array(repeating: Array(repeating: 0, count: 64), count: 64))
    }
  }

  private func copy(from other: WorldNode, to node: WorldNode) {
    for origin in other.log.indices {
      node.grow(origin)
      var limit = other.log[origin]
      if let cut = node.machine.newestKnown.value.truncationPoint(of: OriginIndex(UInt32(origin))) {
        limit = min(limit, cut)
      }
      node.log[origin] = max(node.log[origin], limit)
    }
  }

  // MARK: Faults

  private func disturb() {
    if generator.chance(settings.unrest, of: 100) {
      let node = nodes[Int(generator.below(UInt64(nodes.count)))]
      if node.isUp { crash(node) } else { start(node) }
    }
    if generator.chance(settings.unrest, of: 40), let down = nodes.first(where: { !$0.isUp }) { start(down) }
    if generator.chance(1, of: 100) { cutOff = generator.chance(1, of: 2) ? nil : generator.pick(0...nodes.count - 1) }
    if generator.chance(settings.unrest, of: 50) { proposeSomething() }
    if settings.losesDisk, !hasWiped, generator.chance(1, of: 500) { wipe() }
  }

  private func proposeSomething() {
    guard let newest = decisions.last?.value else { return }
    let node = nodes[Int(generator.below(UInt64(nodes.count)))]
    guard node.isUp, node.machine.me != nil else { return }
    var wish = MembershipRequest()
    if newest.rules > .first, generator.chance(1, of: 2) {
      wish.drops = [newest.writers[Int(generator.below(UInt64(newest.writers.count)))]]
    } else if newest.members.count > 3, !settings.losesDisk {
      wish.removals = [newest.members[Int(generator.below(UInt64(newest.members.count)))].origin]
    } else {
      // Changes nothing; a duel all the same.
      wish.removals = [OriginIndex(4_000)]
    }
    give(node, .propose(wish))
    if generator.chance(1, of: 3) { crash(node) }
  }

  private func wipe() {
    guard let node = nodes.first(where: { $0.machine.me != nil && $0.isUp }) else { return }
    hasWiped = true
    crash(node)
    node.disk = ViewRecords(
      store: StoreToken(generator.next() | 1), genesis: genesis, publicKey: PlainSignatures(node: node.index).publicKey)
    node.log = []
    node.ceiling = 0
    entered[node.index] = 0
    node.joinAt = now
    node.wantsToJoin = true
  }

  /// Half of the commits in flight are lost at a random place: those behind it are lost as well.
  func crash(_ node: WorldNode) {
    let kept = generator.pick(0...node.pending.count)
    for commit in node.pending.prefix(kept) { apply(commit, node) }
    node.isUp = false
    node.mayAck = false
    node.pending = []
    node.gated = []
    node.needs = []
    node.wedgedSince = nil
  }

  func start(_ node: WorldNode) {
    node.boot += 1
    node.durable = 0
    node.isUp = true
    node.machine = makeMachine(node.index, node.disk, boot: node.boot)
    node.mayAck = node.machine.me != nil && !node.machine.isWedged
    if !node.machine.value.contains(node.disk.identity?.origin ?? OriginIndex(9_999)) { node.wantsToJoin = true }
  }

  private func apply(_ commit: (number: PersistNumber, records: [ViewRecord], entering: Decision?), _ node: WorldNode) {
    for record in commit.records {
      // Through the bytes, as a disk would.
      let bytes = record.bytes
      guard let read = try? ViewRecord(key: record.key, stored: bytes), read == record
      else { return violate("a record reads differently") }
      if case .ceiling(let stamp) = read { node.ceiling = max(node.ceiling, stamp.value) }
      // A disk has the archive of origins, too, which those bytes lack.
      node.disk.restore(record.key == .view ? record : read)
    }
    guard let decision = commit.entering else { return }
    for origin in node.log.indices {
      let index = OriginIndex(UInt32(origin))
      guard let cut = decision.value.truncationPoint(of: index), node.log[origin] > cut else { continue }
      if index == node.disk.identity?.origin { node.spent = index }
      node.log[origin] = cut
    }
  }

  // MARK: Events

  func isLinked(_ left: Int, _ right: Int) -> Bool { cutOff == nil || cutOff != left && cutOff != right }

  private func schedule(_ event: Event, after delay: UInt64) {
    nextOrder += 1
    queue.append((now + delay, nextOrder, event))
  }

  func transmit(_ event: Event, from: Int) {
    let to: Int
    switch event {
    case .frame(let node, _, _), .beat(let node, _, _): to = node
    case .synced: return
    }
    guard isLinked(from, to) else { return }
    if !isCalm, generator.chance(settings.lossPercent, of: 100) { return }
    let slow: UInt64 = settings.hasFaults && !isCalm && generator.chance(1, of: 20) ? 2_500_000 : 15_000
    schedule(event, after: 200 + generator.below(slow))
    if settings.hasFaults, !isCalm, generator.chance(1, of: 10) {
      schedule(event, after: 200 + generator.below(200_000))
    }
  }

  private func handle(_ event: Event) {
    switch event {
    case .frame(let to, let type, let body):
      guard nodes[to].isUp else { return }
      guard let signed = try? body.withUnsafeBytes({ try SignedViewMessage(frameType: type, body: $0) }) else {
        return violate("frame \(type) does not decode")
      }
      // A replica would fetch the archive of origins.
      if case .decided(let decision) = signed.message, !decision.value.isWhole {
        return give(nodes[to], .decision(decisions[Int(decision.number)]))
      }
      give(nodes[to], .message(signed))
    case .beat(let to, let from, let view):
      if nodes[to].isUp { give(nodes[to], .heardView(from: from, view: view, isBeat: true)) }
    case .synced(let index, let boot, let number):
      let node = nodes[index]
      guard node.isUp, node.boot == boot, let position = node.pending.firstIndex(where: { $0.number == number }) else {
        return
      }
      for commit in node.pending[...position] { apply(commit, node) }
      node.pending.removeSubrange(...position)
      node.durable = number
      let ready = node.gated.filter { $0.after <= number }
      node.gated.removeAll { $0.after <= number }
      for item in ready { post(item.1, to: item.to, from: node) }
      give(node, .durable(number))
    }
  }

  func give(_ node: WorldNode, _ input: ViewInput) {
    var effects: [ViewEffect] = []
    node.machine.step(input, nowMicroseconds: now, &effects)
    var wantsFacts = false
    for effect in effects {
      if case .wedged = effect { wantsFacts = true }
      carryOut(effect, node)
    }
    if wantsFacts {
      let held = node.machine.value.listedOrigins.map { $0.int < node.log.count ? node.log[$0.int] : 0 }
      let acks = held.map {
        Head(sequence: $0, hash: $0 == 0 ? .zero : Hash256(word0: $0, word1: 1, word2: 1, word3: 1))
      }
      give(node, .facts(ViewFacts(acks: acks, ceiling: Stamp(node.ceiling))))
    }
  }

  private func carryOut(_ effect: ViewEffect, _ node: WorldNode) {
    switch effect {
    case .persist(let number, let records):
      node.pending.append((number, records, nil))
      schedule(
        .synced(node: node.index, boot: node.boot, number: number),
        after: 100 + generator.below(isCalm ? 5_000 : settings.syncMicroseconds))
    case .entering(let decision, let number):
      if let index = node.pending.firstIndex(where: { $0.number == number }) { node.pending[index].entering = decision }
    case .send(let to, let message, let after):
      if after > node.durable { node.gated.append((to, message, after)) } else { post(message, to: to, from: node) }
    case .wedged:
      node.mayAck = false
      node.wedgedSince = now
    case .unwedged:
      node.mayAck = true
      if let since = node.wedgedSince { longestWedge = max(longestWedge, now - since) }
      node.wedgedSince = nil
    case .needsEntries(let value, let hash): node.needs.append((value, hash))
    case .decided(let decision): checkDecision(decision)
    case .entered(let view, let me): checkEntered(view, me, node)
    case .sealed:
      node.mayAck = false
      node.wantsToJoin = true
      node.joinAt = now + generator.below(500_000)
    case .leaseTaken: leases["\(node.machine.view.number)", default: 0] += 1
    }
  }

  private func post(_ signed: SignedViewMessage, to peer: ViewPeer, from node: WorldNode) {
    let place = "\(signed.message.view)"
    switch signed.message {
    case .prepare(_, let ballot, _):
      let sender = "\(node.index) in run \(node.boot)"
      if let other = ballots["\(place) \(ballot)"], other != sender {
        violate("ballot \(ballot) of \(other) run by \(sender)")
      }
      ballots["\(place) \(ballot)"] = sender
    case .accept(_, let ballot, let value):
      let hash = value.hash
      if let other = proposed["\(place) \(ballot)"], other != hash { violate("ballot \(ballot) carries two values") }
      proposed["\(place) \(ballot)"] = hash
    case .promise, .nack, .accepted, .decided, .ask, .lease, .grant, .denied, .release, .join: break
    }
    let key: PublicKey?
    switch peer {
    case .node(let publicKey): key = publicKey
    case .origin(let origin): key = decisions[decisions.count - 1].value.register[origin]?.publicKey
    }
    guard let key else { return }
    transmit(.frame(to: Int(key.bytes[0]), type: signed.frameType, body: signed.body), from: node.index)
    onSend?(self, node, signed.message)
  }
}

extension WorldNode {
  func grow(_ origin: Int) {
    while log.count <= origin { log.append(0) }
  }

  func holds(_ value: ViewValue) -> Bool {
    value.base.enumerated().allSatisfy { place, head in head.sequence <= (place < log.count ? log[place] : 0) }
  }
}
