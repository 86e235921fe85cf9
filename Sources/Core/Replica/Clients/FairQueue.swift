import DequeModule
import OrderBook
import Primitives

/// Deficit round robin over the accounts whose commands wait for a batch.
///
/// Once a node has logged a command, the later commands of all customers on all nodes wait behind it. So each account
/// has a queue, and at most one quantum of work in flight; its next turn comes as that work becomes final. Work is
/// measured in plain commands, and a dry run estimates it. When the real cost of an account's orders is known, the part
/// beyond that of plain commands becomes its deficit, which it repays with time. An account that owes more than a
/// quantum is throttled: its orders wait, and its cancels pass them. An account that is alone in the cluster delays
/// nobody, so it has a larger quantum and no deficit.
///
/// An admin's block waits in the queue of its connection's account, whichever accounts its commands name. It leaves as
/// one unit, unless it is expensive.
/// - Source: `docs/internals/protocol.md`.
package struct FairQueue {
  /// The work that an account may have in flight while others are active.
  static let quantum = 256
  /// The same while an admin's block is first in its queue.
  static let blockQuantum = 1_024
  /// With distant members, an account has one such quantum for each this much of the shortest time to finality.
  static let quantumMicroseconds: UInt64 = 2_500
  /// The quantum of an account that is alone. It is large enough to keep the cluster busy.
  static let loneQuantum = 32_768
  /// An account is alone once no command of another account has become final, through any node, for this long.
  static let aloneMicroseconds: UInt64 = 5_000_000
  /// The time in which an account repays the work of one plain command: a few times what the cluster has spent on it.
  static let repaymentMicroseconds: UInt64 = 50
  /// An account never owes more than it repays in this time.
  static let deficitMicrosecondsMax: UInt64 = 2_000_000

  /// The state of the node's link to the cluster.
  package struct Conditions {
    /// The shortest time that a batch has taken to become final.
    package var fastestMicroseconds: UInt64
    /// Nothing becomes final, so the node may be partitioned.
    package var isStalled: Bool

    package init(fastestMicroseconds: UInt64 = 0, isStalled: Bool = false) {
      (self.fastestMicroseconds, self.isStalled) = (fastestMicroseconds, isStalled)
    }
  }

  package typealias DryRun = (_ runs: [ArraySlice<EngineCommand>], _ room: Int) -> Load

  private final class Account {
    /// Nil for an admin's commands that overtake.
    let id: AccountID?
    var queue = AccountQueue()
    /// How many of the queued commands may leave now.
    var offer = 0
    var inFlight: Load = (0, 0)
    /// When it will have repaid its deficit.
    var repaidMicroseconds: UInt64 = 0
    /// The replica has refused some of its commands in this event-loop iteration.
    var wasRefused = false

    init(_ id: AccountID?) { self.id = id }
  }

  /// Iterated only to drop idle accounts.
  private var accounts: [AccountID?: Account] = [:]
  /// The accounts that have queued commands, in the order of their turns.
  private var waiting: [Account] = []
  /// Commands of this event-loop iteration, which have no timestamps yet.
  private var leaving: [(account: Account, load: Load)] = []
  /// Commands that are logged and not final.
  private var flights: Deque<(account: Account, load: Load, stamp: Stamp)> = []
  private var spareRequests = Spare<AccountQueue.Request>()
  private var newest = Stamp.zero
  private var conditions = Conditions()
  /// The account of the newest final command; and until when that account, and any other account, counts as active.
  private var active: (account: AccountID?, until: UInt64, otherUntil: UInt64) = (nil, 0, 0)
  private var nextSweep: UInt64 = 0
  package private(set) var arrivals: UInt64 = 0
  package private(set) var commands = 0
  /// The number of queued commands that may leave now.
  package private(set) var offered = 0

  package init() {}

  package func commands(of account: AccountID?) -> Int { accounts[account]?.queue.commands ?? 0 }
  package func orders(of account: AccountID) -> Int { accounts[account]?.queue.orders ?? 0 }

  /// Whether the account has queued commands, and all of them belong to other sessions.
  package func hasOnlyOthers(than session: SessionID, of account: AccountID) -> Bool {
    guard let requests = accounts[account]?.queue.requests, !requests.isEmpty else { return false }
    return requests.reversed().allSatisfy { $0.submission.session != session }
  }

  /// - Parameter now: in microseconds of a monotonic clock, here and below.
  package mutating func add(_ submission: Submission, at now: UInt64) {
    guard !submission.commands.isEmpty else { return }
    let account = account(submission.account)
    if account.queue.commands == 0 { waiting.append(account) }
    account.queue.append(.init(number: arrivals, arrivedMicroseconds: now, submission: submission))
    arrivals += 1
    commands += submission.commands.count
    updateOffer(of: account, at: now)
  }

  private mutating func account(_ id: AccountID?) -> Account {
    if let account = accounts[id] { return account }
    let account = Account(id)
    accounts[id] = account
    return account
  }

  // MARK: Quanta and deficits

  private func isAlone(_ account: Account, at now: UInt64) -> Bool {
    now >= (account.id == active.account ? active.otherUntil : active.until)
  }

  private func isThrottled(_ account: Account, at now: UInt64) -> Bool {
    account.repaidMicroseconds > now + UInt64(Self.quantum) * Self.repaymentMicroseconds && !isAlone(account, at: now)
  }

  private func room(of account: Account, at now: UInt64) -> Int {
    // A partitioned writer still accepts plain orders.
    if conditions.isStalled { return Self.loneQuantum - account.inFlight.surplus }
    let distant = min(
      Self.quantum * Int(conditions.fastestMicroseconds) / Int(Self.quantumMicroseconds), Self.loneQuantum)
    let near = account.queue.adminBlockCommands == nil ? Self.quantum : Self.blockQuantum
    let quantum = isAlone(account, at: now) ? Self.loneQuantum : max(near, distant)
    return quantum - account.inFlight.commands - account.inFlight.surplus
  }

  private mutating func updateOffer(of account: Account, at now: UInt64) {
    var ready = account.queue.commands
    if isThrottled(account, at: now) {
      ready = account.queue.letCancelsPass(lookingAgain: true)
    } else if account.inFlight.surplus > account.inFlight.commands, !isAlone(account, at: now) {
      // Its orders leave a few at a time, though perhaps without a deficit: they may run other accounts' stops.
      _ = account.queue.letCancelsPass(lookingAgain: false)
    }
    let room = room(of: account, at: now)
    // A batch has a fixed cost, however small it is.
    let least = min(account.queue.adminBlockCommands ?? Self.quantum / 2, Self.blockQuantum)
    let offer = room >= min(ready, least) ? min(ready, room) : 0
    offered += offer - exchange(&account.offer, with: offer)
  }

  private mutating func updateOffers(at now: UInt64) {
    guard !waiting.isEmpty else { return }
    for account in waiting { updateOffer(of: account, at: now) }
    waiting.removeAll { $0.queue.commands == 0 }
  }

  private func charge(_ account: Account, surplus: Int, at now: UInt64) {
    guard !isAlone(account, at: now) else { return }
    let end = max(account.repaidMicroseconds, now) + UInt64(surplus) * Self.repaymentMicroseconds
    account.repaidMicroseconds = min(end, now + Self.deficitMicrosecondsMax)
  }

  /// Call before and after each step of the replica.
  /// - Complexity: O(accounts that wait); now and then, O(accounts that were active).
  package mutating func note(_ round: RoundState, _ activity: AccountActivity, _ conditions: Conditions, at now: UInt64)
  {
    self.conditions = conditions
    // The replica has refused them all if its log has not grown.
    let isLogged = exchange(&newest, with: round.newest) != round.newest
    for (account, load) in leaving {
      // The dry run cost time even though the commands were refused.
      if exchange(&account.wasRefused, with: false) || !isLogged { charge(account, surplus: load.surplus, at: now) }
      guard isLogged else { continue }
      account.inFlight = (account.inFlight.commands + load.commands, account.inFlight.surplus + load.surplus)
      flights.append((account, load, round.newest))
    }
    leaving.removeAll(keepingCapacity: true)
    // A timestamp beyond the end of this node's log means that the commands are void.
    while let (account, load, stamp) = flights.first, stamp <= round.applied || stamp > round.newest {
      account.inFlight = (account.inFlight.commands - load.commands, account.inFlight.surplus - load.surplus)
      flights.removeFirst()
    }
    if let newest = activity.newest {
      let until = now + Self.aloneMicroseconds
      active = (
        newest, until, activity.other != nil ? until : newest == active.account ? active.otherUntil : active.until
      )
    }
    for (id, surplus) in activity.charges { charge(account(id), surplus: surplus, at: now) }
    updateOffers(at: now)
    guard now >= nextSweep else { return }
    nextSweep = now + Self.deficitMicrosecondsMax
    accounts = accounts.filter { $1.queue.commands + $1.inFlight.commands > 0 || now < $1.repaidMicroseconds }
  }

  package func noteRefusal(of account: AccountID) { accounts[account]?.wasRefused = true }

  // MARK: Leaving

  /// Gives each waiting account a turn, and removes its commands. If `room` is too small, accounts share it equally.
  /// - Returns: in order of arrival.
  package mutating func nextBatch(room: Int, at now: UInt64, dryRun: DryRun) -> [Submission] {
    let isShort = room < offered
    if isShort { waiting.sort { $0.offer < $1.offer } }
    let firstServed = leaving.count
    var (batch, left) = (spareRequests.take(), room)
    defer { spareRequests.keep(&batch) }
    var skipped: [Account] = []
    for (index, account) in waiting.enumerated() {
      let count = isShort ? min(account.offer, max(1, left / (waiting.count - index))) : account.offer
      let load = load(ofFirst: count, of: account, at: now, dryRun)
      guard load.commands > 0 else {
        skipped.append(account)
        continue
      }
      let rest = account.queue.commands - load.commands
      while account.queue.commands > rest {
        batch.append(account.queue.removeFirst(atMost: account.queue.commands - rest))
      }
      leaving.append((account, load))
      (left, commands) = (left - load.commands, commands - load.commands)
    }
    // The dry runs of one event-loop iteration may not reach all accounts, so the skipped accounts go first next time.
    waiting.removeAll(keepingCapacity: true)
    waiting += skipped
    waiting += leaving[firstServed...].lazy.map(\.account)
    updateOffers(at: now)
    return inOrder(batch)
  }

  private func load(ofFirst count: Int, of account: Account, at now: UInt64, _ dryRun: DryRun) -> Load {
    guard count > 0 else { return (0, 0) }
    // An account's only command leaves whatever it costs.
    if account.queue.commands + account.inFlight.commands == 1 { return (1, 0) }
    let runs = account.queue.runs(of: count)
    return runs.joined().contains(where: \.needsMatching) ? dryRun(runs, room(of: account, at: now)) : (count, 0)
  }

  /// Removes the orders that were queued when their account's cancel-after fired, since they would outlive it.
  /// - Parameter sinceFiring: as `Replica.millisecondsSinceCancelAfter`.
  package mutating func removeOrders(at now: UInt64, sinceFiring: (AccountID) -> UInt64?) -> [Submission] {
    var removed: [AccountQueue.Request] = []
    for account in waiting {
      guard let first = account.queue.oldestMicroseconds, now >= first + 1_000, let id = account.id,
        let since = sinceFiring(id), case let age = (since + 1) * 1_000, now >= first + age
      else { continue }
      removed += account.queue.removeOrders(arrivedBy: now - age)
    }
    return forget(removed, at: now)
  }

  /// Drops the commands of closed sessions, once an account's first command is one and arrived by this time. A
  /// session's later commands go too, since they may rely on the dropped ones.
  package mutating func dropAbandoned(arrivedBy time: UInt64, at now: UInt64, isOpen: (SessionID) -> Bool) {
    var removed: [AccountQueue.Request] = []
    for account in waiting {
      guard let first = account.queue.requests.first, first.arrivedMicroseconds <= time,
        !isOpen(first.submission.session)
      else { continue }
      removed += account.queue.remove { !isOpen($0.submission.session) }
    }
    _ = forget(removed, at: now)
  }

  /// Drops the commands of a session, unless all of its account's commands leave with the next batch.
  package mutating func dropDelayed(of session: SessionID, account id: AccountID, at now: UInt64) {
    guard let account = accounts[id], account.queue.commands > account.offer else { return }
    _ = forget(account.queue.remove { $0.submission.session == session }, at: now)
  }

  /// Removes submissions regardless of quanta, and returns them in order of arrival.
  /// - Parameters:
  ///   - first: an earlier value of `arrivals`. Older submissions stay.
  ///   - isMeant: receives each account, and whether its commands may have to wait for a later turn.
  package mutating func remove(
    since first: UInt64 = 0, at now: UInt64, of isMeant: (AccountID?, Bool) -> Bool = { _, _ in true }
  ) -> [Submission] {
    var removed: [AccountQueue.Request] = []
    for account in waiting where first < arrivals && isMeant(account.id, account.queue.commands > min(account.offer, 1))
    {
      removed += account.queue.remove { $0.number >= first }
    }
    return forget(removed, at: now)
  }

  /// Asks for each submission, in order of arrival, whether it stays. Removes and returns the others.
  /// - Parameter first: as above.
  package mutating func sift(since first: UInt64, at now: UInt64, _ stays: (Submission) -> Bool) -> [Submission] {
    guard first < arrivals else { return [] }
    let newer = waiting.flatMap { $0.queue.requests.filter { $0.number >= first } }.sorted { $0.key < $1.key }
    let going = Set(newer.filter { !stays($0.submission) }.map(\.key))
    if going.isEmpty { return [] }
    return forget(waiting.flatMap { $0.queue.remove { going.contains($0.key) } }, at: now)
  }

  private mutating func forget(_ removed: [AccountQueue.Request], at now: UInt64) -> [Submission] {
    guard !removed.isEmpty else { return [] }
    commands -= removed.reduce(0) { $0 + $1.submission.commands.count }
    updateOffers(at: now)
    return inOrder(removed)
  }

  private func inOrder(_ requests: [AccountQueue.Request]) -> [Submission] {
    if requests.count == 1 { return [requests[0].submission] }
    return requests.indices.sorted { requests[$0].key < requests[$1].key }.map { requests[$0].submission }
  }
}
