import Logging
import NIOCore
import Replica
import Resources
import RialtoClient
import Transport

/// The node's state for one account on a client connection.
final class ClientSession {
  /// Subscriptions that one session may have.
  static let subscriptionsMax = 64
  /// The same for all sessions with the keys of one account, unless they are an admin's.
  static let accountSubscriptionsMax = 4_096
  /// Unsent bytes of all lanes of a connection together, and of all connections with the keys of one account.
  static let sharedQueueBytesMax = 8 * Limits.clientQueueBytesMax
  /// A node recognises a forwarded query by this client name, and does not forward it again.
  static let peerName = "node asking for a client"

  let id: SessionID
  let lane: UInt64
  let link: ClientLink
  let account: AccountID
  /// Nil if it may do everything.
  let key: AccountKey?
  /// The only account whose money it may see; nil for an admin, and in an open cluster.
  let confinement: AccountID?
  /// The client's, from its first frame; empty until then.
  private(set) var features: Features
  /// Its withdrawals were paid out already, in a history that the cluster has lost.
  var booksPaidOut = false
  /// The newest transfers that it may send although their asset or payee is unknown.
  private(set) var forced: [Transfer] = []
  /// The assets of the funded instruments that it has sent. The book may not have those yet.
  var definedAssets: Set<Asset> = []
  private(set) lazy var listing = OpenListing()
  private(set) var wantsReports = true
  /// Whether the client gets final rejections even while reports are off.
  private(set) var wantsRejections = false
  /// Whether the node has said goodbye.
  private(set) var isDropped = false
  private(set) var isClosed = false
  private(set) var lastRequest: UInt64 = 0
  /// The subscriptions that hold a place in the `TimeSlicer`, and whether the client still wants each.
  private var waitingSubscriptions: [UInt64: Bool] = [:]
  private var arrivals = Arrivals()
  /// The copy of the node's read model that the client fetches piece by piece.
  private var readModel: (bytes: [UInt8], claim: MemoryClaim)?
  /// At most this much of the connection's queue is its own.
  private var unsentBytes = 0
  private let logger: Logger

  init(id: SessionID, lane: UInt64, of link: ClientLink, account: AccountID, _ features: Features, _ logger: Logger) {
    (self.id, self.lane, self.link, self.account) = (id, lane, link, account)
    (self.features, self.logger) = (features, logger)
    key = if case .account(let key)? = link.connection.authenticator?.principal { key } else { nil }
    confinement = key.flatMap { $0.scopes.isSuperset(of: .admin) ? nil : $0.account }
  }

  var connection: Connection { link.connection }
  var name: String { link.name }
  /// Whether the client itself checks with a quorum before it reports an order or a list as not found. A gateway does
  /// so, once for all ids of the item, and so does a node that forwards a query. Only gateways reroute.
  var confirmsDenials: Bool { features.contains(.reroutes) || name == ClientSession.peerName }
  var audience: Audience { confinement == nil ? .admin : .anybody }
  /// The account whose quota in the node's queues this session uses. A key gains nothing by naming another account.
  var holder: AccountID { confinement ?? account }

  func close() { (isClosed, readModel) = (true, nil) }
  func force(_ transfer: Transfer) { forced = forced.suffix(Limits.requestsPerFrameMax - 1) + [transfer] }
  func setReports(_ isOn: Bool) { wantsReports = isOn }
  func subscribeToRejections() { wantsRejections = true }

  var awaitsSubscription: Bool { !waitingSubscriptions.isEmpty }
  func beginWait(ofSubscription number: UInt64) { waitingSubscriptions[number] = true }
  func cancelIfWaiting(subscription number: UInt64) { waitingSubscriptions[number]? = false }
  /// - Returns: whether the client still wants it.
  func endWait(ofSubscription number: UInt64) -> Bool { waitingSubscriptions.removeValue(forKey: number) ?? true }

  /// - Returns: nil if the frame has named the features, was refused, or has ended the connection.
  func decode(_ frame: Frame) -> Request? {
    do throws(CodecError) {
      switch (try Request.decode(frame), features.isEmpty) {
      case (.features(let named), true) where named.contains(.version7): features = named
      // Its first request gets the refusal, since not every program shows the text of a goodbye.
      case (.features, true): break
      case (_, true): refuseOldClient(frame)
      case (.features, false): drop("protocol error: only the first frame may name features")
      case (let request, false): return request
      }
    } catch {
      let refusal = frame.body.withUnsafeReadableBytes { Request.refusal(type: frame.type, body: $0, error) }
      if let refusal { send(.refused(refusal)) } else { drop("protocol error: \(error)") }
    }
    return nil
  }

  private func refuseOldClient(_ frame: Frame) {
    let text = Refusal.oldClient.text
    let run = frame.body.withUnsafeReadableBytes { Request.refusal(type: frame.type, body: $0, .invalid(field: "")) }
    if let run { refuse(run.firstRequest, count: run.count, RequestRefusal(.unsupported, text)) }
    drop(text)
  }

  /// - Returns: false if the request numbers do not ascend.
  func claimNumbers(of submit: SubmitRequest) -> Bool {
    guard submit.firstRequest > lastRequest else { return false }
    lastRequest = submit.firstRequest + UInt64(submit.engineCommands.count) - 1
    return true
  }

  func noteArrival(of requests: Range<UInt64>) { arrivals.add(requests, at: .now()) }
  func takeArrivals(of requests: Range<UInt64>, _ take: (NIODeadline, _ count: Int) -> Void) {
    arrivals.answer(requests, take)
  }

  func hold(readModel bytes: [UInt8], _ claim: MemoryClaim) { readModel = (bytes, claim) }

  /// Releases the copy with its last piece.
  func readModelPiece(at offset: UInt64) -> [UInt8] {
    let bytes = readModel?.bytes ?? []
    let piece = Array(bytes.dropFirst(Int(clamping: offset)).prefix(ReadModelQuery.pieceBytes))
    if piece.count < ReadModelQuery.pieceBytes { readModel = nil }
    return piece
  }

  // MARK: Sending

  func send(_ message: Response) { send { message.write(to: &$0) } }

  func send(_ frames: (inout ByteWriter) -> Void) {
    guard !isDropped, !isClosed else { return }
    unsentBytes += link.write(onLane: lane, frames)
    if !connection.isWritable { dropIfSlow() } else if link.lanes.count > 1 { unsentBytes = 0 }
  }

  func send(_ reports: [OrderReport]) {
    // The replica still reports on orders that arrived before reports were turned off.
    let reports = wantsReports ? reports : reports.filter { wantsRejections && $0.state == .rejected && $0.isFinal }
    guard !reports.isEmpty, !isDropped else { return }
    send { $0.write(updates: reports.map(\.update)) }
  }

  func refuse(_ request: UInt64, count: Int = 1, _ refusal: RequestRefusal) {
    send(.refused(RefusedRun(firstRequest: request, count: count, refusal: refusal)))
  }

  /// A client that does not read must not make the node buffer without limit.
  func dropIfSlow() {
    guard !connection.isWritable, !isDropped else { return }
    let queued = connection.queuedBytes
    unsentBytes = min(unsentBytes, queued)
    if queued > Self.sharedQueueBytesMax {
      link.lanes[0]?.drop("too slow: \(Self.sharedQueueBytesMax >> 20) MiB wait to be read")
    }
    guard unsentBytes > Limits.clientQueueBytesMax else { return }
    logger.warning("slow client dropped", metadata: ["client": "\(name)"])
    drop("too slow: \(Limits.clientQueueBytesMax >> 20) MiB wait to be read")
  }

  /// Sends the reason and ends the lane. Lane 0 closes the connection.
  func drop(_ reason: String) {
    guard !isDropped else { return }
    isDropped = true
    link.write(onLane: lane) { Response.goodbye(reason).write(to: &$0) }
    if lane == 0 { connection.close(reason: reason) }
  }
}

/// A client's request that has not been answered yet.
struct ClientCall {
  let session: ClientSession
  let number: UInt64
  /// Set if the answer depends on the book. A read can itself meet damage, so the book must still serve after it.
  var bookOwner: ReplicaDriver?

  var isOpen: Bool { !session.isClosed }
  private var isBookWrong: Bool { bookOwner?.runtime.replica.healthState.serves == false }

  func answer(_ answer: QueryAnswer) {
    if isBookWrong { refuse(.rebuilding) } else { session.send(.answer(request: number, answer)) }
  }

  func refuse(_ refusal: RequestRefusal) { session.refuse(number, isBookWrong ? .rebuilding : refusal) }
  func refuse(_ code: RefusalCause, _ text: String) { refuse(RequestRefusal(code, text)) }

  /// - Parameter answer: nil if it is too long for a frame.
  func answerIfFits(_ answer: QueryAnswer?) {
    if let answer { self.answer(answer) } else { refuse(.tooMany, "the answer is too long for a frame") }
  }

  func answerIfFits(record: [UInt8]) {
    answerIfFits(record.count <= ClientLimits.inspectionBytesMax ? .record(record) : nil)
  }
}

extension OrderReport {
  fileprivate var update: OrderUpdate {
    var flags: OrderUpdate.Flags = []
    if isCorrection { flags.insert(.correction) }
    if isFinal { flags.insert(.final) }
    return OrderUpdate(
      entry: entry, state: state, reason: reason, other: other, openLots: openLots, filledLots: filledLots,
      fillsStanding: UInt64(fillsStanding), newFills: newFills, flags: flags)
  }
}
