import NIOCore
import Replica
import RialtoClient

/// Queues the commands of this node's clients until they enter a batch, and measures their latencies.
final class OrderIntake {
  /// A dropped writer resumes after a second, or after two if it was dropped before. Clients wait ten for an answer.
  static let holdMillisecondsMax: Int64 = 3_000
  static let heldCommandsMax = 16_384
  /// An account's quota of the held commands.
  static let commandsQuota = 256
  /// With this many commands, the fixed cost of their batch no longer matters.
  static let gatheredCommandsMax = 2_048
  /// With more waiting commands, an account's own connections are not read. The client library never sends more.
  static let unpausedCommandsMax = Limits.clientRequestsInFlightMax
  /// How often the node checks whether an account's throttling has ended.
  private static let throttleCheck = TimeAmount.milliseconds(5)
  /// Clients wait ten seconds for an answer. After that, the commands of a disconnected client are dropped.
  private static let abandonedMicroseconds: UInt64 = 10_000_000

  /// They enter the replica at the end of the turn, after the messages of peers.
  private var queues = FairQueue()
  /// The submissions that arrived before this count are held until the node takes orders again.
  private var heldArrivals: UInt64 = 0
  private var heldPlaces = SharedLimit<CommandHolder>(heldCommandsMax, quota: commandsQuota)
  private var tailReserve = TailReserve()
  private let account: (SessionID) -> AccountID?
  /// Set by the first submission that finds the node not ready. After this time, none is held until it has been ready.
  private var holdDeadline: NIODeadline?
  private var pace: BatchPace
  private var window = OrderWindow()
  private var paused: [ClientSession] = []
  private(set) var accepted: UInt64 = 0
  private(set) var times = CommandTimes()

  /// - Parameter account: the holder of a session; nil if it is closed.
  init(gatherMicroseconds: UInt64, account: @escaping (SessionID) -> AccountID?) {
    (pace, self.account) = (BatchPace(gathering: .microseconds(Int64(gatherMicroseconds))), account)
  }

  private func holder(of submission: Submission) -> CommandHolder { submission.holder(of: account(submission.session)) }

  func grantsReserve(to submission: Submission, room: Int) -> Bool {
    tailReserve.grants(submission, of: account(submission.session), room: room)
  }

  /// An account's new orders that wait.
  func count(of account: AccountID) -> Int { queues.orders(of: account) }

  /// Without those that are held.
  var waitingCommands: Int { queues.commands - heldPlaces.total }

  /// Queues some consecutive commands of a request.
  func add(_ run: Range<Int>, of submit: SubmitRequest, from session: ClientSession, author: Author? = nil) {
    let first = submit.firstRequest + UInt64(run.lowerBound)
    session.noteArrival(of: first..<first + UInt64(run.count))
    var submission = Submission(
      session: session.id, firstRequest: first, after: submit.after,
      commands: run.count == submit.engineCommands.count ? submit.engineCommands : Array(submit.engineCommands[run]),
      wantsReports: session.wantsReports, wantsRejections: session.wantsRejections)
    submission.author = author
    let now = NIODeadline.now()
    pace.noteArrival(at: now)
    if overtakes(submission, from: session) { return queues.add(submission, at: now.microseconds) }
    submission.account = session.holder
    queues.add(submission, at: now.microseconds)
    // A gateway's connection also carries the commands of other accounts.
    if isFull(session), !session.connection.isPaused, session.confinement != nil || session.link.lanes.count == 1 {
      session.connection.isPaused = true
      paused.append(session)
    }
  }

  /// An admin's freeze or halt does not wait behind the flood that it is meant to end.
  private func overtakes(_ submission: Submission, from session: ClientSession) -> Bool {
    guard session.confinement == nil, submission.commands.count == 1 else { return false }
    return switch submission.commands[0] {
    case .account, .change: queues.commands(of: nil) == 0 && queues.hasOnlyOthers(than: session.id, of: session.holder)
    default: false
    }
  }

  /// A client that reroutes sends its commands to another node. A late copy of its cancel-all would end newer orders.
  func noteClosed(_ session: ClientSession) {
    guard session.features.contains(.reroutes) else { return }
    queues.dropDelayed(of: session.id, account: session.holder, at: NIODeadline.now().microseconds)
  }

  func noteRefusal(to session: ClientSession) { queues.noteRefusal(of: session.holder) }

  private func isFull(_ session: ClientSession) -> Bool {
    queues.commands > Self.unpausedCommandsMax && queues.commands(of: session.holder) > Self.unpausedCommandsMax
  }

  private func resumeReading() {
    guard !paused.isEmpty else { return }
    for session in paused { session.connection.isPaused = isFull(session) && session.connection.isOpen }
    paused.removeAll { !$0.connection.isPaused }
  }

  var isHolding: Bool { heldPlaces.total > 0 }

  private var isBatchFull: Bool { queues.offered >= Self.gatheredCommandsMax }

  /// Until when the submissions wait for their batch at most; nil if there are none, or they are due.
  func holdOrders(_ round: RoundState, at now: NIODeadline) -> NIODeadline? {
    guard queues.commands > 0, !isHolding else { return nil }
    guard queues.offered > 0 else { return now + Self.throttleCheck }
    return window.hold(queues.offered, at: now) ?? (isBatchFull ? nil : pace.holdOrders(round, at: now))
  }

  func roundEnd(at now: NIODeadline) -> NIODeadline? { isBatchFull ? nil : pace.roundEnd(at: now) }
  func noteCommit(inTurnOf time: TimeAmount) { pace.noteCommit(inTurnOf: time) }
  func note(isHistoryBehind: Bool) { pace.isHistoryBehind = isHistoryBehind }
  func note(view: UInt64) { window.note(view: view) }

  func note(_ round: RoundState, _ activity: AccountActivity, at now: NIODeadline) {
    pace.note(round, at: now)
    window.note(round, at: now)
    let fastest = UInt64((window.fastest ?? .zero).nanoseconds / 1_000)
    let conditions = FairQueue.Conditions(fastestMicroseconds: fastest, isStalled: window.isStalled(at: now))
    queues.note(round, activity, conditions, at: now.microseconds)
    resumeReading()
  }

  /// Takes the submissions that the window and the accounts' quanta have room for, and ends a hold.
  /// - Parameter isLast: the node is about to stop, so only the quanta count.
  func takeBatch(at now: NIODeadline, isLast: Bool = false, dryRun: FairQueue.DryRun) -> [Submission] {
    holdDeadline = nil
    endHold()
    if now.microseconds > Self.abandonedMicroseconds {
      let time = now.microseconds - Self.abandonedMicroseconds
      queues.dropAbandoned(arrivedBy: time, at: now.microseconds) { account($0) != nil }
    }
    guard queues.offered > 0 else { return [] }
    let (room, isFull) = (isLast ? queues.offered : window.room(for: queues.offered, at: now), isBatchFull)
    let batch = queues.nextBatch(room: room, at: now.microseconds, dryRun: dryRun)
    if !batch.isEmpty { pace.noteBatch(requests: batch.count, isFull: isFull, at: now) }
    window.noteTaken(batch.reduce(0) { $0 + $1.commands.count })
    return batch
  }

  /// Takes the orders that were queued when their account's cancel-after fired, and ends a hold.
  func takeOutlived(at now: NIODeadline, sinceFiring: (AccountID) -> UInt64?) -> [Submission] {
    let outlived = queues.removeOrders(at: now.microseconds, sinceFiring: sinceFiring)
    if !outlived.isEmpty { endHold() }
    return outlived
  }

  /// Takes every submission, and ends a hold.
  func takeAll() -> [Submission] {
    holdDeadline = nil
    return release()
  }

  /// Takes the submissions of these accounts that may wait long. Nil stands for all accounts.
  /// - Precondition: none is held.
  func take(of accounts: [AccountID?]) -> [Submission] {
    let (now, meant) = (NIODeadline.now(), Set(accounts))
    let isLimiting = window.isLimiting(at: now)
    return queues.remove(at: now.microseconds) { account, mayWait in
      (isLimiting || mayWait) && (meant.contains(nil) || meant.contains(account))
    }
  }

  /// Leaves as many submissions waiting as a hold would.
  /// - Returns: the others, to refuse.
  func takeExcess() -> [Submission] {
    var places = SharedLimit<CommandHolder>(Self.heldCommandsMax, quota: Self.commandsQuota)
    return sift(at: .now()) { places.acquire($0.commands.count, for: holder(of: $0)) }
  }

  /// Asks for each submission that is not held whether it stays, and returns the others.
  private func sift(at now: NIODeadline, _ stays: (Submission) -> Bool) -> [Submission] {
    queues.sift(since: heldArrivals, at: now.microseconds, stays)
  }

  /// Holds submissions back from a node that is not ready, so that a short pause delays orders and refuses none.
  /// - Parameter mayHold: false for a submission that is refused at once; nil if the node does not expect to be ready.
  /// - Returns: the submissions to refuse.
  func takeUnheld(now: NIODeadline, mayHold: ((Submission) -> Bool)?) -> [Submission] {
    guard let mayHold, queues.commands > 0 else { return release() }
    let deadline = holdDeadline ?? now + .milliseconds(Self.holdMillisecondsMax)
    holdDeadline = deadline
    let refused = sift(at: now) { mayHold($0) && heldPlaces.acquire($0.commands.count, for: holder(of: $0)) }
    heldArrivals = queues.arrivals
    return now < deadline ? refused : release() + refused
  }

  private func endHold() {
    heldPlaces.releaseAll()
    heldArrivals = 0
  }

  private func release() -> [Submission] {
    endHold()
    defer { resumeReading() }
    return queues.remove(at: NIODeadline.now().microseconds)
  }

  /// - Parameter session: nil if the client has gone.
  func accept(_ stamps: [Stamp], firstRequest: UInt64, from session: ClientSession?) {
    accepted += UInt64(stamps.count)
    guard let session, let last = stamps.last else { return }
    let now = NIODeadline.now()
    session.takeArrivals(of: firstRequest..<firstRequest + UInt64(stamps.count)) { arrived, count in
      times.accept(count, through: last, arrived: arrived, now: now)
    }
  }

  func finalize(through stamp: Stamp, now: NIODeadline) { times.finalize(through: stamp, now: now) }
}

extension NIODeadline {
  fileprivate var microseconds: UInt64 { uptimeNanoseconds / 1_000 }
}

extension [Range<Int>] {
  /// Adds a run of commands, as part of the last one if it continues that.
  mutating func join(_ run: Range<Int>) {
    let first = last?.upperBound == run.lowerBound ? removeLast().lowerBound : run.lowerBound
    append(first..<run.upperBound)
  }
}
