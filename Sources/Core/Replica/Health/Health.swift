import EventLog
import OrderBook
import Primitives

/// A replica's own assessment of whether its state can be trusted.
public enum Health: UInt8, Hashable, Sendable, CaseIterable, CustomStringConvertible {
  /// Nothing speaks against it.
  case sound = 1
  /// Another node disagrees: this one replays its own log, and keeps serving meanwhile.
  case suspect = 2
  /// It disagrees with its own recomputation or with a majority's attestations. It serves nothing, and rebuilds its
  /// book from its log.
  case rebuilding = 3
  /// It could not make a book that a majority attests: it serves nothing, and an operator has to look.
  case unreconciled = 4

  /// Whether orders are taken, reads answered, and attestations and fills published.
  public var serves: Bool { self == .sound || self == .suspect }

  public var description: String {
    switch self {
    case .sound: "sound"
    case .suspect: "suspect"
    case .rebuilding: "rebuilding"
    case .unreconciled: "unreconciled"
    }
  }
}

/// The record of corruption or disagreement that a node has detected: what it was, who noticed it, where, and what was
/// done about it.
public struct Finding: Equatable, Sendable {
  public enum Cause: UInt8, Hashable, Sendable, CaseIterable {
    /// The scrubber found memory that is not what was hashed.
    case bookDamage = 1
    /// More than half of the members attest another checkpoint.
    case contradicted = 2
    /// The own log leads to another checkpoint than the one that was derived.
    case replayDiffers = 3
    /// A member attests what was not, while this replica agrees with its own recomputation.
    case wrongAttestation = 4
    /// A node's digest names another book for the same entries, while this replica agrees with its own recomputation.
    case wrongDigest = 5
    /// Bytes of the stored log are not what was written, or are gone.
    case logDamage = 6
    /// A member has signed two batches for one sequence.
    case equivocation = 7
  }

  public enum State: UInt8, Hashable, Sendable, CaseIterable {
    case noticed = 1
    case rebuilding = 2
    case repaired = 3
    case unreconciled = 4
    /// Another node is wrong; there is nothing to repair here.
    case accused = 5
    /// Nobody keeps what is damaged any more; the stored log begins above it, with a snapshot.
    case outlived = 6

    /// Something is still to be done about it.
    public var isOpen: Bool { self == .noticed || self == .rebuilding || self == .unreconciled }
  }

  /// From 1, in the order in which they were noticed.
  public var number: UInt64
  public var cause: Cause
  public var state: State
  /// Wall-clock milliseconds: when it was noticed, and when `state` became what it is.
  public var noticedMilliseconds: UInt64
  public var changedMilliseconds: UInt64
  /// The node that disagreed, or is accused; nil if this node noticed it by itself.
  public var origin: OriginIndex?
  /// Number of the checkpoint that differs; 0 if none does.
  public var checkpoint: UInt64 = 0
  /// Its hash here, and as others attest it.
  public var mine = Hash256.zero
  public var theirs = Hash256.zero
  /// The damaged part of the book; nil if the scrubber did not find it.
  package var damage: BookDamage.Kind?
  /// Names the damaged item if `damage` does not.
  public var item = ""
  /// The location in the book: the instrument's id, side and price; none, nil and 0 if no location is known.
  public var instrument = Dot.none
  public var side: Side?
  public var priceTicks: Int64 = 0
  /// Orders of the block that is damaged.
  public var orders: [Dot] = []
  /// Place in the log: the entry that proves it, or from where on it is damaged; none if no such place is known.
  public var entry = Dot.none
  /// The last damaged sequence of a log; 0 if it is not known.
  public var lastSequence: UInt64 = 0
  /// How often the book was rebuilt.
  public var attempts: UInt64 = 0
  /// Orders of the damaged book that are not those of the rebuilt one, and how many there are.
  package var differences: [OrderDifference] = []
  public var differencesTotal: UInt64 = 0
  /// The same for balances.
  package var balances: [BalanceDifference] = []
  public var balancesTotal: UInt64 = 0
  /// A fill that had not been derived here and is one, as the rebuilt book shows; nil if none is known.
  public var fill: FillAttestation?
  public var correctedRows = CorrectedRows()

  public static let ordersMax = 64

  public init(number: UInt64, cause: Cause, state: State, nowMilliseconds: UInt64, origin: OriginIndex? = nil) {
    self.number = number
    self.cause = cause
    self.state = state
    noticedMilliseconds = nowMilliseconds
    changedMilliseconds = nowMilliseconds
    self.origin = origin
  }
}

extension Finding {
  var hasDetails: Bool { !item.isEmpty || correctedRows.total > 0 }

  /// Notes a checkpoint that differs, or the books at one.
  mutating func record(_ checkpoint: UInt64 = 0, mine: Hash256, theirs: Hash256, entry: Dot = .none) {
    self.checkpoint = checkpoint
    self.mine = mine
    self.theirs = theirs
    if !entry.isNone { self.entry = entry }
  }

  mutating func record(_ found: BookDamage) {
    (damage, item, instrument) = (found.kind, found.item, found.instrument)
    (side, priceTicks, orders) = (found.side, found.priceTicks, Array(found.orders.prefix(Self.ordersMax)))
  }
}

extension Finding: CustomStringConvertible {
  public var description: String { text() }

  /// A description for people.
  /// - Parameters:
  ///   - member: the name of `origin`, if it is known; else the text gives its index.
  ///   - place: the location in the book, formatted for people; else the text gives it in ticks.
  ///   - missed: `fill`, formatted for people; else the text gives it in ticks and lots.
  public func text(member: String? = nil, place: String? = nil, missed: String? = nil) -> String {
    let who = origin.map { origin in member.map { "\($0) (member \(origin))" } ?? "member \(origin)" } ?? "this node"
    var text = "finding \(number): \(what(who))"
    text += place.map { ", \($0)" } ?? placeText
    if orders.count == 1 {
      text += ", order \(orders[0])"
    } else if orders.count > 1 {
      text += ", \(orders.count.counted("order"))"
    }
    if mine != theirs { text += ": \(mine.prefix(12)) here, \(theirs.prefix(12)) there" }
    if !entry.isNone {
      text += lastSequence > entry.sequence ? ", entries \(entry) to \(lastSequence)" : ", entry \(entry)"
    }
    if let fill {
      let size = missed ?? "\(fill.quantityLots) lots at \(fill.priceTicks) ticks"
      text += "; missing fill: \(size), maker \(fill.maker), taker \(fill.taker)"
    }
    return text + balancesText + correctedText + stateText
  }

  private var correctedText: String {
    guard correctedRows.total > 0 else { return "" }
    var names = correctedRows.rows.map { "\($0.table) \($0.id) \($0.change)" }
    if correctedRows.total > names.count { names.append("and \(correctedRows.total - UInt64(names.count)) more") }
    return "; \(correctedRows.total.counted("exported row")) corrected: \(names.joined(separator: ", "))"
  }

  private var balancesText: String {
    let more = balancesTotal - min(balancesTotal, UInt64(balances.count))
    let texts: [String] = balances.map { difference in
      let (here, rebuilt) = (difference.here, difference.other)
      return "; \(here.asset) of account \(here.account): free \(here.free) and locked \(here.locked) here, "
        + "free \(rebuilt.free) and locked \(rebuilt.locked) in the rebuilt book"
    }
    return texts.joined() + (more > 0 ? "; and \(more.counted("more balance"))" : "")
  }

  private func what(_ who: String) -> String {
    switch cause {
    case .bookDamage where !item.isEmpty: "the book in memory is damaged (\(item))"
    case .bookDamage: "the book in memory is damaged (\(damage.map { "\($0)" } ?? "location unknown"))"
    case .contradicted: "this node's hash differs from the majority's"
    case .replayDiffers where checkpoint == 0: "replaying the log gives a different book"
    case .replayDiffers: "replaying the log gives a different hash"
    case .wrongAttestation: "\(who) published a wrong hash"
    case .wrongDigest: "\(who) has a different book for the same entries"
    case .logDamage: entry.isNone ? "the file on disk is damaged" : "the stored log is damaged"
    case .equivocation: "\(who) signed two batches for one sequence"
    }
  }

  private var placeText: String {
    var text = ""
    if !instrument.isNone { text += ", instrument \(instrument)" }
    if let side { text += " \(side.word)" }
    if priceTicks > 0 { text += " at \(priceTicks) ticks" }
    return text
  }

  /// Why the repair is stuck, and what the operator can do.
  private var advice: String {
    switch cause {
    case .bookDamage, .contradicted, .replayDiffers:
      "the stored log does not lead to the majority's hash; stop this node, then run `rialto verify DIR "
        + "--repair --from HOST:PORT`, or start it with an empty directory"
    case .logDamage:
      "no connected node has these entries; start a node that keeps them, or stop this one and run `rialto verify DIR "
        + "--repair --from HOST:PORT` with the address of a node that does"
    case .equivocation:
      "either version may be final on some node; start the silent members, because finality waits for them"
    case .wrongAttestation, .wrongDigest: "check the other node"
    }
  }

  private var stateText: String {
    switch state {
    case .noticed: "; noticed"
    case .rebuilding: "; not serving while it rebuilds (attempt \(attempts))"
    case .repaired where cause == .wrongAttestation: "; repaired"
    case .repaired:
      "; repaired after \(changedMilliseconds &- noticedMilliseconds) ms"
        + (cause != .logDamage ? ", proven equal" : entry.isNone ? ", rewritten" : ", fetched again from peers")
    case .unreconciled where cause == .logDamage: "; not repaired yet: \(advice)"
    case .unreconciled: "; cannot be reconciled after \(attempts.counted("attempt")): \(advice)"
    case .accused: "; nothing to repair here"
    case .outlived: "; no node keeps these entries any more, so the stored log now begins after them"
    }
  }
}

/// A node's newest findings, stored on disk as one record.
///
/// ```
/// findings  version 4 u8, total varint, count varint, each, oldest first
/// finding   number, cause u8, state u8, noticed, changed, origin + 1 or 0, checkpoint, mine 32, theirs 32,
///           damage u8, instrument id, side + 1 or 0, price, orders count, each id, entry id, attempts, differences,
///           differences count, each: id, flags u8 (1 here, 2 there), then for each side that is present
///           instrument id, account, side u8, price, stop price, open, filled, visible; whether a fill was missing
///           u8, then maker id, taker id, price, quantity; last sequence; balances, balances count, each: here, there
/// ```
/// Numbers are varints; a number that may be negative is encoded as its 64-bit pattern. An id (`Dot`) is an origin and
/// a sequence number. Nodes write version 4. Version 3 has no balances.
/// Version 2 also lacks the last sequence, and version 1 also lacks the fill.
public struct FindingLog: Equatable, Sendable {
  public static let kept = 64
  /// Oldest first.
  public private(set) var findings: [Finding] = []
  /// All that there ever were.
  public private(set) var total: UInt64 = 0

  public init() {}

  public var open: Int { findings.count { $0.state.isOpen } }

  /// The unfinished repair of the book, if any. Until it ends, the history tables may hold wrong rows.
  package var openOfBook: Finding? { findings.last { $0.state.isOpen && $0.cause.isOfBook } }

  /// Records that the host has rewritten a damaged file. Batches that it has lost get findings of their own.
  package mutating func addRewrite(fromMilliseconds start: UInt64, to end: UInt64) {
    var finding = Finding(number: total + 1, cause: .logDamage, state: .repaired, nowMilliseconds: start)
    finding.changedMilliseconds = max(start, end)
    add(finding)
  }

  mutating func add(_ finding: Finding) {
    total = finding.number
    findings.append(finding)
    guard findings.count > Self.kept else { return }
    // Drop a closed finding before an open one.
    findings.remove(at: findings.firstIndex { !$0.state.isOpen } ?? 0)
  }

  subscript(number: UInt64) -> Finding? {
    get { findings.last { $0.number == number } }
    set {
      guard let newValue, let index = findings.lastIndex(where: { $0.number == number }) else { return }
      findings[index] = newValue
    }
  }

  public var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(UInt8(4))
    writer.writeVarint(total)
    writer.writeVarint(UInt64(findings.count))
    for finding in findings {
      finding.write(to: &writer)
      writer.writeFields(finding.balancesTotal, finding.balances)
    }
    return writer.bytes
  }

  /// - Throws: `CodecError`.
  public init(bytes: [UInt8]) throws(CodecError) {
    (total, findings) = try bytes.withReader { (reader) throws(CodecError) in
      let version = try reader.readByte("findings version")
      guard (1...4).contains(version) else { throw .invalid(field: "findings version") }
      let total = try reader.readVarint("findings")
      var findings: [Finding] = []
      for _ in 0..<(try reader.readVarint("findings", max: UInt64(Self.kept))) {
        findings.append(try Finding(from: &reader, version: version))
      }
      try reader.expectEnd()
      guard zip(findings, findings.dropFirst()).allSatisfy({ $0.number < $1.number }),
        findings.last.map({ $0.number <= total }) ?? true
      else { throw .invalid(field: "finding number") }
      return (total, findings)
    }
  }
}

/// The items and corrected rows have a record of their own.
///
/// ```
/// count, each: finding number, noticed, item text, total, rows count, each: table text, id text, change u8
/// ```
extension FindingLog {
  var detailsBytes: [UInt8] {
    let detailed = findings.filter(\.hasDetails)
    var writer = ByteWriter()
    writer.writeVarint(UInt64(detailed.count))
    for one in detailed { writer.writeFields(one.number, one.noticedMilliseconds, one.item, one.correctedRows) }
    return writer.bytes
  }

  package mutating func readDetails(_ bytes: [UInt8]) throws(CodecError) {
    try bytes.withReader { (reader) throws(CodecError) in
      for _ in 0..<(try reader.readVarint("findings", max: UInt64(Self.kept))) {
        let (number, noticed) = try (reader.readVarint("finding number"), reader.readVarint("finding time"))
        let item = try reader.readText("finding item", max: Limits.reasonBytesMax)
        let rows: CorrectedRows = try reader.readField()
        guard self[number]?.noticedMilliseconds == noticed else { continue }
        self[number]?.item = item
        self[number]?.correctedRows = rows
      }
    }
  }
}

extension Finding {
  func write(to writer: inout ByteWriter) {
    writer.writeFields(number, cause.rawValue, state.rawValue, noticedMilliseconds, changedMilliseconds)
    writer.writeFields(origin.map { $0.int + 1 } ?? 0, checkpoint, mine, theirs, damage?.rawValue ?? 0)
    writer.writeFields(instrument, side.map { $0.rawValue + 1 } ?? 0, UInt64(bitPattern: priceTicks))
    writer.writeFields(Array(orders.prefix(Self.ordersMax)), entry, attempts, differencesTotal)
    writer.writeFields(min(differences.count, BookDifference.ordersMax))
    for difference in differences.prefix(BookDifference.ordersMax) {
      writer.write(difference.dot)
      writer.write(Self.flags(of: difference.here) | Self.flags(of: difference.other) << 1)
      for order in [difference.here, difference.other] {
        guard let order else { continue }
        writer.writeFields(order.instrument, order.account, order.side)
        for value in [order.priceTicks, order.stopPriceTicks, order.openLots, order.filledLots, order.visibleLots] {
          writer.writeVarint(UInt64(bitPattern: value))
        }
        guard !order.protection.isNone else { continue }
        writer.writeFields(UInt64(order.protection.word), order.isHeld, order.isTracking, order.extremeTicks)
      }
    }
    writer.writeOptional(fill) { writer, fill in
      writer.writeFields(
        fill.maker, fill.taker, UInt64(bitPattern: fill.priceTicks), UInt64(bitPattern: fill.quantityLots))
    }
    writer.writeVarint(lastSequence)
  }

  /// 1 for an order, plus 4 for a protective one. Only protocol version 4 has those, so the record keeps its version.
  private static func flags(of order: RestingOrder?) -> UInt8 { order.map { $0.protection.isNone ? 1 : 5 } ?? 0 }

  init(from reader: inout ByteReader, version: UInt8) throws(CodecError) {
    let number = try reader.readVarint("finding number")
    let cause: Cause = try reader.readCase("finding cause")
    let state: State = try reader.readCase("finding state")
    self.init(number: number, cause: cause, state: state, nowMilliseconds: try reader.readVarint("finding time"))
    changedMilliseconds = try reader.readVarint("finding time")
    let place = try reader.readVarint("finding origin", max: UInt64(Limits.originsMax))
    origin = place == 0 ? nil : OriginIndex(UInt32(place - 1))
    checkpoint = try reader.readVarint("finding checkpoint")
    mine = try reader.readHash("finding hash")
    theirs = try reader.readHash("finding hash")
    let kind = try reader.readByte("finding damage")
    damage = BookDamage.Kind(rawValue: kind)
    guard kind == 0 || damage != nil else { throw .invalid(field: "finding damage") }
    instrument = try reader.readDot("finding dot")
    let sideCode: UInt8 = try reader.readVarint("finding side", in: 0...2)
    side = sideCode == 0 ? nil : Side(rawValue: sideCode - 1)
    priceTicks = Int64(bitPattern: try reader.readVarint("finding price"))
    for _ in 0..<(try reader.readVarint("finding orders", max: UInt64(Self.ordersMax))) {
      orders.append(try reader.readDot("finding dot"))
    }
    entry = try reader.readDot("finding dot")
    attempts = try reader.readVarint("finding attempts")
    differencesTotal = try reader.readVarint("finding differences")
    for _ in 0..<(try reader.readVarint("finding differences", max: UInt64(BookDifference.ordersMax))) {
      let dot = try reader.readDot("finding dot")
      let flags = try reader.readFlags("finding sides", known: 15)
      let here = flags & 1 == 0 ? nil : try Self.readOrder(dot, isProtective: flags & 4 != 0, &reader)
      let other = flags & 2 == 0 ? nil : try Self.readOrder(dot, isProtective: flags & 8 != 0, &reader)
      differences.append(OrderDifference(dot: dot, here: here, other: other))
    }
    if version > 1 { fill = try Self.readFill(&reader) }
    if version > 2 { lastSequence = try reader.readVarint("finding last sequence") }
    guard version > 3 else { return }
    balancesTotal = try reader.readField()
    balances = try reader.readList("finding balances", max: BookDifference.balancesMax)
  }

  private static func readFill(_ reader: inout ByteReader) throws(CodecError) -> FillAttestation? {
    guard try reader.readFlag("finding fill") else { return nil }
    let (maker, taker) = (try reader.readDot("finding dot"), try reader.readDot("finding dot"))
    let price = Int64(bitPattern: try reader.readVarint("finding price"))
    return FillAttestation(
      maker: maker, taker: taker, priceTicks: price,
      quantityLots: Int64(bitPattern: try reader.readVarint("finding lots")))
  }

  private static func readOrder(
    _ dot: Dot, isProtective: Bool, _ reader: inout ByteReader
  ) throws(CodecError) -> RestingOrder {
    let instrument = try reader.readDot("finding dot")
    let account = AccountID(try reader.readVarint("finding account"))
    let side: Side = try reader.readCase("finding side")
    var values: [Int64] = []
    for _ in 0..<5 { values.append(Int64(bitPattern: try reader.readVarint("finding lots"))) }
    var order = RestingOrder(
      dot: dot, instrument: instrument, account: account, side: side, priceTicks: values[0], openLots: values[2],
      filledLots: values[3], visibleLots: values[4], stopPriceTicks: values[1], clientOrderID: .none)
    guard isProtective else { return order }
    // A damaged book may hold any bits here.
    order.protection = Protection(word: try reader.readVarint("finding protection")) ?? Protection()
    (order.isHeld, order.isTracking) = try (reader.readField(), reader.readField())
    order.extremeTicks = try reader.readField()
    return order
  }
}
