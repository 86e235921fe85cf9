import EventLog
import Glibc
import Measuring
import OrderBook
import Primitives
import Replica
import Storage

/// Measures the cost of an order after a long history, on a cluster of one member with its log on disk.
struct HistoryMeasurement {
  /// Turns over which a cost is taken, of `PipelineFlow.batchEntries` operations each.
  static let turns = 100

  let flow: PipelineFlow
  let seed: UInt64
  let directory: String

  /// - Parameter sizes: entries of history, ascending.
  func measure(_ sizes: [UInt64]) throws -> [CostReport.HistoryPoint] {
    let path = "\(directory)/history-\(getpid())"
    defer { StageDisk.remove(path) }
    let store = try StageDisk.open(path)
    defer { store.close() }
    var next = PipelineFlow.Commands(flow, seed: seed)
    var pending: [Batch] = []
    var entries: UInt64 = 0
    let node = LoneNode(keepsFinalRun: false) { batch in
      pending.append(batch)
      entries = max(entries, batch.lastSequence)
    }
    var costs: [(core: UInt64, store: UInt64)] = []
    var points: [CostReport.HistoryPoint] = []
    var commands: [EngineCommand] = [PipelineFlow.definition]
    while points.count < sizes.count {
      let start = CPUTime.now()
      node.submit(commands)
      let stepped = CPUTime.now()
      let committing = CPUTime.ofProcess()
      if pending.count >= CostReport.commitBatches {
        try store.log.commit(batches: pending)
        pending.removeAll(keepingCapacity: true)
      }
      costs.append((stepped - start, CPUTime.ofProcess() - committing))
      while points.count < sizes.count, entries >= sizes[points.count] { points.append(point(costs, entries)) }
      if costs.count > 2 * Self.turns { costs.removeFirst(Self.turns) }
      node.pass()
      commands.removeAll(keepingCapacity: true)
      for _ in 0..<PipelineFlow.batchEntries {
        commands.append(next.next(nowMilliseconds: node.time.wallMilliseconds))
      }
    }
    return points
  }

  private func point(_ costs: [(core: UInt64, store: UInt64)], _ entries: UInt64) -> CostReport.HistoryPoint {
    let last = costs.suffix(Self.turns)
    let operations = UInt64(last.count * PipelineFlow.batchEntries)
    return CostReport.HistoryPoint(
      entries: entries, corePicoseconds: last.reduce(0) { $0 + $1.core } * 1_000 / operations,
      storePicoseconds: last.reduce(0) { $0 + $1.store } * 1_000 / operations,
      residentBytes: (try? ProcessFigures())?.residentBytes ?? 0)
  }
}
