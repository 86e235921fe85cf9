import EventLog
import Membership
import ReadModel
import RialtoClient

/// An `AccountEntry` whose events are already encoded. Encoded events need a fifth of the memory.
struct EncodedEntry {
  /// Where an event lies in `bytes`.
  typealias Event = Range<Int>

  /// Without events.
  var head: AccountEntry
  var events: ArraySlice<Event>
  /// The entries of a run share both arrays: they may be kept for seconds, and many small ones would fragment the heap.
  let bytes: [UInt8]

  var weight: Int { max(events.count, 1) }

  func write(to writer: inout ByteWriter) {
    head.write(to: &writer, eventCount: events.count) { writer in
      bytes.withUnsafeBytes { for event in events { writer.write(UnsafeRawBufferPointer(rebasing: $0[event])) } }
    }
  }
}

/// The effects of a run of consecutive final entries. Each event of an account is encoded once for all its subscribers.
struct EncodedNews {
  fileprivate struct Summary {
    var eventCount = 0
    var eventsEnd = 0
    var isSentAgain = false
    var isFunded = false
    /// The last order that an event rejects, and where that event begins in `bytes`.
    var rejected: (order: Dot, start: Int)?
  }

  let news: ReadModelState.News
  /// One for each of `news.changes`.
  private let summaries: [Summary]
  /// Grouped by change.
  private let events: [EncodedEntry.Event]
  private let bytes: [UInt8]

  /// Encodes the steps of one run of entries at a time, and reuses its buffers for the next run.
  final class Encoder {
    /// After a longer run it frees that memory.
    private static let keptEventsMax = 1_024

    @exclusivity(unchecked) fileprivate var readModel: ReadModelState?
    @exclusivity(unchecked) fileprivate var writer = ByteWriter()
    @exclusivity(unchecked) fileprivate var written: [(change: Int, event: EncodedEntry.Event)] = []
    @exclusivity(unchecked) fileprivate var summaries: [Summary] = []
    private let tradeIDs: TradeIDs

    init(_ tradeIDs: TradeIDs = TradeIDs()) { self.tradeIDs = tradeIDs }

    /// - Returns: the bytes of the run's events.
    fileprivate func end() -> [UInt8] {
      let isShort = written.count <= Self.keptEventsMax
      let bytes = isShort ? writer.bytes.withUnsafeBytes { Array($0) } : writer.bytes
      writer.bytes.removeAll(keepingCapacity: isShort)
      written.removeAll(keepingCapacity: isShort)
      readModel = nil
      return bytes
    }

    fileprivate func encode(_ step: borrowing ReadModelState.Change.Step) {
      guard let readModel else { preconditionFailure("a run has begun") }
      if summaries.isEmpty { summaries.reserveCapacity(8) }
      while summaries.count <= step.change { summaries.append(Summary()) }
      let instrument = step.order.state.order.instrument
      if !summaries[step.change].isFunded { summaries[step.change].isFunded = readModel.isFunded(instrument) }
      if step.order.state.rejectCause == .repeated, step.order.state.refersTo == step.order.state.name {
        return summaries[step.change].isSentAgain = true
      }
      let symbol = readModel.symbol(of: instrument)
      guard var event = AccountEvent(step, symbol) else { return }
      if let trade = event.trade { event.trade = tradeIDs.shown(trade) }
      let start = writer.count
      event.write(to: &writer)
      written.append((step.change, start..<writer.count))
      summaries[step.change].eventCount += 1
      if step.order.state.status == .rejected { summaries[step.change].rejected = (step.order.state.name, start) }
    }
  }

  /// As `ReadModelState.apply`.
  init(taking run: AppliedRun, into readModel: ReadModelState, room: Int = 0, with encoder: Encoder = Encoder()) {
    encoder.readModel = readModel
    news = readModel.apply(run, room: room) { encoder.encode($0) }
    var summaries = exchange(&encoder.summaries, with: [])
    summaries += repeatElement(Summary(), count: news.changes.count - summaries.count)
    // A counting sort: the events of an entry may alternate between accounts.
    for index in summaries.indices.dropFirst() {
      summaries[index].eventsEnd = summaries[index - 1].eventsEnd + summaries[index - 1].eventCount
    }
    var events = Array(repeating: 0..<0, count: encoder.written.count)
    for (change, event) in encoder.written {
      events[summaries[change].eventsEnd] = event
      summaries[change].eventsEnd += 1
    }
    (self.summaries, self.events, bytes) = (summaries, events, encoder.end())
  }

  /// - Returns: nil if nothing has happened for the account: its node has only resubmitted an order that was there.
  func entry(ofChange index: Int) -> EncodedEntry? {
    let (change, summary) = (news.changes[index], summaries[index])
    if summary.isSentAgain, summary.eventCount == 0 { return nil }
    let head = AccountEntry(
      entry: change.entry, stamp: change.stamp, rejection: change.rejection?.reason,
      target: change.rejection?.order ?? .none)
    var own = events[..<summary.eventsEnd].suffix(summary.eventCount)
    // A rejected replacement is reported like a rejected cancel. Its order's id stays free, and may be placed next.
    if change.rejection != nil, let rejected = summary.rejected, rejected.order == change.entry {
      own = own.filter { $0.lowerBound != rejected.start }[...]
    }
    return EncodedEntry(head: head, events: own, bytes: bytes)
  }

  /// Whether the change concerns an order in a funded instrument.
  func isFunded(change index: Int) -> Bool { summaries[index].isFunded }
}
