import Primitives

extension CostReport {
  /// Batches in one commit.
  static let commitBatches = 8

  /// Runs each stage that an order passes alone, over one seeded flow, and its floor right after it.
  ///
  /// It measures CPU time. Each repetition runs all stages, so that other load on the machine affects them alike.
  /// - Parameters:
  ///   - sizes: entries of history at which an order's cost is measured.
  ///   - directory: exists, on the disk that is to be measured. Its databases are removed again.
  /// - Precondition: `operations > 0`, `repetitions > 0`.
  /// - Throws: `BenchFailure` if two computations of one result disagree.
  public init(
    measuring operations: Int, seed: UInt64, flow: PipelineFlow, repetitions: Int, history sizes: [UInt64] = [],
    directory: String, progress: (String) -> Void = { _ in }
  ) throws {
    precondition(operations > 0 && repetitions > 0, "there must be something to measure")
    self.init(operations: operations, seed: seed, flow: flow, repetitions: repetitions)
    let work = try StageWork(flow.stampedBatches(operations: operations, seed: seed))
    chainHash = work.batches.last?.hash ?? .zero
    batches = work.batches.count
    bytes = work.byteCount
    requestBytes = work.requests.reduce(0) { $0 + $1.count }
    for repetition in 1...repetitions {
      progress("stages: run \(repetition) of \(repetitions)")
      try run(work, in: directory)
    }
    guard let most = sizes.max() else { return }
    let runs = try (1...repetitions).map { repetition in
      progress("an order's cost along a history of \(most) entries: run \(repetition) of \(repetitions)")
      return try HistoryMeasurement(flow: flow, seed: seed, directory: directory).measure(sizes.sorted())
    }
    // For each length, the run with the median cost counts.
    history = sizes.indices.map { size in
      runs.map { $0[size] }.sorted { $0.picoseconds < $1.picoseconds }[runs.count / 2]
    }
  }

  private mutating func run(_ work: StageWork, in directory: String) throws {
    let floors = StageFloors(work: work)
    add(.request, try work.readRequests(), floor: floors.copy(work.requests))
    let encode = work.encode()
    add(.encode, encode, floor: floors.copy(work.encoded))
    let hash = work.hash()
    add(.hash, hash, floor: try floors.hash())
    let sign = work.sign()
    add(.sign, sign, floor: try floors.sign())
    add(.verify, try work.verify(), floor: try floors.verify())
    add(.decode, try work.decode(), floor: floors.copy(work.encoded))
    let book = work.match()
    (journalRecords, restingOrders, bookHash) = (book.records, book.restingOrders, book.hash)
    add(.match, book.match, floor: floors.touch(lines: book.restingOrders))
    add(.journal, book.journal, floor: floors.copyRecords(book.records))
    (rollbackNanoseconds, hashingNanoseconds, fills) = try work.rollBack(expecting: book.hash)
    let kept = try work.replicate()
    keptStepNanoseconds = kept.nanoseconds
    // The sequencer cannot run alone, so its cost is the rest of the whole step.
    let alone = try work.replicateAlone(expecting: kept.hash)
    logEntries = alone.entries
    stepNanoseconds.append(alone.nanoseconds)
    let whole = alone.nanoseconds
    let others = encode + hash + sign + book.match + book.journal
    add(.order, whole > others ? whole - others : 0, floor: floors.merge())
    let disk = StageDisk(batches: work.batches, directory: directory)
    add(.store, try disk.store(), floor: try disk.insert())
    let socket = try StageSocket()
    defer { socket.close() }
    add(.send, try socket.send(work.batches), floor: try socket.write(work.frameSizes))
  }
}
