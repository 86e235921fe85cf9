import NIOCore
import Replica
import RialtoClient

/// Queues the commands of this node's clients until the `Batcher` takes them, and measures their latencies.
final class OrderIntake {
  /// A dropped writer resumes after a second, or after two if it was dropped before. Clients wait ten for an answer.
  static let holdMillisecondsMax: Int64 = 3_000
  static let heldCommandsMax = 16_384
  /// An account's quota of the held commands.
  static let commandsQuota = 256
  /// With more waiting commands, an account's own connections are not read. The client library never sends more.
  static let unpausedCommandsMax = Limits.clientRequestsInFlightMax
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
  private var paused: [ClientSession] = []
  private(set) var lastArrival = NIODeadline.distantPast
  private(set) var accepted: UInt64 = 0
  private(set) var times = CommandTimes()

  /// - Parameter account: the holder of a session; nil if it is closed.
  init(account: @escaping (SessionID) -> AccountID?) { self.account = account }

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
    if submit.isBlock { submission.block = session.confinement == nil ? .ofAdmin : .ofCustomer }
    let now = NIODeadline.now()
    lastArrival = now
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

  /// The commands that the accounts' quanta let into the next batch.
  var offered: Int { queues.offered }

  func note(_ round: RoundState, _ activity: AccountActivity, _ conditions: FairQueue.Conditions, at now: NIODeadline) {
    queues.note(round, activity, conditions, at: now.microseconds)
    resumeReading()
  }

  /// Ends a hold, and drops the old commands of clients that have gone. Call it before `takeBatch`.
  func resume(at now: NIODeadline) {
    holdDeadline = nil
    endHold()
    guard now.microseconds > Self.abandonedMicroseconds else { return }
    let time = now.microseconds - Self.abandonedMicroseconds
    queues.dropAbandoned(arrivedBy: time, at: now.microseconds) { account($0) != nil }
  }

  /// Takes about `room` of the offered commands, from the accounts in turn.
  func takeBatch(room: Int, at now: NIODeadline, dryRun: FairQueue.DryRun) -> [Submission] {
    queues.nextBatch(room: room, at: now.microseconds, dryRun: dryRun)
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
  /// - Parameter mayAllWait: flow control may delay any submission.
  /// - Precondition: none is held.
  func take(of accounts: [AccountID?], mayAllWait: Bool) -> [Submission] {
    let meant = Set(accounts)
    return queues.remove(at: NIODeadline.now().microseconds) { account, mayWait in
      (mayAllWait || mayWait) && (meant.contains(nil) || meant.contains(account))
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

extension OrderIntake: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.latencies.accepted = times.accepted
    status.latencies.final = times.final
  }
}
