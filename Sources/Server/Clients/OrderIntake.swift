import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient

/// The commands of this node's clients, and their latencies.
final class OrderIntake {
  /// A dropped writer resumes after a second, or after two if it was dropped before. Clients wait ten for an answer.
  static let holdMillisecondsMax: Int64 = 3_000
  static let heldCommandsMax = 16_384
  /// An account's share of the held commands.
  static let commandsShare = 256
  /// With so many commands, the cost of their batch does not matter any more.
  static let gatheredCommandsMax = 2_048
  /// A request of so few commands is never divided between batches.
  static let undividedCommandsMax = 16

  /// They enter the replica at the end of the turn, after the messages of peers.
  private var waiting: [Submission] = []
  private(set) var waitingCommands = 0
  /// They wait until the node takes orders again, and are older than those in `waiting`.
  private var held: [Submission] = []
  private var heldPlaces = SharedLimit<CommandHolder>(heldCommandsMax, share: commandsShare)
  private var tailReserve = TailReserve()
  private let account: (SessionID) -> AccountID?
  /// Set by the first submission that finds the node not ready. After this time, none is held until it has been ready.
  private var holdDeadline: NIODeadline?
  private var pace: BatchPace
  private var window = OrderWindow()
  /// The accounts that the last batch has left with many waiting commands, and whether another one waits behind them.
  private var crowding: [AccountID?] = []
  private var isCrowdedOut = false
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
  func count(of account: AccountID) -> Int {
    [held, waiting].joined().lazy.flatMap(\.commands).count {
      if case .order(let order) = $0 { order.account == account } else { false }
    }
  }

  /// Queues some consecutive commands of a request.
  func add(_ run: Range<Int>, of submit: SubmitRequest, from session: ClientSession, author: Author? = nil) {
    let first = submit.firstRequest + UInt64(run.lowerBound)
    session.noteArrival(of: first..<first + UInt64(run.count))
    waitingCommands += run.count
    waiting.append(
      Submission(
        session: session.id, firstRequest: first, after: submit.after,
        commands: run.count == submit.engineCommands.count ? submit.engineCommands : Array(submit.engineCommands[run]),
        wantsReports: session.wantsReports, wantsRejections: session.wantsRejections))
    waiting[waiting.count - 1].account = session.holder
    if let author { waiting[waiting.count - 1].author = author }
    if !crowding.isEmpty, run.count <= Self.undividedCommandsMax, !crowding.contains(session.holder) {
      isCrowdedOut = true
    }
  }

  var isHolding: Bool { !held.isEmpty }

  private var isBatchFull: Bool { waitingCommands >= Self.gatheredCommandsMax }

  /// Until when the submissions wait for their batch at most; nil if there are none, or they are due.
  func holdOrders(_ round: RoundState, at now: NIODeadline) -> NIODeadline? {
    guard !waiting.isEmpty, !isHolding else { return nil }
    return window.hold(waitingCommands, isCrowdedOut: isCrowdedOut, at: now)
      ?? (isBatchFull ? nil : pace.holdOrders(round, at: now))
  }

  func roundEnd(at now: NIODeadline) -> NIODeadline? { isBatchFull ? nil : pace.roundEnd(at: now) }
  func noteCommit(inTurnOf time: TimeAmount) { pace.noteCommit(inTurnOf: time) }

  func note(_ round: RoundState, at now: NIODeadline) {
    pace.note(round, at: now)
    window.note(round, at: now)
  }

  /// Takes the submissions that the window has room for, and ends a hold.
  func takeBatch(at now: NIODeadline) -> [Submission] {
    var batch = takeAll()
    let commands = batch.reduce(0) { $0 + $1.commands.count }
    let room = window.room(for: commands, at: now)
    if room < commands { (batch, waiting) = divide(batch, room: room) }
    waitingCommands = waiting.reduce(0) { $0 + $1.commands.count }
    window.noteTaken(commands - waitingCommands)
    return batch
  }

  /// Shares the room equally among the accounts, so that none waits behind another. Each keeps its own order.
  private func divide(_ submissions: [Submission], room: Int) -> (now: [Submission], later: [Submission]) {
    let accounts = submissions.map(\.account)
    var shares = Dictionary(zip(accounts, submissions.map(\.commands.count)), uniquingKeysWith: +)
    var left = room
    for (place, wish) in shares.sorted(by: { $0.value < $1.value }).enumerated() {
      let share = min(wish.value, max(1, left / (shares.count - place)))
      shares[wish.key] = share
      left -= share
      if wish.value - share >= OrderWindow.worthwhileCommands { crowding.append(wish.key) }
    }
    var (now, later): ([Submission], [Submission]) = ([], [])
    for (account, var submission) in zip(accounts, submissions) {
      let (share, count) = (shares[account] ?? 0, submission.commands.count)
      var taken = share <= 0 ? 0 : count <= Self.undividedCommandsMax ? count : min(count, share)
      if taken > 0 { taken += submission.commands[taken - 1].followers }
      shares[account] = share - taken
      if taken > 0 {
        now.append(submission)
        guard taken < count else { continue }
        now[now.count - 1].commands.removeLast(count - taken)
        submission.commands.removeFirst(taken)
        submission.firstRequest += UInt64(taken)
      }
      later.append(submission)
    }
    return (now, later)
  }

  /// Takes every submission, and ends a hold.
  func takeAll() -> [Submission] {
    if !waiting.isEmpty { pace.noteBatch(requests: waiting.count, isFull: isBatchFull, at: .now()) }
    holdDeadline = nil
    return release()
  }

  /// Takes the submissions of these accounts that may wait long for the window. Nil stands for all accounts.
  func take(of accounts: [AccountID?]) -> [Submission] {
    guard window.isLimiting(at: .now()) else { return [] }
    func isMeant(_ submission: Submission) -> Bool { accounts.contains { $0 == nil || $0 == submission.account } }
    let taken = waiting.filter(isMeant)
    waiting.removeAll(where: isMeant)
    waitingCommands -= taken.reduce(0) { $0 + $1.commands.count }
    return taken
  }

  /// Leaves as many submissions waiting as a hold would.
  /// - Returns: the others, to refuse.
  func takeExcess() -> [Submission] {
    var places = SharedLimit<CommandHolder>(Self.heldCommandsMax, share: Self.commandsShare)
    var excess: [Submission] = []
    for submission in exchange(&waiting, with: []) {
      let fits = places.take(submission.commands.count, for: holder(of: submission))
      if fits { waiting.append(submission) } else { excess.append(submission) }
    }
    waitingCommands = places.total
    return excess
  }

  /// Holds submissions back from a node that is not ready, so that a short pause delays orders and refuses none.
  /// - Parameter mayHold: false for a submission that is refused at once; nil if the node does not expect to be ready.
  /// - Returns: the submissions to refuse.
  func takeUnheld(now: NIODeadline, mayHold: ((Submission) -> Bool)?) -> [Submission] {
    guard let mayHold, isHolding || !waiting.isEmpty else { return release() }
    let deadline = holdDeadline ?? now + .milliseconds(Self.holdMillisecondsMax)
    holdDeadline = deadline
    var refused: [Submission] = []
    waitingCommands = 0
    for submission in exchange(&waiting, with: []) {
      let isHeld = mayHold(submission) && heldPlaces.take(submission.commands.count, for: holder(of: submission))
      if isHeld { held.append(submission) } else { refused.append(submission) }
    }
    return now < deadline ? refused : release() + refused
  }

  private func release() -> [Submission] {
    if isHolding { (waiting, held) = (held + waiting, []) }
    heldPlaces.releaseAll()
    (crowding, isCrowdedOut) = ([], false)
    waitingCommands = 0
    defer { waiting.removeAll(keepingCapacity: true) }
    return waiting
  }

  /// - Parameter session: nil if the client has gone.
  func accept(_ stamps: [Stamp], firstRequest: UInt64, from session: ClientSession?) {
    accepted += UInt64(stamps.count)
    guard let session, let last = stamps.last else { return }
    let now = NIODeadline.now()
    for (arrived, count) in session.takeArrivals(of: firstRequest..<firstRequest + UInt64(stamps.count)) {
      times.accept(count, through: last, arrived: arrived, now: now)
    }
  }

  func finalize(through stamp: Stamp, now: NIODeadline) { times.finalize(through: stamp, now: now) }
}

extension [Range<Int>] {
  /// Adds a run of commands, as part of the last one if it continues that.
  mutating func join(_ run: Range<Int>) {
    let first = last?.upperBound == run.lowerBound ? removeLast().lowerBound : run.lowerBound
    append(first..<run.upperBound)
  }
}
