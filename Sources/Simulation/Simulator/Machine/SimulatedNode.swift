import Membership
import Primitives
import Replica

/// One simulated machine. Its disk and clocks persist while its processes start and exit.
package final class SimulatedNode {
  package enum Condition: Equatable {
    case running
    /// Not running; it will be started again.
    case down
    /// It has stopped for good and said why: its data was lost, or it would break a promise.
    case out(String)
  }

  package let index: Int
  package private(set) var disk = SimulatedDisk()
  var journal: SimulatedJournal
  var clock: SimulatedClock
  package var condition = Condition.down
  package var process: SimulatedProcess?
  package var timeline = Timeline()
  /// The newest rules that the program of its next start knows.
  var rulesMax = Rules.newest
  /// How often it was started.
  package var boots: UInt64 = 0
  /// A part of what it held is not what was written, its own or others'.
  var hasDamage = false
  /// Its key has signed two logs under these names.
  var forkedOrigins: [OriginIndex] = []
  /// It has attested another book than it had, or is about to.
  var hasLied = false
  /// It has signed two logs, and has the disk still with which it did: what it made final may be its own story alone.
  var isLiar = false
  /// Its own log was damaged or wiped: what it held is no longer promised.
  package var hasLostData = false
  /// Faults that hold it now.
  package var pauses = 0
  package var slowness: UInt64 = 0
  /// The view that it was in when it ran last.
  package var viewNumber: UInt64 = 0
  /// The member admitted under this token has acknowledged entries that its disk has lost since.
  var weakToken: StoreToken?
  /// The token of the disk that it lost last, other than in a restore.
  var wipedToken: StoreToken?
  /// It is to run: not one that joins later, nor one that has left for now.
  package var isWanted = true
  /// Its book is not what it should be, and it does not serve right or nothing yet.
  var damage: SimulatedDamage?
  var wasDamaged = false
  /// Rows of its log that were damaged while it ran and are not repaired yet. `at` is the time of the damage or of the
  /// last start.
  var damagedRows: [(at: UInt64, rows: DamagedRows, isFound: Bool)] = []
  /// As its process said last.
  var health = Health.sound
  /// Events that arrived while it was paused.
  var parked: [WorldEvent] = []

  init(index: Int, clock: SimulatedClock, seed: UInt64) {
    self.index = index
    journal = SimulatedJournal(seed: seed &* 1_009 &+ UInt64(index))
    self.clock = clock
  }

  func wipeDisk() {
    let onWrite = disk.onWrite
    disk = SimulatedDisk()
    disk.onWrite = onWrite
  }

  package var name: String { "n\(index + 1)" }
  /// The disk's store token; `none` for an empty disk.
  var token: StoreToken { if case .store(let token)? = disk.viewRecord(.store) { token } else { .none } }
  /// The origin whose batches may leave before their sync, according to the disk.
  var ahead: OriginIndex? { disk.number(RecordKey.ahead).map { (value: UInt32) in OriginIndex(value) } }

  static func address(_ index: Int, boot: UInt64) -> String { "n\(index + 1):\(boot)" }

  /// The node that an address names, and the run of it.
  static func parse(_ address: String) -> (node: Int, boot: UInt64)? {
    let parts = address.split(separator: ":")
    guard parts.count == 2, let node = Int(parts[0].dropFirst()), let boot = UInt64(parts[1]) else { return nil }
    return (node - 1, boot)
  }
}
