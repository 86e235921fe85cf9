import Membership
import ReadModel
import Replica
import Resources
import RialtoClient

/// Serves candles, the extents of the logs, and copies of the read model for members whose own read model is
/// incomplete.
final class ReadModelReads: NodePart {
  /// For a copy of an open order, and its encoding.
  private static let copyBytesPerOrder = 640

  let driver: ReplicaDriver
  private let readModel: NodeReadModel
  private let readiness: Readiness
  private let reads: Gatekeeper
  /// The claim of the one copy whose memory the `MemoryGuard` reserves. It lives until the member has fetched the copy.
  private weak var reserved: MemoryClaim?

  init(_ driver: ReplicaDriver, _ readModel: NodeReadModel, _ readiness: Readiness, _ reads: Gatekeeper) {
    (self.driver, self.readModel, self.readiness, self.reads) = (driver, readModel, readiness, reads)
  }

  func answer(_ query: ReadModelQuery, _ call: ClientCall, _ admission: Admission) {
    switch query {
    case .logs(let first):
      call.answer(.record(replica.logExtents(from: first, replica.status.vector, admission).bytes))
    case .candles(let instrument, let length, let period):
      let page = readModel.state.candlePage(of: instrument, length, before: period)
      call.answer(.record(readModel.tradeIDs.shown(page).bytes))
    case .piece(offset: 0):
      if let imageRefusal { return call.refuse(imageRefusal) }
      let bytes = replica.status.restingOrders * Self.copyBytesPerOrder + readModel.state.accountImageBytes
      guard let claim = MemoryClaim.make(bytes: reserved == nil ? 0 : bytes, configuration.memoryUse()),
        readModel.awaitImage(then: { [weak self] in self?.send($0, to: call, claim) })
      else { return call.refuse(.crowded("for open orders and trades")) }
      if reserved == nil { reserved = claim }
    case .piece(let offset): call.answer(.record(call.session.readModelPiece(at: offset)))
    }
  }

  private var imageRefusal: RequestRefusal? {
    readModel.state.beginning == nil ? nil : RequestRefusal(.notFound, "this node's read model is incomplete")
  }

  private func send(_ image: ReadModelImage, to call: ClientCall, _ claim: MemoryClaim) {
    guard call.isOpen else { return }
    if let refusal = readiness.readModelRefusal ?? imageRefusal { return call.refuse(refusal) }
    reads.readForClient(.bulkRows, call, { _ in image.bytes }) { bytes in
      call.session.hold(readModel: bytes, claim)
      call.answer(.record(call.session.readModelPiece(at: 0)))
    }
  }
}
