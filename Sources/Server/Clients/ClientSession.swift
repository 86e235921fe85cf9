import Logging
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Transport
import Wire

/// One client connection as the node sees it.
final class ClientSession {
  /// Subscriptions that one connection may have.
  static let subscriptionsMax = 64

  let id: SessionID
  let connection: Connection
  let account: AccountID
  let name: String
  /// Nil if it may do everything.
  let key: AccountKey?
  /// The client's. They do not change after its first frame.
  private(set) var features: Features
  private var hasSpoken = false
  /// Its withdrawals were paid out before a restore.
  var booksPaidOut = false
  private(set) var wantsReports = true
  /// Whether the client gets final rejections even while reports are off.
  private(set) var wantsRejections = false
  /// Whether the node has said goodbye.
  private(set) var isDropped = false
  private(set) var isClosed = false
  private var lastRequest: UInt64 = 0
  private var arrivals = Arrivals()
  /// The copy of the node's present that the client fetches piece by piece.
  private var present: [UInt8] = []
  private let outbox: Outbox
  private let logger: Logger

  fileprivate init(
    id: SessionID, _ connection: Connection, account: AccountID, name: String, _ outbox: Outbox, _ logger: Logger
  ) {
    (self.id, self.connection, self.account, self.name) = (id, connection, account, name)
    (self.outbox, self.logger) = (outbox, logger)
    key = if case .account(let key)? = connection.authenticator?.principal { key } else { nil }
    features = connection.established?.features ?? []
  }

  /// The only account whose money it may see; nil for an admin, and in an open cluster.
  var confinement: AccountID? { key.flatMap { $0.scopes.isSuperset(of: .admin) ? nil : $0.account } }

  fileprivate func close() { (isClosed, present) = (true, []) }
  func setReports(_ isOn: Bool) { wantsReports = isOn }
  func subscribeToRejections() { wantsRejections = true }

  /// - Returns: nil if the frame has named the features, was refused, or has ended the connection.
  func decode(_ frame: Frame) -> Request? {
    defer { hasSpoken = true }
    do throws(CodecError) {
      let request = try Request.decode(frame)
      guard case .features(let named) = request else { return request }
      if hasSpoken { drop("protocol error: only the first frame may name features") } else { features = named }
    } catch {
      let refusal = frame.body.withUnsafeReadableBytes { Request.refusal(type: frame.type, body: $0, error) }
      if let refusal { send(.refused(refusal)) } else { drop("protocol error: \(error)") }
    }
    return nil
  }

  /// - Returns: false if the request numbers do not ascend.
  func claimNumbers(of submit: SubmitRequest) -> Bool {
    guard submit.firstRequest > lastRequest else { return false }
    lastRequest = submit.firstRequest + UInt64(submit.engineCommands.count) - 1
    return true
  }

  func noteArrival(of requests: Range<UInt64>) { arrivals.add(requests, at: .now()) }
  func takeArrivals(of requests: Range<UInt64>) -> [(at: NIODeadline, count: Int)] { arrivals.answer(requests) }

  func hold(present bytes: [UInt8]) { present = bytes }

  /// Releases the copy with its last piece.
  func presentPiece(at offset: UInt64) -> [UInt8] {
    let piece = Array(present.dropFirst(Int(clamping: offset)).prefix(PresentQuestion.pieceBytes))
    if piece.count < PresentQuestion.pieceBytes { present = [] }
    return piece
  }

  // MARK: Sending

  func send(_ message: Response) {
    guard !isDropped else { return }
    var writer = ByteWriter(reserving: 256)
    message.write(to: &writer)
    write(writer.bytes)
  }

  private func write(_ bytes: [UInt8]) {
    outbox.write(ByteBuffer(bytes: bytes), toClient: connection)
    if !connection.isWritable { dropIfSlow() }
  }

  func send(_ reports: [OrderReport]) {
    // The replica still reports on orders that arrived before reports were turned off.
    let reports = wantsReports ? reports : reports.filter { wantsRejections && $0.state == .rejected && $0.isFinal }
    guard !reports.isEmpty, !isDropped else { return }
    var writer = ByteWriter(reserving: 64 * reports.count)
    let knowsMoney = features.contains(.money)
    writer.write(updates: reports.map { knowsMoney ? $0.update : $0.update.withoutMoney })
    write(writer.bytes)
  }

  func refuse(_ request: UInt64, count: Int = 1, _ refusal: RequestRefusal) {
    send(.refused(RefusedRun(firstRequest: request, count: count, refusal: refusal)))
  }

  /// A client that does not read must not make the node buffer without limit.
  func dropIfSlow() {
    guard connection.queuedBytes > Limits.clientQueueBytesMax else { return }
    logger.warning("slow client dropped", metadata: ["client": "\(name)"])
    drop("too slow: \(Limits.clientQueueBytesMax >> 20) MiB wait to be read")
  }

  /// Sends the reason and closes the connection.
  func drop(_ reason: String) {
    guard !isDropped else { return }
    isDropped = true
    var writer = ByteWriter()
    Response.goodbye(reason).write(to: &writer)
    connection.write(ByteBuffer(bytes: writer.bytes))
    connection.close(reason: reason)
  }
}

/// A client's request that has not been answered yet.
struct ClientCall {
  let session: ClientSession
  let number: UInt64

  var isOpen: Bool { !session.isClosed }

  func answer(_ answer: QueryAnswer) { session.send(.answer(request: number, answer)) }
  func refuse(_ refusal: RequestRefusal) { session.refuse(number, refusal) }
  func refuse(_ code: RefusalCause, _ text: String) { refuse(RequestRefusal(code, text)) }

  /// - Parameter answer: nil if it is too long for a frame.
  func answerIfFits(_ answer: QueryAnswer?) {
    if let answer { self.answer(answer) } else { refuse(.tooMany, "the answer is too long for a frame") }
  }
}

/// The open sessions of a node. A client connection's `tag` is its session id.
final class ClientSessions {
  /// Clients ping when idle.
  static let silenceMilliseconds: Int64 = 60_000

  private let outbox: Outbox
  private let logger: Logger
  private var sessions: [SessionID: ClientSession] = [:]
  private var lastID: UInt64 = 0

  init(outbox: Outbox, logger: Logger) { (self.outbox, self.logger) = (outbox, logger) }

  var all: some Collection<ClientSession> { sessions.values }

  subscript(id: SessionID) -> ClientSession? { sessions[id] }

  subscript(connection: Connection) -> ClientSession? {
    sessions[SessionID(connection.tag)].flatMap { $0.connection === connection ? $0 : nil }
  }

  func open(_ connection: Connection, account: AccountID, name: String) {
    lastID += 1
    connection.tag = lastID
    let id = SessionID(lastID)
    sessions[id] = ClientSession(id: id, connection, account: account, name: name, outbox, logger)
    logger.debug("client connected", metadata: ["client": "\(name)", "account": "\(account)"])
  }

  func close(_ session: ClientSession) {
    session.close()
    sessions[session.id] = nil
  }

  func dropAll(_ reason: String) { for session in all { session.drop(reason) } }

  func dropSilent(at now: NIODeadline) {
    for session in all where now - session.connection.lastRead > .milliseconds(Self.silenceMilliseconds) {
      session.drop("nothing heard for \(Self.silenceMilliseconds / 1000) s; send pings when idle")
    }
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
