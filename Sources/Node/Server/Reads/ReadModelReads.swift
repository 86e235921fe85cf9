import Membership
import ReadModel
import Replica
import RialtoClient

/// Serves candles, the extents of the logs, and copies of the read model for members whose own read model is
/// incomplete.
final class ReadModelReads: NodePart {
  let driver: ReplicaDriver
  private let readModel: NodeReadModel
  private let readiness: Readiness
  private let reads: Gatekeeper
  /// Lives until a copy for a member is encoded. The `MemoryGuard` reserves the memory of one copy.
  private final class Copying {}
  private weak var copying: Copying?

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
      let (isFree, token) = (copying == nil || configuration.memoryUse() == nil, copying ?? Copying())
      copying = token
      let isWaiting = isFree && readModel.awaitImage { [weak self] in self?.send($0, to: call, token) }
      if !isWaiting { call.refuse(.crowded("for open orders and trades")) }
    case .piece(let offset): call.answer(.record(call.session.readModelPiece(at: offset)))
    }
  }

  private var imageRefusal: RequestRefusal? {
    readModel.state.beginning == nil ? nil : RequestRefusal(.notFound, "this node's read model is incomplete")
  }

  private func send(_ image: ReadModelImage, to call: ClientCall, _ token: Copying) {
    guard call.isOpen else { return }
    if let refusal = readiness.readModelRefusal ?? imageRefusal { return call.refuse(refusal) }
    reads.readForClient(.bulkRows, call, { _ in image.bytes }) { bytes in
      withExtendedLifetime(token) { call.session.hold(readModel: bytes) }
      call.answer(.record(call.session.readModelPiece(at: 0)))
    }
  }
}
