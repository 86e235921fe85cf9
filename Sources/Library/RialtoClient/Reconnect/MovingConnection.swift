import DequeModule
import NIOCore
import Synchronization

/// A connection that a `ConnectionSupervisor` fails over from node to node, with the routers of the accounts that use
/// it.
///
/// Its state is confined to one event loop, which all its underlying connections share.
final class MovingConnection: @unchecked Sendable {
  private static let tickMilliseconds: Int64 = 250
  private static let ticksPerReview = 4
  /// This many routers are retried between two polls of the event loop. A busy loop polls seldom, and every feed must
  /// move while the nodes still remember what it has missed.
  private static let routersPerSlice = 96
  /// No idle account begins to move while this many catch up. Otherwise the node's answers could all arrive at once.
  static let catchingUpMax = 512

  struct Situation: Sendable {
    let node: RialtoClient?
    /// The node has refused a call since the supervisor last looked.
    let wasRefused: Bool
    /// Calls wait for another attempt.
    let isWaiting: Bool
    /// Later calls have this ticket or a higher one.
    let ticket: UInt64
  }

  /// An element asks the supervisor to look at the node. It ends with the connection.
  let reviews: AsyncStream<Void>
  let loop: any EventLoop
  let dialler: NodeDialler
  let policy: ReconnectPolicy
  /// Each router has a lane of its own. Otherwise there is one router, which uses the connection itself.
  let isShared: Bool
  /// Why the last search found no node.
  var lastFailure: String?
  /// Whether the node is looked at every second, and not only when a call fails.
  var isPolled = true
  /// Calls with a lower ticket have waited in vain for a better node. The next refusal ends them.
  var ticketMin: UInt64 = 0
  /// Everything up to here was final at the node before the routers moved to it.
  var settledStamp = Stamp.zero
  /// The node counts as current until then: see `FreshnessLease`.
  var currentUntil = NIODeadline.distantPast
  /// Nil between two nodes, and after the end.
  private(set) var node: RialtoClient?
  private(set) var endReason: ClientError?

  private let reviewRequests: AsyncStream<Void>.Continuation
  private let latest: Mutex<NodeLink?>
  private var routers: [ObjectIdentifier: CallRouter] = [:]
  /// The routers that may have work for a timer. Ticks and reviews skip the others, of which there may be thousands.
  private var busy: [CallRouter] = []
  /// The routers that wait for a slice, with and without requests.
  private var urgent: Deque<CallRouter> = []
  private var idle: [CallRouter] = []
  /// The routers whose feeds catch up at the current node.
  private var catchingUp: Set<ObjectIdentifier> = []
  private var isSliceScheduled = false
  private var lostAt = NIODeadline.now()
  private var wasRefused = false
  private var nextTicket: UInt64 = 1
  private lazy var timer = Alarm(on: loop)
  private var ticks = 0

  /// - Parameter first: nil for a shared connection, which begins without a node.
  init(first: RialtoClient?, _ dialler: NodeDialler, _ policy: ReconnectPolicy) {
    (self.dialler, self.policy, loop, isShared) = (dialler, policy, dialler.group.next(), first == nil)
    latest = Mutex(first?.link)
    (reviews, reviewRequests) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    loop.execute {
      if let first { self.use(first) }
      self.scheduleTick()
    }
  }

  // MARK: From any thread

  /// The connection in use, or the last one.
  var latestLink: NodeLink? { latest.withLock { $0 } }

  func requestReview() { reviewRequests.yield() }

  /// - Returns: nil if the event loop has been shut down.
  @discardableResult
  func onLoop<Value: Sendable>(_ body: @escaping @Sendable (MovingConnection) -> Value) async -> Value? {
    try? await loop.submit { body(self) }.get()
  }

  // MARK: For routers

  func add(_ router: CallRouter) {
    routers[ObjectIdentifier(router)] = router
    noteBusy(router)
    if let endReason { router.end(endReason) } else { router.retry() }
  }

  func noteBusy(_ router: CallRouter) {
    if endReason == nil, !exchange(&router.isListedAsBusy, with: true) { busy.append(router) }
  }

  func retryFirst(_ router: CallRouter) {
    guard endReason == nil else { return }
    urgent.append(router)
    scheduleSlice()
  }

  func note(_ router: CallRouter, isCatchingUp: Bool) {
    if isCatchingUp { catchingUp.insert(ObjectIdentifier(router)) } else { catchingUp.remove(ObjectIdentifier(router)) }
    scheduleSlice()
  }

  func remove(_ router: CallRouter, _ error: ClientError) {
    routers[ObjectIdentifier(router)] = nil
    if !isShared { end(error) }
  }

  /// - Returns: the first of `count` consecutive tickets.
  func takeTickets(_ count: Int) -> UInt64 {
    defer { nextTicket += UInt64(count) }
    return nextTicket
  }

  func noteFailure(_ error: ClientError) {
    if !error.isLoss { wasRefused = true }
    requestReview()
  }

  // MARK: For the supervisor

  /// - Returns: nil after the end.
  func takeSituation() -> Situation? {
    noticeLoss()
    guard endReason == nil else { return nil }
    return Situation(
      node: node, wasRefused: exchange(&wasRefused, with: false),
      isWaiting: busy.contains { $0.isWaiting && $0.endReason == nil }, ticket: nextTicket)
  }

  /// Moves the routers that have lost their node, and sends the calls that wait again. It works in slices, and begins
  /// with the routers that have requests.
  func retry() {
    (urgent, idle) = ([], [])
    for router in routers.values where router.isWaiting {
      if router.hasRequests { urgent.append(router) } else { idle.append(router) }
    }
    // The last ones go first. Otherwise the same feeds could miss their turn in several failovers.
    idle.sort { $0.reportedStamp > $1.reportedStamp }
    runSlice()
    if node == nil { requestReview() }
  }

  private var hasDueRouters: Bool { !urgent.isEmpty || !idle.isEmpty && catchingUp.count < Self.catchingUpMax }

  private func runSlice() {
    for _ in 0..<Self.routersPerSlice where hasDueRouters { (urgent.popFirst() ?? idle.popLast())?.retry() }
    scheduleSlice()
  }

  private func scheduleSlice() {
    guard hasDueRouters, !exchange(&isSliceScheduled, with: true) else { return }
    loop.afterPoll(while: { self.endReason == nil }) { [self] in
      isSliceScheduled = false
      runSlice()
    }
  }

  /// Stops sending commands.
  /// - Returns: whether all that were sent are answered and, with `untilFinal`, no longer awaited.
  func holdCommands(untilFinal: Bool) -> Bool {
    routers.values.count { !$0.holdCommands(untilFinal: untilFinal) } == 0
  }

  /// - Returns: the newest timestamp that any node has assigned or reported.
  func leave(because reason: String) -> Stamp {
    if let link = node?.link {
      link.end(.connectionLost(reason: "the client left \(link.welcome.nodeName) (\(reason))"))
    }
    ticketMin = 0
    noticeLoss()
    // A router that still waits for its slice has not seen the connection's last position.
    let reported = isShared ? latestLink?.reportedPosition?.stamp : nil
    return routers.values.reduce(reported ?? .zero) { max($0, $1.accepted.stamp, $1.reportedStamp) }
  }

  func move(to next: RialtoClient) {
    guard endReason == nil else { return }
    use(next)
    policy.onEvent?(.reconnected(next.address))
    retry()
  }

  private func use(_ next: RialtoClient) {
    let link = next.link
    (node, wasRefused, lastFailure) = (next, false, nil)
    latest.withLock { $0 = link }
    link.ended.whenComplete { [weak self] _ in self?.noticeLoss() }
  }

  private func noticeLoss() {
    guard let link = node?.link, let error = link.outbox.endReason else { return }
    (node, lostAt, currentUntil, catchingUp) = (nil, .now(), .distantPast, [])
    retry()
    policy.onEvent?(.disconnected(link.address, error))
  }

  private func scheduleTick() {
    if endReason == nil { timer.set(for: .now() + .milliseconds(Self.tickMilliseconds)) { [self] in tick() } }
  }

  private func tick() {
    defer { scheduleTick() }
    let now = NIODeadline.now()
    for router in busy { router.tick(now) }
    for router in busy { router.isListedAsBusy = router.isBusy }
    busy.removeAll { !$0.isListedAsBusy }
    ticks += 1
    if isPolled, ticks % Self.ticksPerReview == 0 { requestReview() }
    guard node == nil, let limit = policy.giveUpAfterMilliseconds, now - lostAt >= .milliseconds(limit) else { return }
    let cause = lastFailure.map { " (\($0))" } ?? ""
    let error = ClientError.connectionLost(reason: "no node of the cluster was reached for \(limit) ms\(cause)")
    end(error)
    policy.onEvent?(.gaveUp(error))
  }

  /// Ends all routers and everything that waits for them; acts once.
  func end(_ error: ClientError) {
    guard endReason == nil else { return }
    endReason = error
    timer.cancel()
    (busy, urgent, idle) = ([], [], [])
    let link = node.take()?.link
    for router in Array(routers.values) { router.end(error) }
    link?.end(error)
    reviewRequests.finish()
  }
}
