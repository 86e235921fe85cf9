import EventLog
import NIOCore
import Present

/// A node's present, and its way from one that began with a snapshot's book to a whole one.
struct NodePresent {
  /// Final entries that are kept while a member is asked for its present; with more, the attempt is given up.
  private static let keptEntriesMax = 500_000
  private static let pauseMillisecondsMax: Int64 = 30_000

  private enum Completion {
    case waiting(until: NIODeadline)
    /// With the runs that have become final since `entries`; nil if they are too many.
    case asking(entries: UInt64, kept: [AppliedRun]?)
    /// It takes the place of `state` once that has come as far.
    case fetched(PresentState)
  }

  var state: PresentState
  /// It could not be had again from the snapshot and the log alone.
  var needsSaving: Bool
  private var completion = Completion.waiting(until: .now())
  private var pauseMilliseconds: Int64 = 125

  init(_ state: PresentState = PresentState(), needsSaving: Bool = false) {
    (self.state, self.needsSaving) = (state, needsSaving)
  }

  mutating func take(_ run: AppliedRun) -> PresentState.News {
    let news = state.take(run)
    switch exchange(&completion, with: .waiting(until: .distantFuture)) {
    case .waiting(let until): completion = .waiting(until: until)
    case .asking(let entries, var kept):
      if state.entries - entries > Self.keptEntriesMax { kept = nil }
      kept?.append(run)
      completion = .asking(entries: entries, kept: kept)
    case .fetched(var whole):
      _ = whole.take(run)
      completion = .fetched(whole)
    }
    return news
  }

  /// - Returns: whether members are to be asked now.
  mutating func beginAsking(at now: NIODeadline) -> Bool {
    guard state.beginning != nil, case .waiting(let until) = completion, now >= until else { return false }
    completion = .asking(entries: state.entries, kept: [])
    return true
  }

  /// - Parameter fetched: nil if no member has a whole one.
  mutating func endAsking(with fetched: PresentState?, at now: NIODeadline) {
    guard case .asking(let entries, let kept) = completion else { return }
    // It needs every entry after its own last one, unless it is ahead of this node.
    guard var whole = fetched, whole.entries >= (kept == nil ? state.entries : entries) else {
      if fetched == nil { pauseMilliseconds = min(2 * pauseMilliseconds, Self.pauseMillisecondsMax) }
      return completion = .waiting(until: now + .milliseconds(pauseMilliseconds))
    }
    for run in kept ?? [] { _ = whole.take(run) }
    completion = .fetched(whole)
  }

  /// Puts a fetched present in its place if it is time.
  /// - Returns: the one before.
  mutating func adopt() -> PresentState? {
    guard case .fetched(let whole) = completion, whole.entries == state.entries else { return nil }
    defer { self = NodePresent(whole, needsSaving: true) }
    return state
  }
}
