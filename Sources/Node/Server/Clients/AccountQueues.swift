import DequeModule
import NIOCore
import OrderBook
import Primitives
import Replica

/// Fair queueing of the commands that wait for a batch, with one queue for each account.
///
/// Once a node has logged a command, the later commands of all customers on all nodes wait behind it. So an account may
/// have only its quota (its "share" in the code) in flight, and its other commands wait here. Quotas are measured in
/// plain commands; an expensive command counts as many plain ones.
/// - Source: `docs/internals/protocol.md`.
struct AccountQueues {
  /// The quota of an account that is the only active one. It is large enough to keep the cluster busy.
  static let loneShare = 32_768
  /// The quota while other accounts are active: a few milliseconds of work. It grows with the minimum time to finality.
  static let shareMin = 256
  static let sharePerMillisecond = 64
  /// An account hardly adds to the delay while other accounts have this many times as many commands in flight.
  static let crowdFactor = 16
  /// An account counts as alone once no command of another account has become final for this long.
  static let companyTime = TimeAmount.seconds(5)
  /// While other accounts are active, an account is throttled after expensive commands, for a few times as long as the
  /// cluster has worked on them.
  static let restPerCommand = TimeAmount.microseconds(50)
  /// An account is also throttled for plain commands that took longer than the fastest batch, for this multiple of the
  /// extra delay.
  static let restPerDelay = 4
  static let restPerPlainCommandMax = TimeAmount.microseconds(100)
  /// After this wait an account gets a larger quota, and is throttled only for expensive commands. So plain commands
  /// are answered before their client times out.
  static let overdueTime = TimeAmount.seconds(6)
  static let overdueShare = 4_096
  static let restMax = TimeAmount.seconds(2)
  /// An entry that costs as much as this many commands causes the longest throttling if it leaves stops queued. Ticks
  /// then do its remaining work, and no account is throttled for a tick.
  static let unfinishedSurplusMin = 2_000
  /// Throttling shorter than this is recorded, but does not block the account.
  static let restMin = TimeAmount.milliseconds(5)
  /// For this long after expensive commands have caused throttling, all commands of the account get a dry run.
  static let expensiveTime = TimeAmount.seconds(60)
  /// A request of at most this many commands is not split between batches, unless a dry run ends within it.
  static let undividedCommandsMax = 16
  /// Clients wait ten seconds for an answer. After that, the commands of a disconnected client are dropped.
  static let abandonedTime = TimeAmount.seconds(10)

  typealias TryOut = (_ runs: [ArraySlice<EngineCommand>], _ room: Int) -> Trial

  private struct Request {
    /// Counts arrivals.
    let number: UInt64
    let arrived: NIODeadline
    var submission: Submission
  }

  private final class Queue {
    let account: AccountID?
    var requests: Deque<Request> = []
    var (commands, orders) = (0, 0)
    /// How many of the queued commands fit in the account's quota.
    var offer = 0
    var underWay: Trial = (0, 0)
    var restEnd = NIODeadline.distantPast
    var expensiveUntil = NIODeadline.distantPast
    /// Whether the queue has held half of a client's pipeline since it was last empty. More commands of the same call
    /// may wait at the client, and they share its timeout.
    var isBulk = false
    /// The replica has refused some of the account's commands in this event-loop iteration.
    var wasRefused = false

    init(_ account: AccountID?) { self.account = account }

    func isOverdue(at now: NIODeadline) -> Bool {
      isBulk || requests.first.map { $0.arrived + overdueTime < now } ?? false
    }

    /// The first `count` commands, plus the remainder of a small request or of an order list.
    func runs(of count: Int) -> [ArraySlice<EngineCommand>] {
      var (runs, left): ([ArraySlice<EngineCommand>], Int) = ([], count)
      for request in requests {
        guard left > 0 else { break }
        let all = request.submission.commands
        let length = all.count <= max(left, undividedCommandsMax) ? all.count : left + all[left - 1].followers
        runs.append(all[..<length])
        left -= length
      }
      return runs
    }

    func takeFirst(atMost count: Int) -> Request {
      guard count < requests[0].submission.commands.count else { return requests.removeFirst() }
      var first = requests[0]
      first.submission.commands = Array(first.submission.commands[..<count])
      requests[0].submission.commands.removeFirst(count)
      requests[0].submission.firstRequest += UInt64(count)
      return first
    }
  }

  private var queues: [AccountID?: Queue] = [:]
  /// The queues that are not empty.
  private var line: [Queue] = []
  /// Commands of this event-loop iteration, which have no timestamps yet.
  private var leaving: [(queue: Queue, load: Trial)] = []
  /// Commands that are logged and not final.
  private var flights: Deque<(queue: Queue, load: Trial, stamp: Stamp, left: NIODeadline)> = []
  private var spareRequests = Spare<Request>()
  private var newest = Stamp.zero
  private var commandsUnderWay = 0
  private var share = shareMin
  private var isStalled = false
  /// An account gets a dry run if more than this many of its commands are queued or in flight.
  private var untriedMax = shareMin
  /// The account of the newest final command; and until when that account, and any other account, counts as active.
  private var company: (account: AccountID?, until: NIODeadline, otherUntil: NIODeadline) = (
    nil, .distantPast, .distantPast
  )
  private var nextSweep = NIODeadline.distantPast
  private(set) var arrivals: UInt64 = 0
  private(set) var commands = 0
  /// The number of queued commands that fit in their accounts' quotas.
  private(set) var offered = 0

  func commands(of account: AccountID?) -> Int { queues[account]?.commands ?? 0 }
  func orders(of account: AccountID) -> Int { queues[account]?.orders ?? 0 }

  /// Whether the account has queued commands, and all of them belong to other sessions.
  func hasOnlyOthers(than session: SessionID, of account: AccountID) -> Bool {
    guard let requests = queues[account]?.requests, !requests.isEmpty else { return false }
    return requests.reversed().allSatisfy { $0.submission.session != session }
  }

  mutating func add(_ submission: Submission, at now: NIODeadline) {
    guard !submission.commands.isEmpty else { return }
    let queue = queue(of: submission.account)
    if queue.requests.isEmpty { line.append(queue) }
    queue.requests.append(Request(number: arrivals, arrived: now, submission: submission))
    arrivals += 1
    count(submission, in: queue, 1)
    updateOffer(of: queue, at: now)
  }

  private mutating func queue(of account: AccountID?) -> Queue {
    if let queue = queues[account] { return queue }
    let queue = Queue(account)
    queues[account] = queue
    return queue
  }

  private mutating func count(_ submission: Submission, in queue: Queue, _ sign: Int) {
    queue.orders += sign * submission.commands.count { if case .order = $0 { true } else { false } }
    queue.commands += sign * submission.commands.count
    queue.isBulk = queue.commands > (queue.isBulk ? 0 : Limits.clientRequestsInFlightMax / 2)
    commands += sign * submission.commands.count
  }

  // MARK: Shares

  private func isAlone(_ queue: Queue, at now: NIODeadline) -> Bool {
    now >= (queue.account == company.account ? company.otherUntil : company.until)
  }

  private func shareInCrowd(of queue: Queue) -> Int {
    min((commandsUnderWay - queue.underWay.commands) / Self.crowdFactor, Self.overdueShare)
  }

  private func room(of queue: Queue, at now: NIODeadline) -> Int {
    // A partitioned writer still accepts plain orders.
    if isStalled { return Self.loneShare - queue.underWay.surplus }
    let usual = max(share, queue.isOverdue(at: now) ? Self.overdueShare : shareInCrowd(of: queue))
    let share = isAlone(queue, at: now) ? Self.loneShare : queue.restEnd > now + Self.restMin ? 0 : usual
    return share - queue.underWay.commands - queue.underWay.surplus
  }

  private mutating func updateOffer(of queue: Queue, at now: NIODeadline) {
    let room = room(of: queue, at: now)
    // A batch has a fixed cost, however small it is.
    let offer = room >= min(queue.commands, Self.shareMin / 2) ? min(queue.commands, room) : 0
    offered += offer - exchange(&queue.offer, with: offer)
  }

  private mutating func updateLine(at now: NIODeadline) {
    guard !line.isEmpty else { return }
    for queue in line { updateOffer(of: queue, at: now) }
    line.removeAll { $0.commands == 0 }
  }

  /// Call before and after each step of the replica.
  /// - Complexity: O(accounts that wait); once per second, O(accounts that were active).
  mutating func note(_ round: RoundState, _ activity: AccountActivity, _ window: OrderWindow, at now: NIODeadline) {
    isStalled = window.isStalled(at: now)
    untriedMax = activity.hasQueuedOrders ? 1 : Self.shareMin
    let milliseconds = Int((window.fastest ?? .zero).nanoseconds / 1_000_000)
    share = min(max(Self.shareMin, Self.sharePerMillisecond * milliseconds), Self.loneShare)
    for (queue, load) in leaving {
      // The replica has refused them all if its log has not grown.
      let isLogged = round.newest != newest
      // The dry run cost time even though the commands were refused.
      if exchange(&queue.wasRefused, with: false) || !isLogged {
        rest(queue, for: Self.restPerCommand * load.surplus, at: now)
      }
      guard isLogged else { continue }
      queue.underWay = (queue.underWay.commands + load.commands, queue.underWay.surplus + load.surplus)
      flights.append((queue, load, round.newest, now))
      commandsUnderWay += load.commands
    }
    leaving.removeAll(keepingCapacity: true)
    newest = round.newest
    // A timestamp beyond the end of this node's log means that the commands are void.
    while let (queue, load, stamp, left) = flights.first, stamp <= round.applied || stamp > round.newest {
      queue.underWay = (queue.underWay.commands - load.commands, queue.underWay.surplus - load.surplus)
      flights.removeFirst()
      commandsUnderWay -= load.commands
      guard !queue.isOverdue(at: now), load.commands > shareInCrowd(of: queue) else { continue }
      let delay = max(.zero, now - left - (window.fastest ?? .zero))
      rest(queue, for: min(delay * Self.restPerDelay, Self.restPerPlainCommandMax * load.commands), at: now)
    }
    note(activity, at: now)
    updateLine(at: now)
    guard now >= nextSweep else { return }
    nextSweep = now + .seconds(1)
    queues = queues.filter { $1.commands + $1.underWay.commands > 0 || now < max($1.expensiveUntil, $1.restEnd) }
  }

  func noteRefusal(of account: AccountID) { queues[account]?.wasRefused = true }

  private mutating func note(_ activity: AccountActivity, at now: NIODeadline) {
    guard let newest = activity.newest else { return }
    let until = now + Self.companyTime
    let otherUntil = activity.other != nil ? until : newest == company.account ? company.otherUntil : company.until
    company = (newest, until, otherUntil)
    for (account, surplus) in activity.charges {
      let queue = queue(of: account)
      let isUnfinished = activity.hasQueuedOrders && surplus >= Self.unfinishedSurplusMin
      let time = isUnfinished ? Self.restMax : Self.restPerCommand * surplus
      if rest(queue, for: time, at: now) { queue.expensiveUntil = now + Self.expensiveTime }
    }
  }

  /// - Returns: whether the account would be throttled if other accounts were active.
  @discardableResult private func rest(_ queue: Queue, for time: TimeAmount, at now: NIODeadline) -> Bool {
    let end = max(queue.restEnd, now) + time
    queue.restEnd = min(end, now + (isAlone(queue, at: now) ? Self.restMin : Self.restMax))
    return end > now + Self.restMin
  }

  // MARK: Taking

  /// Dequeues the commands that the quotas allow, in order of arrival. If `room` is too small, accounts share it
  /// equally.
  mutating func take(room: Int, at now: NIODeadline, isOpen: (SessionID) -> Bool, tryOut: TryOut) -> [Submission] {
    let isShort = room < offered
    if isShort { line.sort { $0.offer < $1.offer } }
    let firstServed = leaving.count
    var (taken, left) = (spareRequests.take(), room)
    defer { spareRequests.keep(&taken) }
    var passed: [Queue] = []
    for (place, queue) in line.enumerated() {
      dropAbandoned(in: queue, at: now, isOpen)
      let part = isShort ? max(1, left / (line.count - place)) : queue.offer
      let load = load(ofFirst: min(part, queue.offer, queue.commands), in: queue, at: now, tryOut)
      guard load.commands > 0 else {
        passed.append(queue)
        continue
      }
      let rest = queue.commands - load.commands
      while queue.commands > rest {
        let request = queue.takeFirst(atMost: queue.commands - rest)
        count(request.submission, in: queue, -1)
        taken.append(request)
      }
      leaving.append((queue, load))
      left -= load.commands
    }
    // The dry runs of one event-loop iteration may not reach all accounts, so the skipped accounts go first next time.
    line.removeAll(keepingCapacity: true)
    line += passed
    line += leaving[firstServed...].lazy.map(\.queue)
    updateLine(at: now)
    return inOrder(taken)
  }

  /// The later commands of a session are dropped too, since they may rely on the dropped ones.
  private mutating func dropAbandoned(in queue: Queue, at now: NIODeadline, _ isOpen: (SessionID) -> Bool) {
    guard let first = queue.requests.first, first.arrived + Self.abandonedTime < now, !isOpen(first.submission.session)
    else { return }
    keep(in: queue, ofSessions: isOpen)
  }

  /// Drops the commands of a session, unless they all leave with the next batch.
  mutating func dropDelayed(of session: SessionID, account: AccountID, at now: NIODeadline) {
    guard let queue = queues[account], queue.commands > queue.offer else { return }
    keep(in: queue) { $0 != session }
    updateLine(at: now)
  }

  private mutating func keep(in queue: Queue, ofSessions isKept: (SessionID) -> Bool) {
    for request in exchange(&queue.requests, with: []) {
      if isKept(request.submission.session) {
        queue.requests.append(request)
      } else {
        count(request.submission, in: queue, -1)
      }
    }
  }

  /// A dry run doubles the engine's work on this node, so the many small accounts of a busy market get none.
  private func load(ofFirst count: Int, in queue: Queue, at now: NIODeadline, _ tryOut: TryOut) -> Trial {
    guard count > 0 else { return (0, 0) }
    let isLarge =
      queue.commands + queue.underWay.commands > untriedMax || count > max(Self.undividedCommandsMax, offered / 2)
    if isLarge || now < queue.expensiveUntil { return tryOut(queue.runs(of: count), room(of: queue, at: now)) }
    return (count == queue.commands ? count : queue.runs(of: count).reduce(0) { $0 + $1.count }, 0)
  }

  /// Removes submissions regardless of quotas, and returns them in order of arrival.
  /// - Parameters:
  ///   - first: an earlier value of `arrivals`. Older submissions stay.
  ///   - isMeant: receives each account, and whether its commands may have to wait for quota.
  mutating func remove(
    since first: UInt64 = 0, at now: NIODeadline, of isMeant: (AccountID?, Bool) -> Bool = { _, _ in true }
  ) -> [Submission] {
    var removed: [Request] = []
    for queue in line {
      let mayWait = queue.commands > min(queue.offer, Self.undividedCommandsMax) || now < queue.expensiveUntil
      guard isMeant(queue.account, mayWait) else { continue }
      while let last = queue.requests.last, last.number >= first {
        count(last.submission, in: queue, -1)
        removed.append(queue.requests.removeLast())
      }
    }
    updateLine(at: now)
    return inOrder(removed)
  }

  private func inOrder(_ requests: [Request]) -> [Submission] {
    if requests.count == 1 { return [requests[0].submission] }
    return requests.indices.sorted { requests[$0].number < requests[$1].number }.map { requests[$0].submission }
  }
}
