import TestSupport
import Testing

@testable import Simulator

/// Mutation tests of the simulator. The checkers must detect each injected defect, and the same run without the defect
/// must pass for just as long.
@Suite(.takesTurns) struct DefectTests {
  struct Known: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let defect: Defect
    var profile = SimulationProfile.Name.swarm
    /// Where the search begins: at one of 200 seeds that shows it soon, for the test's time.
    var first: UInt64 = 1
    /// Nil for those that the seed draws.
    var faults: [Fault]?
    /// From one burst of the clients' orders to the next; nil for what the seed draws.
    var burstMicroseconds: UInt64?
    /// Checkers that may see it.
    let checkers: Set<String>
  }

  /// They hold the book against other books.
  private static let book: Set<String> = ["convergence", "conservation", "shadow", "checkpoint"]

  static let all = [
    Known(
      testDescription: "acknowledges before the sync", defect: .acknowledgesBeforeSync, checkers: ["durability"]),
    Known(testDescription: "sends before the sync", defect: .sendsBeforeSync, checkers: ["own-log"]),
    Known(testDescription: "digest of what is held", defect: .digestOfHeld, first: 12, checkers: ["convergence"]),
    Known(testDescription: "arrival order in the book", defect: .arrivalOrder, checkers: book),
    Known(testDescription: "a dropped rollback", defect: .dropsRollback, checkers: book),
    Known(testDescription: "an undo that forgets a stop", defect: .undoForgetsStop, first: 8, checkers: book),
    Known(testDescription: "a codec that loses a field", defect: .codecLosesDisplay, checkers: book),
    Known(testDescription: "a peer that is forgotten", defect: .forgetsPeer, first: 8, checkers: ["liveness"]),
    Known(
      testDescription: "a checkpoint with tentative entries", defect: .checkpointIncludesTentative,
      first: 12, checkers: ["checkpoint"]),
    Known(testDescription: "a fill that is not published", defect: .skipsFill, first: 21, checkers: ["fills"]),
    Known(testDescription: "a lie in an attestation", defect: .liesInAttestation, first: 8, checkers: ["checkpoint"]),
    Known(
      testDescription: "a snapshot without the fills that wait", defect: .snapshotForgetsFills, profile: .crashes,
      first: 5, checkers: ["fills", "checkpoint"]),
  ]

  /// Of what keeps finality going.
  static let going = [
    Known(
      testDescription: "nobody's word is passed on", defect: .noRelay, profile: .links, first: 6,
      checkers: ["finality", "majority"]),
    Known(
      testDescription: "each by its own clock", defect: .ownClockAlone, profile: .clocks, first: 91,
      // Who stamps too far ahead is sealed away before finality suffers, but lets orders expire before their time.
      checkers: ["finality", "majority", "resubmission"]),
    Known(
      testDescription: "who starts goes by the clocks", defect: .startsByClocks, profile: .sharedClock, first: 19,
      checkers: ["finality"]),
  ]

  /// Of finality and views. They hold what is final against what was.
  static let changing = [
    Known(
      testDescription: "final by promises alone", defect: .finalByPromisesAlone, profile: .membership,
      first: 5, checkers: ["word", "views", "convergence", "checkpoint"]),
    Known(
      testDescription: "a beat that counts before its prefix is held", defect: .beatBeforePrefix, profile: .network,
      first: 5, checkers: final),
    Known(
      testDescription: "untagged beats", defect: .untaggedBeats, profile: .membership, first: 29,
      checkers: final.union(["tally"])),
    Known(testDescription: "no wedge", defect: .noWedge, profile: .membership, first: 8, checkers: ["word"]),
    Known(
      testDescription: "no floor", defect: .noFloor, profile: .membership, first: 60,
      // A joining node stamps later than every order that it has heard of, floor or not: it takes a moment without any.
      burstMicroseconds: 900_000, checkers: final),
    Known(
      testDescription: "a floor that is not carried over", defect: .floorNotCarried, profile: .membership, first: 160,
      checkers: ["views"]),
    Known(testDescription: "no flush", defect: .noFlush, profile: .membership, first: 2, checkers: final),
    Known(
      testDescription: "a wedge that times out", defect: .wedgeTimesOut, profile: .membership, first: 10,
      checkers: ["word"]),
    Known(
      testDescription: "an abandoned wedge", defect: .noTakeover, profile: .membership, first: 45,
      checkers: ["liveness", "majority"]),
  ]

  /// Of members and writers.
  static let writing = [
    Known(
      testDescription: "a spent origin that writes again", defect: .reopensSpentLog, profile: .sick,
      checkers: ["writers"]),
    Known(
      testDescription: "a floor from members that do not write", defect: .floorOfAllMembers, profile: .sick,
      checkers: ["views"]),
    Known(testDescription: "a drop without a wait", defect: .noPatience, profile: .calm, checkers: ["writers"]),
    Known(testDescription: "a laggard that stays", defect: .neverDrops, profile: .crashes, checkers: ["majority"]),
    Known(
      testDescription: "a member that never offers to write", defect: .neverOffers, profile: .crashes,
      checkers: ["finality", "majority", "liveness"]),
    Known(
      testDescription: "a removal without a wait", defect: .removesAtOnce, profile: .crashes, checkers: ["members"]),
    Known(
      testDescription: "new rules before all know them", defect: .raisesRulesEarly, profile: .upgrade,
      checkers: ["members"]),
    Known(
      testDescription: "a book that adopts rules before its view", defect: .adoptsRulesEarly, profile: .upgrade,
      checkers: ["versions"]),
    Known(
      testDescription: "a book that never adopts its view's rules", defect: .neverAdoptsRules, profile: .upgrade,
      checkers: ["finality", "majority", "liveness"]),
  ]

  /// Of what is sent again after a seal.
  static let resubmitting = [
    Known(
      testDescription: "an order that comes again after its cancel", defect: .resubmitsAfterCancel,
      profile: .membership, first: 20, checkers: ["shadow", "resubmission"]),
    Known(
      testDescription: "an order that comes again without its first dot", defect: .forgetsFirstDot,
      profile: .membership, first: 11, checkers: ["resubmission", "reports"]),
    Known(
      testDescription: "a void tail that a restart forgets", defect: .forgetsVoidTail, profile: .calm,
      // It hears that it was dropped, and is killed before any writer hears it again.
      faults: [
        Fault(kind: .oneWayPartition, at: 1_000_000, microseconds: 3_000_000, node: 0, detail: 1),
        Fault(kind: .crash, at: 2_800_000, microseconds: 100_000, node: 0, detail: 0),
      ], checkers: ["resubmission"]),
  ]

  /// Of the way back from a disk.
  static let recovering = [
    Known(
      testDescription: "a term that outlasts a crash", defect: .continuesTerm, profile: .crashes, first: 48,
      checkers: ["own-log", "writers"]),
    Known(
      testDescription: "a start that believes the history", defect: .believesHistory, profile: .disks, first: 2,
      checkers: final),
    Known(
      testDescription: "a start that takes its clock for final", defect: .believesClockAtStart, profile: .disks,
      first: 2, checkers: final),
    Known(
      testDescription: "a damaged log that is read once", defect: .readsLogOnce, profile: .disks, first: 1,
      checkers: final),
  ]

  /// Of what a node does about a damaged book.
  static let healing = [
    Known(
      testDescription: "no scrubber", defect: .noScrub, profile: .damage, first: 3,
      // In a busy book an attestation finds the damage first.
      burstMicroseconds: 2_000_000, checkers: ["damage", "liveness"]),
    Known(
      testDescription: "orders while the book is rebuilt", defect: .servesWhileRebuilding, profile: .damage,
      first: 46, checkers: ["damage"]),
    Known(
      testDescription: "a book that is believed without proof", defect: .believesRebuild, profile: .damage, first: 78,
      checkers: ["damage", "convergence", "checkpoint"]),
    Known(
      testDescription: "an accusation without a look at oneself", defect: .accusesAtOnce, profile: .damage, first: 2,
      checkers: ["damage"]),
    Known(
      testDescription: "a book that is called rebuilt as it is", defect: .rebuildsNothing, profile: .damage, first: 2,
      checkers: ["damage", "convergence", "checkpoint", "shadow", "conservation", "fills", "liveness"]),
    Known(
      testDescription: "a repair of one damaged batch, not of its neighbours", defect: .believesNextBatch,
      profile: .damage, first: 9, checkers: ["damage", "liveness"]),
  ]

  /// Of authors that sign two logs.
  static let lying = [
    Known(
      testDescription: "the longest of two logs", defect: .ignoresForks, profile: .liars, first: 12,
      checkers: ["liveness", "majority", "views", "convergence", "own-log", "conservation"])
  ]

  private static let final: Set<String> = ["word", "views", "convergence", "checkpoint", "own-log", "fills", "writers"]

  static let seedsMax: UInt64 = 200
  static let seconds: UInt64 = 4

  private static func simulation(_ seed: UInt64, _ known: Known, isWhole: Bool = false) -> Simulation {
    var profile = SimulationProfile.draw(
      seed: seed, name: known.profile, nodes: nil, seconds: known.profile == .swarm ? seconds : 20)
    if let faults = known.faults { profile.faults = faults }
    if let burst = known.burstMicroseconds { profile.burstMicroseconds = burst }
    return Simulation(seed: seed, profile: profile, defect: isWhole ? nil : known.defect)
  }

  /// What is wrong in the same run without any defect, as long as it took the defect to show.
  private static func violation(_ seed: UInt64, _ known: Known, until microseconds: UInt64) -> Violation? {
    let whole = simulation(seed, known, isWhole: true)
    if microseconds < whole.profile.seconds * 1_000_000 {
      whole.advance(until: microseconds)
    } else {
      whole.run()
    }
    return whole.violation
  }

  @Test(.needsOptimisedCode, arguments: all + going + changing + writing + resubmitting + recovering + healing + lying)
  func isSeen(
    _ known: Known
  ) throws {
    var seed = known.first - 1
    var violation: Violation?
    while violation == nil, seed < Self.seedsMax {
      seed += 1
      let broken = Self.simulation(seed, known)
      broken.run()
      violation = broken.violation
    }
    let seen = try #require(violation, "nothing seen in \(Self.seedsMax) seeds")
    print("\(known.testDescription): seed \(seed), \(seen)")
    #expect(known.checkers.contains(seen.checker), "\(seen)")
    let other = Self.violation(seed, known, until: seen.atMicroseconds)
    #expect(other == nil, "seed \(seed) fails without any defect")
  }
}
