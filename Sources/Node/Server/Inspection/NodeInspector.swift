import Captures
import Inspect
import NIOCore
import OrderBook
import Primitives
import Replica
import Resources

/// Answers the queries of a comparison between nodes from the replica's memory, and holds the copies of the book that
/// were captured for these queries.
final class NodeInspector {
  /// Books held at once; the oldest makes room.
  private static let booksMax = 8
  /// Items in all of them, at some 70 bytes each. The newest book is held whatever its size.
  private static let ledgerItemsMax = 2_000_000
  private static let holdMilliseconds: Int64 = 30_000
  /// How long a capture waits for its timestamp to become final, while no book is being copied.
  private static let waitMilliseconds: Int64 = 2_000

  enum Step {
    case answer(Answer)
    /// `takeFinished` has the book later.
    case wait
    /// Its `BookCapture` is to be made and held. That takes time that grows with the book.
    case index(Replica.CapturedBook, MemoryClaim)
    /// The same goes for each answer.
    case search(BookCapture)
    case sendOverview
    case lookUpVoid(Dot)
    case readFile
  }

  private let name: String
  private let memoryUse: @Sendable () -> MemoryUse?
  private var held: [(capture: BookCapture, claim: MemoryClaim, until: NIODeadline)] = []
  private var waiting: [(book: UInt64, call: ClientCall, claim: MemoryClaim, deadline: NIODeadline)] = []
  private var lastBook: UInt64 = 0

  init(name: String, memoryUse: @escaping @Sendable () -> MemoryUse?) {
    (self.name, self.memoryUse) = (name, memoryUse)
  }

  var isWaiting: Bool { !waiting.isEmpty }

  func handle(_ query: ComparisonQuery, _ call: ClientCall, _ replica: inout Replica) -> Step {
    switch query {
    case .overview: return .sendOverview
    case .checkpoints(let after, let through):
      let kept = replica.checkpoints.kept.filter { $0.number > after && $0.number <= through }
      return .answer(.checkpoints(CheckpointName.spread(kept).map { CheckpointName(number: $0.number, hash: $0.hash) }))
    case .checkpoint(let name):
      guard case .kept(let checkpoint) = replica.checkpoints.find(name) else { return .answer(.checkpoint(nil)) }
      return .answer(.checkpoint(checkpoint))
    case .checkpointHashes(let numbers):
      let hashes = numbers.map { number -> Hash256? in
        switch replica.checkpoints.find(number) {
        case .kept(let checkpoint): checkpoint.hash
        case .never: .zero
        case .notYet, .dropped: nil
        }
      }
      return .answer(.checkpointHashes(hashes))
    case .instruments:
      return .answer(.instruments(replica.listings.map { NamedInstrument(dot: $0.dot, instrument: $0.instrument) }))
    case .book(let point, let hashing, let levels): return capture(point, hashing, levels, call, &replica)
    case .queues(let book, _), .levels(let book, _, _), .orders(let book, _, _), .level(let book, _),
      .ledger(let book), .digests(let book, _), .items(let book, _):
      let capture = held.first { $0.capture.summary.id == book }?.capture
      return capture.map(Step.search) ?? .answer(.unavailable("that book is no longer held; request it again"))
    case .trace(let dot, let stamp): return .answer(.trace(trace(dot, stamp, replica)))
    case .fork(let origin): return .answer(.fork(fork(from: origin, replica)))
    case .past(let dot): return .lookUpVoid(dot)
    case .heads, .places, .batch, .fillHashes, .fills, .fate, .damaged, .rowStamps, .effect: return .readFile
    case .derivedFills: return .answer(.unavailable("\(name) is running: fills can be rederived only in a directory"))
    }
  }

  private func trace(_ dot: Dot, _ stamp: Stamp, _ replica: borrowing Replica) -> EntryTrace {
    let arrival = replica.arrivals.arrival(of: dot)
    return EntryTrace(
      name: name, arrivedMilliseconds: arrival?.milliseconds,
      source: arrival?.source.map { replica.registered($0)?.name ?? "origin \($0)" } ?? "",
      isHeld: replica.holds(dot), isFinal: replica.isFinal(dot),
      finalMilliseconds: replica.isFinal(dot) ? replica.arrivals.finalMilliseconds(of: stamp) : nil,
      rollbacks: replica.arrivals.rollbacks(of: OrderKey(stamp: stamp, origin: dot.origin))
        .suffix(EntryTrace.rollbacksMax).map {
          EntryTrace.Rollback(milliseconds: $0.milliseconds, entries: $0.depth)
        })
  }

  private func fork(from origin: OriginIndex, _ replica: borrowing Replica) -> ForkedLog? {
    replica.forkProofs.first { $0.origin >= origin }.flatMap { proof in
      replica.registered(proof.origin).flatMap { author in
        ForkedLog(
          proof, author: author.origin, name: author.name, publicKey: author.publicKey,
          end: replica.end(ofSealed: proof.origin))
      }
    }
  }

  // MARK: Books

  private func capture(
    _ point: BookPoint, _ hashing: BookHashing, _ levels: [LevelName], _ call: ClientCall, _ replica: inout Replica
  ) -> Step {
    let stamp: Stamp?
    switch point {
    case .now: stamp = nil
    case .at(let wanted): stamp = wanted
    case .snapshot, .tables, .derivedSnapshot, .derivedTables:
      return .answer(.unavailable("\(name) is running: stop it or use a copy to compare snapshots and tables"))
    }
    let isSmall =
      replica.status.restingOrders <= ComparisonQuery.ordersHashedMax
      && replica.withBook { $0.ledgerSize } <= ComparisonQuery.ledgerCopiedMax
    var isRaw = hashing == .rawIfSmall ? isSmall : hashing != .kept
    // A query for specific price levels needs only their orders.
    var namesMax = !levels.isEmpty ? 0 : hashing == .rawWithNames ? .max : ComparisonQuery.namesCopiedMax
    var bytes = replica.withBook { $0.imageBytes(isRaw: isRaw, levels: levels, namesMax: namesMax) }
    var granted = MemoryClaim.make(bytes: bytes, memoryUse())
    if granted == nil {
      // Leave out what was not asked for, and then make room.
      if hashing == .rawIfSmall { isRaw = false }
      if hashing != .rawWithNames { namesMax = 0 }
      bytes = replica.withBook { $0.imageBytes(isRaw: isRaw, levels: levels, namesMax: namesMax) }
      granted = claimByEvicting(bytes: bytes)
    }
    guard let claim = granted else {
      return .answer(
        .unavailable(
          "\(name) is too near its memory limit for a copy of \(bytes >> 20) MiB; raise the limit, or compare backups"))
    }
    lastBook += 1
    switch replica.capture(lastBook, at: stamp, isRaw: isRaw, levels: levels, namesMax: namesMax) {
    case .ready(let captured): return .index(captured, claim)
    case .pending:
      waiting.append((lastBook, call, claim, .now() + .milliseconds(Self.waitMilliseconds)))
      return .wait
    case .passed(let stamp): return .answer(.unavailable("\(name) is already at stamp \(stamp)"))
    case .tooMany: return .answer(.unavailable("\(name) has too many requests for books"))
    }
  }

  /// Drops the oldest books until the claim fits.
  private func claimByEvicting(bytes: Int) -> MemoryClaim? {
    while true {
      if let claim = MemoryClaim.make(bytes: bytes, memoryUse()) { return claim }
      if held.isEmpty { return nil }
      held.removeFirst()
    }
  }

  func hold(_ capture: BookCapture, _ claim: MemoryClaim) -> Answer {
    let now = NIODeadline.now()
    while !held.isEmpty,
      held.count == Self.booksMax
        || held.reduce(capture.ledgerItems, { $0 + $1.capture.ledgerItems }) > Self.ledgerItemsMax
    {
      held.removeFirst()
    }
    held.append((capture, claim, now + .milliseconds(Self.holdMilliseconds)))
    return .book(capture.summary)
  }

  /// Frees the books whose time is up.
  func dropExpired() {
    while held.count > 0, held[0].until <= .now() { held.removeFirst() }
  }

  /// The captures that are done, and without a book those that have timed out.
  func takeFinished(_ replica: inout Replica) -> [(ClientCall, Replica.CapturedBook?, MemoryClaim)] {
    var finished: [(ClientCall, Replica.CapturedBook?, MemoryClaim)] = []
    for captured in replica.takeCaptures() {
      guard let index = waiting.firstIndex(where: { $0.book == captured.id }) else { continue }
      let done = waiting.remove(at: index)
      finished.append((done.call, captured, done.claim))
    }
    let now = NIODeadline.now()
    if replica.isCopyingBook {
      for index in waiting.indices { waiting[index].deadline = now + .milliseconds(Self.waitMilliseconds) }
    }
    for late in waiting where late.deadline <= now || !late.call.isOpen {
      replica.dropCapture(late.book)
      finished.append((late.call, nil, late.claim))
    }
    waiting.removeAll { $0.deadline <= now || !$0.call.isOpen }
    return finished.filter(\.0.isOpen)
  }
}
