import Replica
import RialtoClient
import Storage

/// Reads the node's file for clients off the loop, and discards what a repair has made void meanwhile.
final class BackgroundReads: NodePart {
  let driver: ReplicaDriver
  private let life: Lifecycle
  private let disk: NodeDisk
  private let reads: Gatekeeper
  private let tableRepair: TableRepair

  init(_ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ reads: Gatekeeper, _ tableRepair: TableRepair) {
    (self.driver, self.life, self.disk, self.reads, self.tableRepair) = (driver, life, disk, reads, tableRepair)
  }

  /// Reads this node's file on another thread, and refuses the call if that fails.
  /// - Parameters:
  ///   - showsDamage: the client wants to see even the rows of a wrong book.
  ///   - then: called on the loop, unless the client has gone.
  func read<Value: Sendable>(
    _ worker: ReadWorker, _ call: ClientCall, showsDamage: Bool = false,
    _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Value) -> Void
  ) {
    if !showsDamage { disk.restoreChangedRows() }
    reads.read(at: worker, book: showsDamage ? .wrong : .fetching, for: call.session, body) {
      [self, edition = tableRepair.edition] result in
      driver.meter.begin(.reads)
      if case .failure(let error as StoreError) = result { _ = life.salvages(after: error) }
      guard call.isOpen else { return }
      let isSound = replica.healthState.serves && edition == tableRepair.edition
      switch result {
      case .success(let value): if showsDamage || isSound { then(value) } else { call.refuse(.rebuilding) }
      case .failure(let error): call.refuse(RequestRefusal(reading: error))
      }
      driver.scheduleTurn()
    }
  }
}

extension RequestRefusal {
  init(reading error: any Error) {
    self = error as? RequestRefusal ?? RequestRefusal(.storage, "cannot read the file: \(error)")
  }
}
