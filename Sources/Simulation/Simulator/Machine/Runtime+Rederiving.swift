import EventLog
import OrderBook
import Primitives
import Replica
import Runtime

extension Runtime {
  /// Takes the final entries for a host without tables. After a repair, those since its snapshot come first.
  ///
  /// They are derived from the stored log, as a server derives its history tables. The run's rewind says where they
  /// begin.
  func takeRederivedRun() -> AppliedRun {
    let run = replica.takeFinalRun()
    guard let rewind = run.rewind else { return run }
    replica.noteHistoryDerived()
    let snapshot = base(of: disk.snapshots.filter { $0.number == rewind.snapshot })
    let first = snapshot?.info.entries ?? 0
    var recorder = Recorder(count: Int(rewind.entries - first))
    var replay = HistoryReplay(cluster: .zero, finalThrough: .zero, from: snapshot?.take())
    do {
      var reader = try disk.reader(from: replay.bases) { [unowned self] in replica.chainStart(of: $0) }
      while let batch = try reader.next() { try replay.add(batch, &recorder) }
      try replay.finish(&recorder)
      // A further fault has hit the disk since the rebuild.
      guard reader.damages.isEmpty, recorder.run.items.count == recorder.count else { return run }
    } catch {
      return run
    }
    recorder.run.append(contentsOf: run)
    recorder.run.rewind = AppliedRun.Rewind(snapshot: rewind.snapshot, entries: first)
    return recorder.run
  }
}

/// Records the first `count` entries of a replay.
private struct Recorder: HistoryObserver {
  let count: Int
  var run = AppliedRun()

  mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) {
    if run.items.count < count { run.append(dot: dot, entry: entry, events: events) }
  }
}
