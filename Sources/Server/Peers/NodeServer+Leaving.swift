import NIOCore
import Primitives
import Replica
import RialtoClient

/// Who waits to hear that this node has left.
struct LeaveRequest {
  let session: SessionID
  let number: UInt64
}

/// Leaving a cluster, which nothing but a request does: a node that stops is a member still.
extension NodeServer {
  /// How long the others have to decide on a view without this node.
  private static let leaveMilliseconds: Int64 = 3_000

  /// Asks for a view without this node, then stops. If nobody lets it go it stays, and says so.
  func leave(asked request: LeaveRequest) {
    if let reason = reasonToStay { return refuse(request, reason) }
    logger.notice("leaving")
    clients.leaveRequest = request
    input(.leave)
    waitToLeave(as: replica.member)
  }

  private func waitToLeave(as member: OriginIndex?) {
    loop.scheduleTask(in: .milliseconds(Self.leaveMilliseconds)) { [self] in
      guard !phase.isStopping, let request = clients.leaveRequest else { return }
      // The others had gone on without it before: it joins again, sends what they lack, and leaves then.
      if replica.member != member { return waitToLeave(as: replica.member) }
      clients.leaveRequest = nil
      input(.stay)
      turn()
      let missing = replica.awaitedNodes(now()).map { ": it hears nothing from \($0)" } ?? ""
      refuse(request, "no majority lets this node go\(missing); it stays a member")
      logger.warning("no majority has let this node go; it stays a member")
    }
  }

  private func refuse(_ request: LeaveRequest, _ text: String) {
    clients.sessions[request.session]?.refuse(request.number, .notReady, text)
  }

  private var reasonToStay: String? {
    if clients.leaveRequest != nil { return "this node is leaving already" }
    if phase.isDiskFull { return silenceText }
    let isAlone = replica.member != nil && replica.status.members.count == 1
    return isAlone ? "this node is the only member: nobody else would have its orders; stop it instead" : nil
  }

  func hasLeft() {
    logger.notice("this node has left the cluster")
    recordOwnDeparture()
    if let request = clients.leaveRequest {
      clients.sessions[request.session]?.say(.answer(request: request.number, .done))
    }
    stopNow(nil)
  }
}
