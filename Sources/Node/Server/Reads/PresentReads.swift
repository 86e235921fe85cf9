import Present
import Replica
import RialtoClient

/// Serves candles, the extents of the logs, and copies of the read model for members whose own read model is
/// incomplete.
final class PresentReads: NodePart {
  let driver: ReplicaDriver
  private let present: NodePresent
  private let readiness: Readiness
  private let finalFeed: FinalFeed
  private let reads: Gatekeeper
  private let statusReporter: StatusReporter

  init(
    _ driver: ReplicaDriver, _ present: NodePresent, _ readiness: Readiness, _ finalFeed: FinalFeed,
    _ reads: Gatekeeper, _ statusReporter: StatusReporter
  ) {
    (self.driver, self.present, self.readiness, self.finalFeed) = (driver, present, readiness, finalFeed)
    (self.reads, self.statusReporter) = (reads, statusReporter)
  }

  func answer(_ question: PresentQuestion, _ call: ClientCall, _ admission: Admission) {
    finalFeed.collectFinal()
    switch question {
    case .logs(let first):
      call.answer(.record(statusReporter.logExtents(from: first, replica.status.vector, admission).bytes))
    case .candles(let instrument, let length, let period):
      call.answer(.record(present.state.candlePage(of: instrument, length, before: period).bytes))
    case .piece(offset: 0):
      if let imageRefusal { return call.refuse(imageRefusal) }
      let isWaiting = present.awaitImage { [weak self] in self?.send($0, to: call) }
      if !isWaiting { call.refuse(.crowded("for the present")) }
    case .piece(let offset): call.answer(.record(call.session.presentPiece(at: offset)))
    }
  }

  private var imageRefusal: RequestRefusal? {
    present.state.beginning == nil ? nil : RequestRefusal(.notFound, "this node's present is incomplete")
  }

  private func send(_ image: PresentImage, to call: ClientCall) {
    guard call.isOpen else { return }
    if let refusal = readiness.presentRefusal ?? imageRefusal { return call.refuse(refusal) }
    reads.readForClient(.bulkRows, call, { _ in image.bytes }) { bytes in
      call.session.hold(present: bytes)
      call.answer(.record(call.session.presentPiece(at: 0)))
    }
  }
}
