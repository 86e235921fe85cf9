import OrderBook
import Primitives

/// A matching engine under measurement, with the batch that it is about to apply.
///
/// The undo log is on, as always, and so is the tracking of changed levels. The undo log is released after each batch.
/// That is sooner than in a replica, which keeps undo records until their entries are final. Entries are prepared in
/// memory, as after decoding a batch, and preparing them is not measured.
struct EngineLane: ~Copyable {
  var engine = MatchingEngine.ofNewCluster()
  /// The newest batch's events; cleared when the next batch is applied.
  var tape = EventTape()
  private var changes: [LevelChange] = []
  /// Batches since the changed levels were last taken.
  private var unseenBatches = 0

  private var batch = EntryBatch(capacity: FlowLog.batchSteps)
  /// Sequence of the first entry; the next batch's, once it is applied.
  private(set) var firstSequence: UInt64 = 1

  init(defining definition: EngineCommand = FlowLog.definition) {
    engine.tracksChangedLevels = true
    prepare(definition, stamp: FlowLog.definitionStamp)
    applyBatch()
    takeLevels()
  }

  /// Puts a command into the batch.
  /// - Precondition: the batch is not full.
  mutating func prepare(_ command: EngineCommand, stamp: Stamp) {
    precondition(batch.count < FlowLog.batchSteps, "the batch is full")
    let dot = Dot(origin: FlowLog.origin, sequence: firstSequence + UInt64(batch.count))
    batch.append(command, at: dot, stamp: stamp)
  }

  /// Makes the batch from a flow's steps.
  mutating func prepare(_ flow: EngineFlow, _ range: Range<Int>) {
    for number in range {
      prepare(flow.steps[number].command(number: number), stamp: FlowLog.stamp(of: number))
    }
  }

  /// The measured loop: applies the batch and settles it. Its events are on the tape.
  @inline(never) mutating func applyBatch() {
    tape.removeAll()
    engine.apply(batch, into: &tape)
    settle()
  }

  /// Takes the changed levels, as a market data feed would.
  @inline(never) mutating func takeLevels() {
    engine.takeChangedLevels(into: &changes)
    unseenBatches = 0
  }

  /// The measured end of a batch: takes the changed levels if it is time. Where the prelude ends it always is, so that
  /// the measured steps pay for no others, and where the flow ends, so that they pay for all of theirs.
  mutating func takeLevelsIfDue(after range: Range<Int>, of flow: EngineFlow) {
    unseenBatches += 1
    let isEnd = range.upperBound == flow.preludeSteps || range.upperBound == flow.steps.count
    if isEnd || unseenBatches == FlowLog.lookBatches { takeLevels() }
  }

  /// Applies one entry of the batch, the next one; `settle` ends the batch.
  @inline(__always) mutating func apply(_ index: Int) { engine.apply(batch, at: index, into: &tape) }

  /// Lets the journal go after a batch.
  @inline(__always) mutating func settle() {
    firstSequence += UInt64(batch.count)
    batch.removeAll()
    engine.settle(through: engine.undoMark)
  }
}
