import OrderBook
import Primitives
import Runtime
import TestSupport
import Testing

@testable import EventLog
@testable import Replica

/// A replica with a corrupted book detects the corruption, stops serving, and returns with a correct book. A replica
/// that lies does not stop the other replicas.
@Suite(.takesTurns) struct HealthTests {
  /// Nodes that have traded, with orders at rest.
  private static func trading(_ cluster: VirtualCluster, commands: Int, seed: UInt64) -> Dot {
    let instrument = cluster.defineInstrument()
    var workload = Workload(seed: seed, instrument: instrument)
    for count in 0..<commands {
      let time = VirtualCluster.wallStartMilliseconds + cluster.nowMicroseconds / 1000
      cluster.submit([workload.next(clientTimeMilliseconds: time)], to: count % cluster.nodes.count)
      cluster.run(milliseconds: 10)
    }
    return instrument
  }

  private static func states(_ cluster: VirtualCluster, _ index: Int) -> [Finding.State] {
    cluster.nodes[index].notices.compactMap { if case .finding(let finding) = $0 { finding.state } else { nil } }
  }

  @Test(arguments: [3, 2, 1], (1...4 as ClosedRange<UInt64>).inDebugOnly(1)) func findsItsOwnDamage(
    _ nodes: Int, _ seed: UInt64
  ) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: seed)
    let instrument = Self.trading(cluster, commands: 150, seed: seed)
    #expect(cluster.settle())
    let victim = nodes - 1
    cluster.give(.inject(.flipBookBit(seed: seed)), to: victim)
    var notice = cluster.nodes[victim].notices.last { if case .injected = $0 { true } else { false } }
    guard case .injected(let flip)? = notice else { return #expect(Bool(false), "nothing was flipped") }
    var found: UInt64?
    for milliseconds in 1...1_500 where found == nil {
      cluster.run(milliseconds: 1)
      if !cluster.nodes[victim].replica.healthState.serves { found = UInt64(milliseconds) }
    }
    #expect(try #require(found) <= 1_100, "a whole pass takes a second")
    // It says no to orders and takes part in everything else.
    let before = cluster.nodes[victim].refused.count
    cluster.submit([.cancelAll(CancelAll(account: AccountID(9), instrument: instrument))], to: victim, request: 9_000)
    #expect(cluster.nodes[victim].refused.dropFirst(before) == [.rebuilding])
    if nodes > 1 {
      cluster.submit([.cancelAll(CancelAll(account: AccountID(9), instrument: instrument))], to: 0, request: 9_001)
    }
    cluster.run(milliseconds: 4_000)
    #expect(cluster.nodes[victim].replica.healthState == .sound)
    #expect(Self.states(cluster, victim).first == .rebuilding && Self.states(cluster, victim).last == .repaired)
    #expect(cluster.settle())
    let hashes = cluster.nodes.map { $0.replica.bookHash() }
    #expect(hashes.allSatisfy { $0 == hashes[0] })
    for node in cluster.nodes where node.index != victim { #expect(node.replica.findings.total == 0) }
    notice = cluster.nodes[victim].notices.last { if case .finding = $0 { true } else { false } }
    guard case .finding(let finding)? = notice else { return #expect(Bool(false), "no finding") }
    #expect(finding.cause == .bookDamage && finding.priceTicks == flip.priceTicks && finding.instrument == instrument)
    if flip.field != .sum {
      let difference = try #require(finding.differences.first)
      #expect(finding.differencesTotal == 1 && difference.dot == flip.order)
      let values = [difference.here, difference.other].map { flip.field == .open ? $0?.openLots : $0?.filledLots }
      #expect(values == [flip.after, flip.before])
    }
    // And it is on disk.
    var stored = cluster.configuration(victim)
    try stored.restore(from: cluster.nodes[victim].disk)
    #expect(stored.findings == cluster.nodes[victim].replica.findings)
  }

  @Test(arguments: (1...4 as ClosedRange<UInt64>).inDebugOnly(1)) func isContradictedByAMajority(_ seed: UInt64) throws
  {
    let cluster = try VirtualCluster(nodes: 3, seed: seed)
    _ = Self.trading(cluster, commands: 60, seed: seed)
    cluster.give(.inject(.skipFill), to: 2)
    var workload = Workload(seed: seed + 100, instrument: cluster.nodes[2].accepted[0].dot)
    for count in 0..<300 {
      let time = VirtualCluster.wallStartMilliseconds + cluster.nowMicroseconds / 1000
      cluster.submit([workload.next(clientTimeMilliseconds: time)], to: count % 2, request: UInt64(10_000 + count))
      cluster.run(milliseconds: 10)
    }
    cluster.run(milliseconds: 5_000)
    let causes = cluster.nodes[2].replica.findings.findings.map(\.cause)
    #expect(causes == [.contradicted])
    let notice = cluster.nodes[2].notices.last { if case .leftOut = $0 { true } else { false } }
    guard case .leftOut(let fill)? = notice else { return #expect(Bool(false), "no fill was left out") }
    #expect(cluster.nodes[2].replica.findings.findings.first?.fill == fill)
    #expect(cluster.nodes[2].replica.healthState == .sound)
    #expect(cluster.rest())
    // What it says of final entries now is what the others say.
    #expect(cluster.nodes[2].final.items == cluster.nodes[0].final.items)
    #expect(cluster.nodes[2].final.events == cluster.nodes[0].final.events)
    // If it was wrong in the open before it knew, it was accused once by each; nobody stopped.
    for index in 0..<2 {
      let findings = cluster.nodes[index].replica.findings.findings
      #expect(findings.count <= 1 && cluster.nodes[index].replica.healthState == .sound)
      for finding in findings { #expect(finding.state == .accused && finding.origin == cluster.origin(2)) }
    }
  }

  @Test func aRepairLocatesDamageThatOthersNoticedFirst() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1, scrubMicroseconds: 0)
    _ = Self.trading(cluster, commands: 60, seed: 1)
    try #require(cluster.rest())
    let (victim, instrument) = (cluster.nodes[2], cluster.nodes[2].accepted[0].dot)
    _ = victim.replica.bookHash()
    _ = victim.replica.flip(.instrument, seed: 1)
    let order = Order(
      instrument: instrument, account: AccountID(1), side: .buy, type: .limit, priceTicks: 1, quantityLots: 6)
    cluster.submit([.order(order)], to: 0)
    cluster.run(milliseconds: 10_000)
    let finding = try #require(victim.replica.findings.findings.first)
    #expect(finding.cause != .bookDamage && finding.state == .repaired, "\(finding)")
    #expect(finding.damage == .book && finding.instrument == instrument, "\(finding)")
  }

  /// A member that was wrong once, and is right again, counts when others are.
  @Test(arguments: (1...3 as ClosedRange<UInt64>).inDebugOnly(1)) func eachIsHealedInItsTurn(_ seed: UInt64) throws {
    let cluster = try VirtualCluster(nodes: 3, seed: seed)
    _ = Self.trading(cluster, commands: 60, seed: seed)
    var workload = Workload(seed: seed + 100, instrument: cluster.nodes[2].accepted[0].dot)
    for victim in [2, 0, 1] {
      cluster.give(.inject(.skipFill), to: victim)
      for count in 0..<300 {
        let time = VirtualCluster.wallStartMilliseconds + cluster.nowMicroseconds / 1000
        let request = UInt64(10_000 + victim * 1_000 + count)
        cluster.submit(
          [workload.next(clientTimeMilliseconds: time)], to: (victim + 1 + count % 2) % 3, request: request)
        cluster.run(milliseconds: 10)
      }
      cluster.run(milliseconds: 5_000)
      #expect(
        cluster.nodes[victim].replica.findings.findings.last { $0.cause == .contradicted }?.state == .repaired,
        "node \(victim)")
      for node in cluster.nodes {
        #expect(node.replica.healthState == .sound)
        #expect(node.replica.checkpoints.newest == cluster.nodes[0].replica.checkpoints.newest)
      }
    }
  }

  @Test(.needsOptimisedCode, arguments: [2, 3, 5]) func aLiarStopsNobody(_ nodes: Int) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: 5, liars: [0])
    _ = Self.trading(cluster, commands: 1_500, seed: 5)
    cluster.run(milliseconds: 15_000)
    for node in cluster.nodes where node.index != 0 {
      #expect(node.replica.healthState.serves)
      let findings = node.replica.findings.findings
      #expect(findings.map(\.cause) == [.wrongAttestation], "accused once")
      #expect(findings.first?.origin == cluster.origin(0))
    }
    // What was found before a restart is not found again after it, though the lie is told again.
    guard nodes > 2 else { return }
    for _ in 0..<2 {
      cluster.crash(1)
      cluster.run(milliseconds: 1_000)
      _ = Self.trading(cluster, commands: 1_000, seed: 6)
      cluster.run(milliseconds: 15_000)
      #expect(cluster.nodes[1].replica.healthState.serves)
      #expect(cluster.nodes[1].replica.findings.findings.map(\.cause) == [.wrongAttestation], "accused once")
    }
  }

  /// The log on its disk is another one than the others applied: no book that is made from it can be proven. After some
  /// attempts it says what it cannot reconcile, and what can be done; the others go on.
  @Test func saysWhatItCannotReconcile() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 3)
    _ = Self.trading(cluster, commands: 200, seed: 3)
    #expect(cluster.settle())
    let victim = cluster.nodes[2]
    let index = try #require(victim.log.indices.first { $0 > 5 && victim.log[$0].withAlteredOrder { _ in 0 } != nil })
    let batch = victim.log[index]
    let bytes = try #require(batch.withAlteredOrder { _ in 0 }).bytes
    victim.log[index] = Batch(
      origin: batch.origin, firstSequence: batch.firstSequence,
      entries: try bytes.withReader { (reader) throws(CodecError) in try reader.readBatch() }.1, bytes: bytes,
      hash: batch.hash, view: batch.view, signature: batch.signature)
    cluster.give(.inject(.flipBookBit(seed: 3)), to: 2)
    var workload = Workload(seed: 9, instrument: cluster.nodes[0].accepted[0].dot)
    for count in 0..<3_000 where victim.replica.healthState != .unreconciled {
      let time = VirtualCluster.wallStartMilliseconds + cluster.nowMicroseconds / 1000
      cluster.submit([workload.next(clientTimeMilliseconds: time)], to: count % 2, request: UInt64(20_000 + count))
      cluster.run(milliseconds: 10)
    }
    #expect(victim.replica.healthState == .unreconciled)
    let finding = try #require(victim.replica.findings.findings.last)
    #expect(finding.state == .unreconciled && finding.attempts == BookRepair.attemptsMax)
    // Which checkpoint, and what it is here and there.
    let right = try #require(cluster.nodes[0].replica.checkpoints.kept.first { $0.number == finding.checkpoint })
    #expect(finding.mine != finding.theirs && finding.mine != .zero, "\(finding)")
    #expect(finding.theirs == right.hash || finding.theirs == right.bookHash, "\(finding)")
    #expect(finding.text().contains("cannot be reconciled after \(BookRepair.attemptsMax) attempts"))
    #expect(finding.text().contains("the majority may be wrong; keep this node's directory"))
    // It tries no more, serves nothing, and the others do not mind.
    let attempts = victim.replica.findings.findings.last?.attempts
    cluster.run(milliseconds: 30_000)
    #expect(victim.replica.findings.findings.last?.attempts == attempts)
    let before = victim.refused.count
    cluster.submit([workload.next(clientTimeMilliseconds: 1)], to: 2, request: 90_000)
    #expect(victim.refused.dropFirst(before) == [.rebuilding])
    for node in cluster.nodes.dropLast() { #expect(node.replica.healthState.serves) }
  }

  /// The record is a format: other programs read it.
  @Test func goldenRecord() throws {
    var log = FindingLog()
    var finding = Finding(number: 1, cause: .bookDamage, state: .rebuilding, nowMilliseconds: 1_000)
    finding.damage = .sum
    finding.instrument = Dot(origin: OriginIndex(1), sequence: 2)
    finding.side = .sell
    finding.priceTicks = 100
    finding.orders = [Dot(origin: OriginIndex(3), sequence: 1_234)]
    log.add(finding)
    finding = Finding(number: 2, cause: .contradicted, state: .repaired, nowMilliseconds: 2_000, origin: OriginIndex(4))
    finding.changedMilliseconds = 2_500
    finding.checkpoint = 9
    finding.mine = Hash256(word0: 1, word1: 2, word2: 3, word3: 4)
    finding.entry = Dot(origin: OriginIndex(5), sequence: 6)
    finding.attempts = 2
    let here = RestingOrder(
      dot: Dot(origin: OriginIndex(3), sequence: 7), instrument: Dot(origin: OriginIndex(1), sequence: 2),
      account: AccountID(8), side: .buy, priceTicks: 99, openLots: 5, filledLots: 0, clientOrderID: .none)
    finding.differences = [OrderDifference(dot: here.dot, here: here, other: nil)]
    finding.differencesTotal = 40
    finding.fill = FillAttestation(
      maker: Dot(origin: OriginIndex(1), sequence: 3), taker: Dot(origin: OriginIndex(2), sequence: 4), priceTicks: 98,
      quantityLots: 6)
    finding.lastSequence = 8
    log.add(finding)
    let zero = String(repeating: "00", count: 32)
    let one = (1...4).map { "000000000000000\($0)" }.joined()
    func record(_ version: String, _ fills: [String]) -> String {
      version + "02" + "02"
        + "01" + "01" + "02" + "e807" + "e807" + "00" + "00" + zero + zero + "02" + "0102" + "02" + "64" + "01"
        + "03d209" + "0000" + "00" + "00" + "00" + fills[0]
        + "02" + "02" + "03" + "d00f" + "c413" + "05" + "09" + one + zero + "00" + "0000" + "00" + "00" + "00" + "0506"
        + "02" + "28" + "01" + "0307" + "01" + "0102" + "08" + "00" + "63" + "00" + "05" + "00" + "05" + fills[1]
    }
    let hex = log.bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    let fill = "01" + "0103" + "0204" + "62" + "06"
    #expect(hex == record("04", ["00" + "00" + "0000", fill + "08" + "0000"]))
    #expect(try FindingLog(bytes: log.bytes) == log)
    func read(_ text: String) throws -> FindingLog {
      let digits = text.compactMap { UInt8($0.hexDigitValue ?? 0) }
      return try FindingLog(bytes: stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] })
    }
    // Earlier releases stored no balances, no last sequences, and no fills.
    #expect(try read(record("03", ["00" + "00", fill + "08"])) == log)
    let olders: [(String, FillAttestation?)] = [
      (record("01", ["", ""]), nil), (record("02", ["00", fill]), finding.fill),
    ]
    for (text, fill) in olders {
      let older = try read(text)
      #expect(older.findings.map(\.number) == [1, 2] && older.findings[1].differences == finding.differences)
      #expect(older.findings[1].fill == fill && older.findings[1].lastSequence == 0)
    }
    for count in 0..<log.bytes.count {
      #expect(throws: CodecError.self) { try FindingLog(bytes: Array(log.bytes.prefix(count))) }
    }
    #expect(log.open == 1)
  }

  @Test func aFindingKeepsWhatATrailingStopHasSeen() throws {
    let plain = RestingOrder(
      dot: Dot("3-7")!, instrument: Dot("1-2")!, account: AccountID(8), side: .sell, priceTicks: 0, openLots: 5,
      filledLots: 0, clientOrderID: .none)
    var (tracking, held) = (plain, plain)
    (tracking.protection.trailingBasisPoints, tracking.isTracking, tracking.extremeTicks) = (150, true, 101)
    (held.protection.role, held.isHeld) = (.otoHeld, true)
    var finding = Finding(number: 1, cause: .bookDamage, state: .repaired, nowMilliseconds: 1)
    finding.differences = [(tracking, plain), (plain, held), (nil, tracking)].map {
      OrderDifference(dot: plain.dot, here: $0, other: $1)
    }
    var log = FindingLog()
    log.add(finding)
    #expect(try FindingLog(bytes: log.bytes) == log)
  }

  @Test func namesAreToldWhereTheyAreKnown() {
    var finding = Finding(number: 1, cause: .equivocation, state: .accused, nowMilliseconds: 1, origin: OriginIndex(4))
    #expect(finding.text() == "finding 1: member 4 signed two batches for one sequence; nothing to repair here")
    #expect(finding.text(member: "n7").hasPrefix("finding 1: n7 (member 4) signed two batches for one sequence;"))
    finding = Finding(number: 2, cause: .contradicted, state: .noticed, nowMilliseconds: 1)
    finding.fill = FillAttestation(maker: Dot("1-2")!, taker: Dot("2-3")!, priceTicks: 4, quantityLots: 5)
    #expect(finding.text().contains("missing fill: 5 lots at 4 ticks, maker 1-2, taker 2-3; noticed"))
    #expect(finding.text(missed: "0.5 at 4.00").contains("missing fill: 0.5 at 4.00, maker 1-2, taker 2-3; noticed"))
    finding.priceTicks = 100
    #expect(finding.text(place: "BTC-USD sell at 1.00").contains("majority's, BTC-USD sell at 1.00;"))
    #expect(finding.text().contains("majority's at 100 ticks;"))
    finding = Finding(number: 3, cause: .logDamage, state: .noticed, nowMilliseconds: 1)
    finding.entry = Dot("1-7")!
    #expect(finding.text() == "finding 3: the stored log is damaged, entry 1-7; noticed")
    finding.lastSequence = 90
    #expect(finding.text() == "finding 3: the stored log is damaged, entries 1-7 to 90; noticed")
  }

  @Test func keepsTheNewestAndWhatIsOpen() {
    var log = FindingLog()
    for number in 1...UInt64(FindingLog.kept + 10) {
      log.add(
        Finding(number: number, cause: .wrongDigest, state: number == 3 ? .unreconciled : .accused, nowMilliseconds: 1))
    }
    #expect(log.findings.count == FindingLog.kept && log.total == UInt64(FindingLog.kept + 10))
    #expect(log.findings.first?.number == 3 && log.open == 1)
  }
}
