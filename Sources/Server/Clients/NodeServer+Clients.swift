import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage
import Transport
import Wire

/// What clients ask.
extension NodeServer {
  func openSession(_ connection: Connection, account: UInt64, name: String) {
    let id = SessionID(clients.nextSession)
    clients.nextSession += 1
    connection.tag = id.value
    clients.sessions[id] = ClientSession(
      id: id, connection: connection, account: AccountID(account), name: name, server: self)
    logger.debug("client connected", metadata: ["client": "\(name)", "account": "\(account)"])
  }

  func closeSession(_ connection: Connection) {
    let id = SessionID(connection.tag)
    guard clients.sessions[id]?.connection === connection else { return }
    clients.sessions[id] = nil
    clients.market.close(id)
    clients.followers.remove(id, nil, &present.state)
    clients.reads.close(id)
    if !phase.isStopping { input(.sessionClosed(id)) }
  }

  /// A client that does not read must not make this node hold what it was told for ever.
  func dropIfSlow(_ session: ClientSession) {
    guard session.connection.queuedBytes > Limits.clientQueueBytesMax else { return }
    logger.warning("slow client dropped", metadata: ["client": "\(session.name)"])
    session.drop("too slow: \(Limits.clientQueueBytesMax >> 20) MiB wait to be read")
  }

  func receiveRequest(_ frame: Frame, on connection: Connection) {
    guard let session = clients.sessions[SessionID(connection.tag)], !session.isDropped else { return }
    let request: ClientRequest
    do throws(CodecError) {
      request = try ClientRequest.decode(frame)
    } catch {
      session.drop("protocol error: \(error)")
      return
    }
    dropIfSlow(session)
    defer { scheduleTurn() }
    guard permits(request, session) else { return }
    switch request {
    case .submit(let submit): receive(submit, session)
    case .query(let number, let query): receive(query, number, session)
    case .subscribe(let subscribe): open(subscribe, session)
    case .unsubscribe(let subscription):
      clients.market.unsubscribe(session.id, subscription)
      clients.followers.remove(session.id, subscription, &present.state)
    case .ping(let nonce):
      // Whoever hears the answer has heard of everything that was in the book before it.
      if clients.market.subscriptions.contains(where: { $0.session == session.id }) { publishNow() }
      session.say(.pong(nonce: nonce))
    case .ownUpdates(let isOn): session.wantsReports = isOn
    }
  }

  private func receive(_ submit: SubmitRequest, _ session: ClientSession) {
    let count = submit.commands.count
    guard submit.firstRequest > session.lastRequest else {
      session.refuse(submit.firstRequest, count: count, .malformed, "request numbers must ascend")
      return
    }
    session.lastRequest = submit.firstRequest + UInt64(count) - 1
    guard !phase.isDiskFull else { return session.refuse(submit.firstRequest, count: count, .storage, silenceText) }
    guard submit.commands.allSatisfy({ $0.account == nil || $0.account == session.account }) else {
      self.count(.scope, from: session.connection)
      session.refuse(
        submit.firstRequest, count: count, .wrongAccount,
        "this connection acts for account \(session.account); a command names another one")
      return
    }
    for run in runsWithinLimits(submit, session) {
      let first = submit.firstRequest + UInt64(run.lowerBound)
      session.arrivals.add(first..<first + UInt64(run.count), at: .now())
      self.submit(
        Submission(
          session: session.id, firstRequest: first, after: submit.after,
          commands: run.count == count ? submit.commands : Array(submit.commands[run]),
          wantsReports: session.wantsReports, wantsRejections: session.wantsRejections))
    }
  }
}
