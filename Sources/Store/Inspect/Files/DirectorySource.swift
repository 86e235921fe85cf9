import Captures
import EventLog
import Membership
import OrderBook
import Primitives
import Replica
import Storage

/// One side of a comparison of replicas, which answers queries from a node's data directory.
package actor DirectorySource: ReplicaSource {
  package nonisolated let label: String
  /// See `NodeFile.clusterID`.
  package nonisolated let clusterID: Hash256
  package nonisolated let directory: String
  package nonisolated var isStored: Bool { true }
  private let file: NodeFile
  private let inspector: StoreInspector
  private let checkpoints: [CheckpointRow]
  /// Everything up to here is final by what the file says of it.
  private let finalStamp: Stamp
  private var captures: [UInt64: BookCapture] = [:]
  private var newestCapture: UInt64 = 0
  private var history: DerivedHistory
  private var later: Later?
  private var newestFollowing: BookCapture?

  /// Fetches the batches that another node has beyond `held`. Each origin's batches are in log order.
  package typealias Later = @Sendable (_ held: VersionVector) async throws -> [SealedBatch]

  /// - Parameter label: as people know it.
  /// - Throws: `Inconclusive`.
  package init(_ file: sending NodeFile, label: String) throws(Inconclusive) {
    self.label = label
    self.file = file
    clusterID = file.clusterID
    directory = file.store.directory
    guard let register = file.decision?.value.register else {
      throw Inconclusive("\(label): its origins are unknown; pass the member list with --genesis")
    }
    inspector = StoreInspector(file.store, register: register, cluster: file.cluster)
    do throws(StoreError) {
      checkpoints = try file.store.checkpoints()
    } catch {
      throw Inconclusive("\(error)")
    }
    let closed = checkpoints.last.map { $0.number > 0 ? Checkpoint.lastStamp($0.number) : .zero } ?? .zero
    finalStamp = max(closed, file.store.historyPosition.stamp)
    history = DerivedHistory(file, through: finalStamp)
  }

  package func ask(_ query: ComparisonQuery) async throws -> Answer {
    do {
      return try await answer(query)
    } catch let reason as SearchError {
      return .unavailable(reason.description)
    }
  }

  private func answer(_ query: ComparisonQuery) async throws -> Answer {
    switch query {
    case .overview: return .overview(try overview())
    case .checkpoints(let after, let through):
      let kept = checkpoints.filter { $0.number > after && $0.number <= through }
      return .checkpoints(
        CheckpointName.spread(kept).map { CheckpointName(number: $0.number, hash: $0.hash ?? .zero) })
    case .checkpoint(let number): return .checkpoint(checkpoints.first { $0.number == number }?.checkpoint)
    case .checkpointHashes(let numbers):
      return .checkpointHashes(numbers.map { number in checkpoints.first { $0.number == number }?.hash })
    case .book(let point, _, _): return try await capture(point)
    case .queues(let book, _), .levels(let book, _, _), .orders(let book, _, _), .level(let book, _),
      .ledger(let book), .digests(let book, _), .items(let book, _):
      return captures[book]?.answer(query) ?? .unavailable("no such book is held")
    case .trace, .past: return .unavailable("only a running node knows how an entry arrived")
    case .derivedFills(let number, let count): return try derivedFills(from: number, count: count)
    case .fork(let origin): return .fork(try fork(from: origin))
    case .heads, .places, .batch, .fillHashes, .fills, .instruments, .fate, .damaged, .rowStamps, .effect:
      return try inspector.answer(query, through: finalStamp) ?? .unavailable("not a query about a file")
    }
  }

  private func overview() throws -> Overview {
    var final: [UInt64] = []
    for origin in file.store.origins() {
      let run = try file.store.run(of: origin, after: .zero, through: finalStamp, isDerived: false)
      while final.count <= origin.int { final.append(0) }
      final[origin.int] = run?.lastSequence ?? 0
    }
    let counts = file.store.counts()
    return Overview(
      name: label, node: file.store.identity.node, cluster: file.cluster, isRunning: false,
      view: file.decision?.number ?? 0, members: file.decision?.value.members.count ?? 0, finalStamp: finalStamp,
      finalEntries: counts.entries, finalVector: VersionVector(final).hash(SHA256()),
      checkpoint: checkpoints.last?.checkpoint, attestedByMajority: 0, logBegins: file.store.logBegins,
      fills: try file.store.newestFill(), snapshots: file.store.snapshots.map(\.number),
      tables: file.store.historyPosition, health: "")
  }

  private func fork(from origin: OriginIndex) throws -> ForkedLog? {
    guard let record = try file.store.record(RecordKey.equivocations) else { return nil }
    let proofs = try Equivocation.read(record).filter { $0.origin >= origin && $0.origin.int < file.origins.count }
    return proofs.min { $0.origin < $1.origin }.flatMap { proof in
      let author = file.origins[proof.origin.int]
      return ForkedLog(
        proof, author: author.origin, name: author.name, publicKey: author.publicKey,
        end: file.decision?.value.truncationPoint(of: proof.origin))
    }
  }

  // MARK: Books

  private func capture(_ point: BookPoint) async throws -> Answer {
    newestCapture += 1
    let capture: BookCapture?
    switch point {
    case .tables:
      do throws(StoreError) {
        capture = try inspector.historyCapture(id: newestCapture)
      } catch {
        guard case .damagedHistory = error else { throw error }
        throw SearchError("\(label): \(error)")
      }
    case .derivedTables: capture = try derivedTables()
    case .snapshot(let number):
      let info = try snapshot(number)
      let bytes = try file.store.snapshot(info).bytes
      do throws(CodecError) {
        var engine = try MatchingEngine(inSnapshot: bytes, of: file.cluster)
        capture = BookCapture(
          BookImage(&engine, isRaw: true), id: newestCapture, stamp: info.lastStamp, finalVector: info.checkpointHash)
      } catch {
        throw SearchError("a snapshot at \(label) is damaged: \(error)")
      }
    case .derivedSnapshot(let number):
      let info = try snapshot(number)
      capture = try derived(through: info.lastStamp, finalVector: info.checkpointHash)
    case .now: capture = try derived(through: finalStamp)
    case .at(let stamp):
      if stamp > finalStamp { try await followOn() }
      capture = try following(through: stamp)
    }
    guard let capture else {
      throw SearchError("\(label) has neither the log up to that point nor a snapshot that covers it")
    }
    captures[newestCapture] = capture
    return .book(capture.summary)
  }

  private func snapshot(_ number: UInt64) throws(SearchError) -> SnapshotInfo {
    if let info = file.store.snapshots.first(where: { $0.number == number }) { return info }
    throw SearchError("\(label) has no snapshot \(number)")
  }

  /// The book as it follows from the log.
  /// - Parameter finalVector: replaces the hash of the version vector; nil computes it.
  private func derived(through stamp: Stamp, finalVector: Hash256? = nil) throws -> BookCapture? {
    let origins = (0..<Limits.originsMax).map { OriginIndex(UInt32($0)) }
    return try history.replay(through: OrderKey(stamp: stamp, origin: OriginIndex(.max))) { replay, _ in
      replay.withBook { engine in
        let vector = finalVector ?? VersionVector(origins.map { engine.appliedSequence($0) }).hash(SHA256())
        return BookCapture(BookImage(&engine), id: newestCapture, stamp: stamp, finalVector: vector)
      }
    }
  }

  /// The open orders and the ledger that result from replaying the log up to the position of the history tables. Fields
  /// that a book does not have come from those tables.
  private func derivedTables() throws -> BookCapture? {
    let position = file.store.historyPosition
    var rows: [Dot: ComparedOrder] = [:]
    for order in try inspector.tabledOrders() { rows[order.resting.dot] = order }
    let tabled = try file.store.recentTransfers()
    return try history.replay(through: position) { replay, _ in
      replay.withBook { engine in
        let remembered = engine.rememberedTransfers
        let forgotten = tabled.records.prefix(max(0, remembered.lowerBound - tabled.start))
        let transfers = Array(forgotten) + remembered.compactMap { engine.transfer(number: $0) }
        var ledger = LedgerImage(listings: engine.listings, balances: engine.allBalances, transfers: transfers)
        (ledger.accounts, ledger.firstTransfer) = (engine.allAccountTerms, min(tabled.start, remembered.lowerBound))
        return BookCapture(
          orders: engine.openOrders.map { ComparedOrder($0, asTabled: rows[$0.dot]) },
          ledger: ledger, id: newestCapture, position: position)
      }
    }
  }

  // MARK: Beyond its end

  /// Lets book comparisons continue beyond this directory's end, with the log of a running node.
  package func follow(_ source: @escaping Later) { later = source }

  private func followOn() async throws {
    guard let later else { throw SearchError("\(label) ends at \(finalStamp)") }
    let held = try history.held()
    let more: [SealedBatch]
    do {
      more = try await later(held)
    } catch {
      throw SearchError("the entries that \(label) lacks cannot be fetched: \(error)")
    }
    try history.append(more)
  }

  /// Reuses the last derived book if no entry follows it, because a replay takes long.
  private func following(through stamp: Stamp) throws -> BookCapture? {
    if let newest = newestFollowing, newest.summary.stamp >= finalStamp, newest.summary.stamp <= stamp,
      !history.hasLater(after: newest.summary.stamp, through: stamp)
    {
      return newest.renamed(newestCapture)
    }
    newestFollowing = try derived(through: stamp)
    return newestFollowing
  }

  /// Fills as they follow from the log.
  private func derivedFills(from number: UInt64, count: Int) throws -> Answer {
    var wanted = DerivedHistory.FillCollector()
    (wanted.fillsFrom, wanted.fillsMax) = (number, max(1, min(count, ComparisonQuery.fillsMax)))
    let fills = try history.replay(through: file.store.historyPosition, wanted) { _, fills in fills }
    return fills.map { .derivedFills($0) }
      ?? .unavailable("\(label) does not keep the log from which fill \(number) follows")
  }
}
