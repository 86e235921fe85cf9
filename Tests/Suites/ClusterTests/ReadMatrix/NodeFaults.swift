import Foundation
import NIOCore
import RialtoClient
import Synchronization

@testable import ReadModel
@testable import Replica
@testable import Server

/// The stages that an entry passes through before it reaches the history tables. A stalled stage also blocks the later
/// stages.
enum DiskStage: CaseIterable, Sendable { case journal, file, tables }

/// Faults that last while `body` runs.
extension NodeServer {
  func withStalled(_ stage: DiskStage, _ body: () async throws -> Void) async throws {
    let begun = Mutex(false)
    let release = DispatchSemaphore(value: 0)
    let block: @Sendable () -> Void = {
      begun.withLock { $0 = true }
      release.wait()
    }
    defer { if stage == .tables { loop.execute { self.history.resume() } } else { release.signal() } }
    switch stage {
    case .journal: disk.syncer.thread.start(block)
    case .file:
      try await eventually("the file takes work") {
        try await loop.submit { self.disk.offerUpkeep { _ in block() } }.get()
      }
    case .tables: try await loop.submit { self.history.suspend() }.get()
    }
    try await eventually("the stall begins") { stage == .tables || begun.withLock { $0 } }
    try await body()
  }

  /// Stretches the two seconds after a cut in which the node believes that it is current.
  func withBeliefHeld(_ body: () async throws -> Void) async throws {
    let task = loop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(50)) { [self] _ in
      let (stamp, time) = (replica.viewStamp, driver.now().monotonicMilliseconds)
      health.freshness.observe(final: stamp, time: stamp, writes: false, inStepAt: time, now: time)
    }
    defer { task.cancel() }
    try await body()
  }

  /// Damages the book, and lets the node notice that but never finish the repair.
  func holdInRebuild() async throws {
    try await loop.submit { [self] in
      replica.inject(.pause(milliseconds: 600_000))
      replica.inject(.flipBookBit(seed: 1))
      replica.becomeUnsound(.bookDamage) { _ in }
      driver.scheduleTurn()
    }.get()
  }

  /// From now on, memory keeps only the newest ended order and the newest fill.
  func shortenMemory() async throws {
    try await loop.submit { [self] in
      readModel.bounds.endedOrders = 1
      readModel.bounds.fillsOfInstrument = 1
      readModel.bounds.fills = 1
      readModel.bounds.ofFollowed = 1
    }.get()
  }
}
