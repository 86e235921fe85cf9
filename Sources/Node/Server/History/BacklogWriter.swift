import Primitives
import Resources
import Storage

/// Writes the history tables, one run of entries at a time. The entries come from memory or from the log.
struct BacklogWriter: ~Copyable {
  /// The most entries in one transaction. An order that begins and ends within a run is written once; one that
  /// outlasts its run costs three times as much.
  static let runItems = ControlGroup.own.fit(64_000, unitBytes: 512, parts: 64)
  /// The same for the words of their events: few entries may have very many fills.
  static let runWords = runItems * HistoryBacklog.wordsPerItem

  private var replay: BacklogReplay?
  /// Replayed entries that did not fit into the last run.
  private var rest = HistoryBacklog()

  /// - Parameter chainStarts: by place in the register.
  /// - Returns: whether there is more.
  /// - Throws: `StoreError`; `Inconclusive`.
  mutating func writeRun(
    of backlog: HistoryBacklog, to store: Store, chainStarts: [Hash256], atMost count: Int = runItems
  ) throws -> Bool {
    let position = store.reader.historyPosition
    guard let gap = backlog.gap, position < gap else {
      guard backlog.isKeeping else { return false }
      self = BacklogWriter()
      let (all, fitting) = (backlog.count(after: position), backlog.count(after: position, wordsMax: Self.runWords))
      try store.history.writeHistory(backlog.runs, atMost: min(count, fitting))
      // A short rest waits for more.
      return fitting < min(count, all) || backlog.count(after: store.reader.historyPosition) >= count
    }
    _ = rest.forget(through: position)
    if rest.count(after: position) == 0 {
      do {
        if replay == nil { replay = try Self.begin(store) }
        let step = try replay?.advance(
          store.reader, chainStart: { $0.int < chainStarts.count ? chainStarts[$0.int] : .zero }, through: gap,
          after: position, atMost: count)
        guard let step, !step.run.isEmpty else { return step?.isAtEnd == false }
        rest.append(step.run)
      } catch {
        self = BacklogWriter()
        throw error
      }
    }
    try store.history.writeHistory(rest.runs, atMost: count)
    return true
  }

  /// Starts from the newest intact snapshot that the history tables have reached, or from the beginning of the log.
  private static func begin(_ store: Store) throws -> BacklogReplay {
    for info in store.reader.snapshots.reversed() where info.entries <= store.reader.counts().entries {
      let snapshot = try store.reader.snapshot(info)
      if let state = try? store.reader.contents(of: snapshot) { return BacklogReplay(from: state) }
    }
    guard store.reader.logBase.isEmpty else {
      throw ReplayFailure(description: "the log does not reach back to the end of the history tables")
    }
    return BacklogReplay(from: nil)
  }
}
