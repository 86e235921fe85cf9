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
    /// The disk no longer has what this node acknowledged as a member. `item` says how that shows.
    case lostData = 8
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
  /// When this node's own check last found the damaged part clean. The fault began later. Nil if that is unknown.
  public var cleanMilliseconds: UInt64?
  /// What a wrong book has done to final answers. It may still change while the book is rebuilt.
  package var wrongAnswers: WrongAnswers?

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
  var hasDetails: Bool { !item.isEmpty || correctedRows.total > 0 || cleanMilliseconds != nil || wrongAnswers != nil }

  /// The wrong answers, once no further attempt at a repair can change them.
  package var settledAnswers: WrongAnswers? { state == .rebuilding ? nil : wrongAnswers }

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
    let answers = cause.isOfBook ? settledAnswers.map { "; \($0)" } ?? "" : ""
    return text + balancesText + correctedText + answers + stateText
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
    case .lostData: "this node has lost data (\(item))"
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
      "the stored log does not lead to the majority's hash, so the majority may be wrong; keep this node's directory, "
        + "and run `rialto diff`"
    case .logDamage:
      "no connected node has these entries; start a node that keeps them, or stop this one and run `rialto verify DIR "
        + "--repair --from HOST:PORT` with the address of a node that does"
    case .equivocation:
      "either version may be final on some node; start the silent members, because finality waits for them"
    case .wrongAttestation, .wrongDigest: "check the other node"
    case .lostData: "start the other members"
    }
  }

  private var stateText: String {
    switch state {
    case .noticed: "; noticed"
    case .rebuilding: "; not serving while it rebuilds (attempt \(attempts))"
    case .repaired where cause == .wrongAttestation: "; repaired"
    case .repaired where cause == .lostData:
      "; repaired after \(changedMilliseconds &- noticedMilliseconds) ms, caught up with its peers"
    case .repaired:
      "; repaired after \(changedMilliseconds &- noticedMilliseconds) ms"
        + (cause != .logDamage ? ", proven equal" : entry.isNone ? ", rewritten" : ", fetched again from peers")
    case .unreconciled where cause == .logDamage: "; not repaired yet: \(advice)"
    case .unreconciled: "; cannot be reconciled after \(attempts.counted("attempt")): \(advice)"
    case .accused: "; nothing to repair here"
    case .outlived where cause == .lostData: "; no other member has a copy"
    case .outlived: "; no node keeps these entries any more, so the stored log now begins after them"
    }
  }
}
