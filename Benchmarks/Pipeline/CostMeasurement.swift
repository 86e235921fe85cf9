import Primitives

/// Runs each stage that an order passes alone, over one seeded flow, and its floor right after it.
///
/// It measures CPU time. Each repetition runs all stages, so that other load on the machine affects them alike.
public struct CostMeasurement {
  /// Batches in one commit.
  public static let commitBatches = 8

  let operations: Int
  let seed: UInt64
  let flow: PipelineFlow
  let repetitions: Int
  /// For databases, which are removed again.
  let directory: String
  let progress: (String) -> Void

  /// - Parameter directory: exists; on the disk that is to be measured.
  /// - Precondition: `operations > 0`, `repetitions > 0`.
  public init(
    operations: Int, seed: UInt64, flow: PipelineFlow, repetitions: Int, directory: String,
    progress: @escaping (String) -> Void
  ) {
    precondition(operations > 0 && repetitions > 0, "there must be something to measure")
    self.operations = operations
    self.seed = seed
    self.flow = flow
    self.repetitions = repetitions
    self.directory = directory
    self.progress = progress
  }

  /// - Parameter history: entries of history at which an order's cost is measured, ascending.
  /// - Throws: `PipelineError`.
  public func measure(history: [UInt64] = []) throws(PipelineError) -> CostReport {
    var report = CostReport(operations: operations, seed: seed, flow: flow, repetitions: repetitions)
    let work = try StageWork(flow.stampedBatches(operations: operations, seed: seed))
    report.chainHash = work.batches.last?.hash ?? .zero
    report.batches = work.batches.count
    report.bytes = work.byteCount
    report.requestBytes = work.requests.reduce(0) { $0 + $1.count }
    for repetition in 1...repetitions {
      progress("stages: run \(repetition) of \(repetitions)")
      try run(work, &report)
    }
    if let most = history.max() {
      var runs: [[CostReport.HistoryPoint]] = []
      for repetition in 1...repetitions {
        progress("an order's cost along a history of \(most) entries: run \(repetition) of \(repetitions)")
        let measurement = HistoryMeasurement(flow: flow, seed: seed, directory: directory)
        runs.append(try measurement.measure(history.sorted()))
      }
      report.history = CostReport.medians(runs)
    }
    return report
  }

  private func run(_ work: StageWork, _ report: inout CostReport) throws(PipelineError) {
    let floors = StageFloors(work: work)
    report.add(.request, try work.readRequests(), floor: floors.copy(work.requests))
    let encode = work.encode()
    report.add(.encode, encode, floor: floors.copy(work.encoded))
    let hash = work.hash()
    report.add(.hash, hash, floor: try floors.hash())
    let sign = work.sign()
    report.add(.sign, sign, floor: try floors.sign())
    report.add(.verify, try work.verify(), floor: try floors.verify())
    report.add(.decode, try work.decode(), floor: floors.copy(work.encoded))
    let book = work.match()
    (report.journalRecords, report.restingOrders, report.bookHash) = (book.records, book.restingOrders, book.hash)
    report.add(.match, book.match, floor: floors.touch(lines: book.restingOrders))
    report.add(.journal, book.journal, floor: floors.copyRecords(book.records))
    (report.rollbackNanoseconds, report.hashingNanoseconds, report.fills) = try work.rollBack(expecting: book.hash)
    let kept = try work.replicate()
    report.keptStepNanoseconds = kept.nanoseconds
    // The sequencer cannot run alone, so its cost is the rest of the whole step.
    let alone = try work.replicateAlone(expecting: kept.hash)
    report.logEntries = alone.entries
    report.stepNanoseconds.append(alone.nanoseconds)
    let whole = alone.nanoseconds
    let others = encode + hash + sign + book.match + book.journal
    report.add(.order, whole > others ? whole - others : 0, floor: floors.merge())
    let disk = StageDisk(batches: work.batches, directory: directory)
    report.add(.store, try disk.store(), floor: try disk.insert())
    let socket = try StageSocket()
    defer { socket.close() }
    report.add(.send, try socket.send(work.batches), floor: try socket.write(work.frameSizes))
  }
}

/// Two computations of one result disagree, or the system refused a call.
public enum PipelineError: Error, Equatable, CustomStringConvertible {
  case undecodable(CodecError)
  case decodedOtherwise
  case otherBook(String, Hash256)
  /// Only so many entries became final.
  case notFinal(Int)
  /// A stage needs the system, which refused.
  case system(String)

  public var description: String {
    switch self {
    case .undecodable(let error): "a batch that was just encoded cannot be decoded: \(error)"
    case .decodedOtherwise: "the decoded entries differ from the encoded ones"
    case .otherBook(let stage, let hash): "stage '\(stage)' ends with another book: \(hash)"
    case .notFinal(let count): "only \(count) entries became final"
    case .system(let what): what
    }
  }
}
