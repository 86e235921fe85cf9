import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient

/// The commands of this node's clients, and their latencies.
final class OrderIntake {
  /// They enter the replica at the end of the turn, after the messages of peers.
  private var waiting: [Submission] = []
  private(set) var accepted: UInt64 = 0
  private(set) var times = CommandTimes()

  /// An account's new orders that wait.
  func count(of account: AccountID) -> Int {
    waiting.lazy.flatMap(\.commands).count {
      if case .order(let order) = $0 { order.account == account } else { false }
    }
  }

  /// Queues some consecutive commands of a request.
  func add(_ run: Range<Int>, of submit: SubmitRequest, from session: ClientSession) {
    let first = submit.firstRequest + UInt64(run.lowerBound)
    session.noteArrival(of: first..<first + UInt64(run.count))
    waiting.append(
      Submission(
        session: session.id, firstRequest: first, after: submit.after,
        commands: run.count == submit.commands.count ? submit.commands : Array(submit.commands[run]),
        wantsReports: session.wantsReports, wantsRejections: session.wantsRejections))
  }

  func takeAll() -> [Submission] {
    defer { waiting.removeAll(keepingCapacity: true) }
    return waiting
  }

  /// - Parameter session: nil if the client has gone.
  func accept(_ stamps: [Stamp], firstRequest: UInt64, from session: ClientSession?) {
    accepted += UInt64(stamps.count)
    guard let session, let last = stamps.last else { return }
    let now = NIODeadline.now()
    for (arrived, count) in session.takeArrivals(of: firstRequest..<firstRequest + UInt64(stamps.count)) {
      times.accept(count, through: last, arrived: arrived, now: now)
    }
  }

  func finalize(through stamp: Stamp, now: NIODeadline) { times.finalize(through: stamp, now: now) }
}
