import DequeModule

/// The state of one `submit` call on the connection's event loop.
final class SubmitBatch {
  enum Sink: Sendable {
    /// Called once for each outcome, on the event loop.
    case callback(@Sendable (Int, Outcome) -> Void)
    /// Resolved once, when all outcomes are known.
    case reply(Reply<[Outcome]>)
  }

  let after: Stamp
  let caller: KeyName?
  var isBlock = false
  let count: Int
  let deadlineMilliseconds: UInt64
  private(set) var commands: [EngineCommand]
  private let sink: Sink
  /// By position; nil is not answered.
  private var outcomes: [Outcome?] = []
  /// All positions below it are answered.
  private var firstUnanswered = 0
  /// The later positions that are answered.
  private var answeredEarly: Set<Int> = []
  private(set) var unanswered: Int
  /// How many commands have been put into frames.
  var sent = 0 {
    didSet { if sent == count { commands = [] } }
  }

  init(commands: [EngineCommand], after: Stamp, caller: KeyName? = nil, deadlineMilliseconds: UInt64, sink: Sink) {
    self.caller = caller
    self.commands = commands
    self.after = after
    self.deadlineMilliseconds = deadlineMilliseconds
    self.sink = sink
    count = commands.count
    unanswered = commands.count
    if case .reply = sink { outcomes = Array(repeating: nil, count: commands.count) }
  }

  /// - Returns: false if it was answered before.
  func answer(_ position: Int, _ outcome: Outcome) -> Bool {
    if position == firstUnanswered {
      repeat { firstUnanswered += 1 } while !answeredEarly.isEmpty && answeredEarly.remove(firstUnanswered) != nil
    } else if position < firstUnanswered || !answeredEarly.insert(position).inserted {
      return false
    }
    unanswered -= 1
    switch sink {
    case .callback(let notify): notify(position, outcome)
    case .reply(let reply):
      outcomes[position] = outcome
      if unanswered == 0 { reply.resolve(.success(outcomes.compactMap { $0 })) }
    }
    return true
  }

  /// Ends whatever is not answered.
  func fail(_ error: ClientError) {
    guard unanswered > 0 else { return }
    unanswered = 0
    switch sink {
    case .callback(let notify):
      for position in exchange(&firstUnanswered, with: count)..<count where !answeredEarly.contains(position) {
        notify(position, .unknown(error))
      }
    case .reply(let reply): reply.resolve(.failure(error))
    }
  }
}

/// The submitted commands that are in flight. It maps each request number to its call, and to the command within that
/// call.
///
/// Requests are stored as ranges of consecutive numbers, so an answer that covers a thousand requests needs only one
/// lookup.
struct SubmitTable {
  /// A range of request numbers that maps to consecutive commands of one call.
  private struct Segment {
    let firstRequest: UInt64
    let count: Int
    let batch: SubmitBatch
    /// Position in the batch of the first.
    let offset: Int
    var unanswered: Int
  }

  /// Ascending by number, without overlap.
  private var segments: Deque<Segment> = []
  /// Requests that were sent and are neither answered nor abandoned.
  private(set) var inFlight = 0

  /// - Precondition: `firstRequest` is above every number before.
  mutating func add(firstRequest: UInt64, count: Int, batch: SubmitBatch, offset: Int) {
    segments.append(
      Segment(firstRequest: firstRequest, count: count, batch: batch, offset: offset, unanswered: count))
    inFlight += count
  }

  /// Delivers the outcomes of `count` consecutive requests. Skips the numbers of abandoned requests.
  /// - Returns: false if one of them was already answered.
  mutating func answer(firstRequest: UInt64, count: Int, _ outcome: (Int) -> Outcome) -> Bool {
    // The last segment that starts at or before the first request.
    var position = max(0, segments.indices.firstInOrder { segments[$0].firstRequest > firstRequest } - 1)
    let end = firstRequest + UInt64(count)
    var isFresh = true
    while position < segments.count {
      let segment = segments[position]
      if segment.firstRequest >= end { break }
      let from = max(segment.firstRequest, firstRequest)
      let to = min(segment.firstRequest + UInt64(segment.count), end)
      if from < to, segment.unanswered > 0 {
        var answered = 0
        for number in from..<to {
          let inBatch = segment.offset + Int(number - segment.firstRequest)
          if segment.batch.answer(inBatch, outcome(Int(number - firstRequest))) {
            answered += 1
          } else {
            isFresh = false
          }
        }
        segments[position].unanswered -= answered
        inFlight -= answered
      }
      position += 1
    }
    while let first = segments.first, first.unanswered == 0 { segments.removeFirst() }
    return isFresh
  }

  /// Gives up what has waited too long.
  mutating func expire(nowMilliseconds now: UInt64, _ error: ClientError) {
    // Calls share one timeout, so the oldest come first; a batch that was queued long has its later parts behind.
    while let first = segments.first, first.unanswered == 0 || first.batch.deadlineMilliseconds <= now {
      if first.unanswered > 0 { first.batch.fail(error) }
      inFlight -= first.unanswered
      segments.removeFirst()
    }
  }

  mutating func failAll(_ error: ClientError) {
    for segment in segments { segment.batch.fail(error) }
    segments.removeAll()
    inFlight = 0
  }

}
