/// Multiplexes several sessions, called lanes, over one connection. It uses neither NIO nor a clock.
///
/// Lane 0 is the session that performed the handshake. In each direction, a `lane` frame selects the lane to which the
/// following frames belong.
final class ClientLanes {
  final class Lane {
    let id: UInt64
    let account: AccountID
    let session: ClientSession
    let outbox: Outbox
    /// Whether the end of the connection leaves it to its owner to end the lane. Thousands would block the event loop.
    var endsLater = false
    fileprivate let onEnd: () -> Void
    fileprivate var isActive = false
    fileprivate var isTimed = false

    init(id: UInt64, account: AccountID, _ session: ClientSession, _ outbox: Outbox, onEnd: @escaping () -> Void) {
      (self.id, self.account, self.session, self.outbox, self.onEnd) = (id, account, session, outbox, onEnd)
    }
  }

  private var lanes: [UInt64: Lane]
  /// The lanes that may have something to write.
  private var active: [Lane] = []
  /// The lanes that may have a call that can time out. A tick skips the other lanes, of which there may be thousands.
  private var timed: [Lane] = []
  private var spareLanes = Spare<Lane>()
  /// Nil if that lane has ended.
  private var reading: Lane?
  private var writing: UInt64 = 0
  private var output = ByteWriter()
  private var hasEnded = false
  /// The node has sent every lane's account all updates up to this position.
  private(set) var reportedPosition: FeedPosition?

  init(first: Lane) { (lanes, reading) = ([0: first], first) }

  func add(_ lane: Lane) { lanes[lane.id] = lane }

  private func activate(_ lane: Lane) { if !exchange(&lane.isActive, with: true) { active.append(lane) } }

  /// Calls wait in the lane's outbox.
  func noteCalls(of id: UInt64) { if let lane = lanes[id] { activate(lane) } }

  /// Whether a call of the lane waits to be sent or answered.
  func hasCalls(_ id: UInt64) -> Bool { lanes[id].map { $0.isActive || !$0.session.isIdle } ?? false }

  /// - Throws: what ends the connection.
  func receive(_ message: Response, nowMilliseconds now: UInt64) throws(ClientError) {
    if case .lane(let id) = message { return reading = lanes[id] }
    if case .position(0, let position) = message { return reportedPosition = position }
    guard let lane = reading else { return }
    do throws(ClientError) {
      try lane.session.receive(message, nowMilliseconds: now)
      if lane.session.hasOutput { activate(lane) }
    } catch {
      guard lane.id != 0 else { throw error }
      end(lane.id, error)
    }
  }

  /// - Throws: what ends the connection.
  func tick(nowMilliseconds now: UInt64) throws(ClientError) {
    for lane in timed { lane.isTimed = !lane.session.isIdle }
    timed.removeAll { !$0.isTimed }
    for lane in timed {
      activate(lane)
      lane.session.expire(nowMilliseconds: now)
    }
    guard let first = lanes[0] else { return }
    activate(first)
    try first.session.tick(nowMilliseconds: now)
  }

  /// Dequeues the calls of all lanes, and collects their frames.
  /// - Parameter hasRoom: whether commands and queries may be sent.
  /// - Returns: nil if there are no frames.
  func takeOutput<Buffer>(hasRoom: Bool, nowMilliseconds now: UInt64, as copy: ([UInt8]) -> Buffer) -> Buffer? {
    var due = exchange(&active, with: spareLanes.take())
    defer { spareLanes.keep(&due) }
    for lane in due {
      let session = lane.session
      lane.isActive = false
      var calls = lane.outbox.take()
      session.enqueue(calls, nowMilliseconds: now)
      lane.outbox.reuse(&calls)
      if lane.id != 0, !exchange(&lane.isTimed, with: true) { timed.append(lane) }
      if hasRoom { session.pump() } else if !session.isIdle { activate(lane) }
      lane.outbox.release(exchange(&session.released, with: 0))
      guard session.output.count > 0 else { continue }
      if exchange(&writing, with: lane.id) != lane.id { Request.lane(lane.id, lane.account).write(to: &output) }
      output.write(session.output.bytes)
      // There may be thousands of other lanes.
      session.output.bytes.removeAll(
        keepingCapacity: session.output.count <= (lane.id == 0 ? Limits.clientFrameBytesMax : 256))
    }
    guard output.count > 0 else { return nil }
    defer { output.bytes.removeAll(keepingCapacity: output.count <= Limits.clientFrameBytesMax) }
    return copy(output.bytes)
  }

  /// Fails everything that waits for a lane, and notifies the node.
  func end(_ id: UInt64, _ error: ClientError) {
    guard let lane = lanes.removeValue(forKey: id) else { return }
    if reading === lane { reading = nil }
    lane.outbox.end(error)
    lane.session.enqueue(lane.outbox.take(), nowMilliseconds: 0)
    lane.session.failAll(error)
    lane.session.output = ByteWriter()
    Request.closeLane.write(to: &lane.session.output)
    if !hasEnded { activate(lane) }
    lane.onEnd()
  }

  func endConnection(_ error: ClientError) {
    hasEnded = true
    for id in lanes.values.filter({ !$0.endsLater }).map(\.id).sorted() { end(id, error) }
    (active, timed) = ([], [])
  }
}
