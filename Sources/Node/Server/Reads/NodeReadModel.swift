import EventLog
import Logging
import Membership
import NIOCore
import ReadModel
import Replica
import Resources
import RialtoClient
import Storage

/// Owns a node's read model. A read model that was initialised from a snapshot's book is incomplete, and is completed
/// from a peer.
final class NodeReadModel {
  /// Final entries that are kept while a member is asked for its read model; with more, the attempt is abandoned.
  private static let keptEntriesMax = ControlGroup.own.fit(500_000, unitBytes: 512, parts: 8)
  private static let pauseMillisecondsMin: Int64 = 125
  private static let pauseMillisecondsMax: Int64 = 30_000
  /// Once the pause between two attempts has grown this long, reads stop waiting for the next one.
  private static let awaitedPauseMillisecondsMax: Int64 = 4_000
  /// One step of copying the read model takes a millisecond or two, mostly for fresh memory pages.
  private static let imageStepBytes = 1 << 21
  /// An incomplete copy is freed if nobody asks for it during this many ticks.
  private static let imageIdleTicksMax = 2_000
  private static let imageWaitersMax = 64

  private enum Completion {
    case waiting(until: NIODeadline)
    /// With the runs that have become final since `entries`; nil if they are too many.
    case asking(entries: UInt64, kept: [AppliedRun]?)
    /// Replaces `state` once that has caught up with it.
    case fetched(ReadModelState)
  }

  let tradeIDs: TradeIDs
  private(set) var state = ReadModelState()
  /// Whether the snapshot and the log alone could not restore it.
  private var needsSaving = false
  private var completion = Completion.waiting(until: .now())
  private var pauseMilliseconds = NodeReadModel.pauseMillisecondsMin
  /// Ticks since `image` was called.
  private var imageIdleTicks = 0
  private let encoder: EncodedNews.Encoder
  private var imageWaiters: [(ReadModelImage) -> Void] = []

  init(_ tradeIDs: TradeIDs) { (self.tradeIDs, encoder) = (tradeIDs, EncodedNews.Encoder(tradeIDs)) }

  var bounds: ReadModelState.Bounds {
    get { state.bounds }
    set { state.bounds = newValue }
  }

  func follow(_ account: AccountID) { state.follow(account) }
  func unfollow(_ account: AccountID) { state.unfollow(account) }

  func reset(to state: ReadModelState, needsSaving: Bool) {
    (self.state, self.needsSaving) = (state, needsSaving)
    (completion, pauseMilliseconds) = (.waiting(until: .now()), Self.pauseMillisecondsMin)
  }

  /// Loads the read model for a replica that has restored its snapshot and is about to replay the log after it.
  /// - Returns: false if neither a saved read model nor the history tables can be read.
  func load(restoredEntries: UInt64, _ admission: Admission, logger: Logger) -> Bool {
    reset(to: ReadModelState(), needsSaving: false)
    guard restoredEntries > 0 else { return true }
    do {
      let bytes = try admission.file.savedReadModel()
      if !bytes.isEmpty {
        let saved = try ReadModelState(bytes: bytes)
        if try saved.beginning == nil || admission.history.historyBeginning() != nil, saved.entries >= restoredEntries {
          state = saved
          return true
        }
      }
    } catch {
      logger.warning("cannot load the saved read model; rebuilding it from the history tables: \(error)")
    }
    do {
      logger.info("reading open orders, balances and candles from the history tables")
      let store = admission.history
      reset(to: try ReadModelState(history: store, beginning: try store.historyBeginning()), needsSaving: true)
      return true
    } catch {
      logger.warning("cannot read the history tables; fetching balances and candles from another member: \(error)")
      return false
    }
  }

  func saveIfNeeded(to disk: NodeDisk) { if needsSaving, disk.saveReadModel() { needsSaving = false } }

  // MARK: Copies for other threads

  /// Copies the next part of the read model.
  /// - Returns: nil until the copy is complete; call it again at the next tick.
  func image() -> ReadModelImage? {
    imageIdleTicks = 0
    guard let image = state.continueImage(bytes: Self.imageStepBytes) else { return nil }
    for waiter in exchange(&imageWaiters, with: []) { waiter(image) }
    return image
  }

  /// Calls `then` with the next complete copy.
  /// - Returns: false if too many wait for it.
  func awaitImage(then: @escaping (ReadModelImage) -> Void) -> Bool {
    guard imageWaiters.count < Self.imageWaitersMax else { return false }
    imageWaiters.append(then)
    return true
  }

  /// Call it at each tick. While the disk asks for the copy, it also does the copying, so no waiter takes it away.
  func tendImage() {
    imageIdleTicks += 1
    if imageIdleTicks > 1, !imageWaiters.isEmpty { _ = image() }
    if imageIdleTicks == Self.imageIdleTicksMax { state.dropImage() }
  }

  // MARK: Final entries, and a peer's read model

  func apply(_ run: AppliedRun, room: Int = 0) -> EncodedNews {
    let news = EncodedNews(taking: run, into: state, room: room, with: encoder)
    switch exchange(&completion, with: .waiting(until: .distantFuture)) {
    case .waiting(let until): completion = .waiting(until: until)
    case .asking(let entries, var kept):
      if state.entries - entries > Self.keptEntriesMax { kept = nil }
      kept?.append(run)
      completion = .asking(entries: entries, kept: kept)
    case .fetched(let whole):
      _ = whole.apply(run)
      completion = .fetched(whole)
    }
    return news
  }

  /// Whether it is incomplete, and a member may soon supply a complete one.
  var awaitsMember: Bool { state.beginning != nil && pauseMilliseconds < Self.awaitedPauseMillisecondsMax }

  /// Whether a read of the account's open orders should wait for that member.
  func awaitsTimes(of account: AccountID) -> Bool { awaitsMember && lacksTimes(of: account) }

  func lacksTimes(of account: AccountID) -> Bool {
    state.beginning != nil && state.openSlots(of: account).contains { state.order(at: $0).state.stamp == .zero }
  }

  /// - Returns: whether to ask the members now.
  func beginAsking(at now: NIODeadline) -> Bool {
    guard state.beginning != nil, case .waiting(let until) = completion, now >= until else { return false }
    completion = .asking(entries: state.entries, kept: [])
    return true
  }

  /// - Parameter fetched: nil if no member has a complete one.
  func endAsking(with fetched: ReadModelState?, at now: NIODeadline) {
    guard case .asking(let entries, let kept) = completion else { return }
    // It needs every entry after its own last one, unless it is ahead of this node.
    guard let whole = fetched, whole.entries >= (kept == nil ? state.entries : entries) else {
      if fetched == nil { pauseMilliseconds = min(2 * pauseMilliseconds, Self.pauseMillisecondsMax) }
      return completion = .waiting(until: now + .milliseconds(pauseMilliseconds))
    }
    for run in kept ?? [] { _ = whole.apply(run) }
    completion = .fetched(whole)
  }

  /// Switches to a fetched read model if it is time.
  /// - Returns: the previous one.
  func adopt() -> ReadModelState? {
    guard case .fetched(let whole) = completion, whole.entries == state.entries else { return nil }
    defer { reset(to: whole, needsSaving: true) }
    return state
  }
}

extension ReadModelState {
  /// Only the open orders of the final book. Another member has the rest.
  convenience init(finalBookOf replica: inout Replica) {
    let (key, fills) = (replica.finalKey, replica.status.finalFills)
    let (instruments, open, pending) = replica.withFinalBook { ($0.listings, $0.openOrders, $0.pendingOrders) }
    self.init(
      position: key, entries: replica.finalEntries, fills: fills,
      instruments: instruments.map { ($0.dot, $0.instrument) },
      open: open.map { OrderState($0, at: key.stamp) } + pending, lists: ListState.all(of: open),
      beginning: TradeMark(number: fills, stamp: key.stamp))
  }

  /// Builds the read model as of the end of the history tables.
  /// - Complexity: O(orders + fills).
  convenience init(history store: StoreReader, beginning: HistoryBeginning?) throws {
    let instruments = try store.instruments().compactMap { dot, entry -> (Dot, Instrument)? in
      if case .command(.instrument(let instrument)) = entry.payload { (dot, instrument) } else { nil }
    }
    let open = try store.openOrders()
    let lists = try Set(open.map(\.takenList)).subtracting([.none]).sorted().compactMap { try store.list($0) }
    self.init(
      position: store.historyPosition, entries: store.counts().entries, fills: store.counts().fills,
      instruments: instruments, open: open, lists: lists,
      beginning: beginning.map { TradeMark(number: $0.fills, stamp: $0.stamp) })
    for (account, since) in try store.accounts() { note(account, since: since) }
    try store.forEachFill(after: beginning?.fills ?? 0) { replay($0) }
    seal()
  }

  func candlePage(of instrument: Dot, _ length: CandleLength, before period: UInt64) -> CandlePage {
    let (all, isCut) = candles(of: instrument, length)
    let before = all.prefix { $0.period < period }
    let older: CandlePage.Older = before.count > CandlePage.candlesMax ? .candles : isCut ? .trades : .nothing
    return CandlePage(
      through: fills, firstStamp: firstTrade(of: instrument) ?? .zero, older: older,
      candles: before.suffix(CandlePage.candlesMax))
  }
}
