import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

import enum Simulator.Defect

@testable import Membership

@Suite(.takesTurns) struct ViewChangeTests {
  /// More with `RIALTO_VIEW_SEEDS=5000 swift test --filter ViewChangeTests`.
  static let seeds = UInt64(ProcessInfo.processInfo.environment["RIALTO_VIEW_SEEDS"] ?? "") ?? (isDebugBuild ? 30 : 200)

  @Test func nothingIsViolatedUnderFaults() {
    var joins = 0
    var views = 0
    var resumptions = 0
    for seed in 1...Self.seeds {
      let settings = seed % 4 == 0 ? WorldSettings(harsh: seed, defect: nil) : WorldSettings(seed: seed)
      let world = ViewWorld(settings)
      let violations = world.run()
      #expect(violations.isEmpty, "\(violations)")
      if !violations.isEmpty { return }
      joins += world.joins
      resumptions += world.resumptions
      views += world.decisions.count - 1
    }
    print("\(Self.seeds) seeds: \(views) views, \(joins) with joins")
    #expect(views > Int(Self.seeds) && joins > Int(Self.seeds) / 2 && resumptions > Int(Self.seeds) / 20)
  }

  @Test func oneThatIsNotNeededIsNotWaitedFor() {
    for seed in 1...Self.seeds {
      var settings = WorldSettings(seed: seed)
      settings.members = 3
      settings.spares = Int(seed % 2)
      settings.losesDisk = false
      settings.leavesOneOut = true
      let violations = ViewWorld(settings).run()
      #expect(violations.isEmpty, "\(violations)")
      if !violations.isEmpty { return }
    }
  }

  /// Also of two members one may lose its disk.
  @Test(arguments: [2, 4]) func evenNumbersBearALostDisk(members: Int) {
    for seed in (1...Self.seeds).inDebugOnly(1) {
      var settings = WorldSettings(seed: seed)
      settings.members = members
      settings.spares = 0
      settings.losesDisk = true
      let violations = ViewWorld(settings).run()
      #expect(violations.isEmpty, "\(violations)")
      if !violations.isEmpty { return }
    }
  }

  static let caught: [Defect] = [
    .promiseNotDurable, .acceptedNotDurable,
    .reusesBallot, .ignoresAccepted, .wedgeTimesOut,
    .baseWithoutAcks, .floorNotCarried, .tooFewSigners,
    .leaseNotFenced, .noFlush, .noTakeover,
    .ignoresToken,
  ]

  static let defectSeeds: ClosedRange<UInt64> = 1...600

  /// What is wrong without the defect as well was not found because of it.
  @Test(.needsOptimisedCode, arguments: caught) func defectIsSeen(_ defect: Defect) {
    for seed in Self.defectSeeds {
      for settings in [WorldSettings(harsh: seed, defect: defect), WorldSettings(seed: seed, defect: defect)] {
        guard let first = ViewWorld(settings).run().first else { continue }
        // Acks after a promise break safety; a run that only stalls does not show that.
        if defect == .wedgeTimesOut, first.contains("not settled") { continue }
        print("\(defect): \(first)")
        var whole = settings
        whole.defect = nil
        let others = ViewWorld(whole).run()
        #expect(others.isEmpty, "\(defect): the same run fails without it: \(others)")
        return
      }
    }
    Issue.record("\(defect) was not seen in \(Self.defectSeeds.count) seeds")
  }
}
