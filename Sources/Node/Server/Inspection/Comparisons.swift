import Captures
import Inspect
import NIOCore
import Replica
import Resources
import RialtoClient
import Storage

/// Answers the queries with which `rialto diff` compares nodes.
final class Comparisons: NodePart {
  /// An overview waits for tables that lack at most this many entries.
  private static let overviewEntriesAwaitedMax: UInt64 = 30_000
  private static let overviewPatience = TimeAmount.milliseconds(2_500)

  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let readModel: NodeReadModel
  private let reads: Gatekeeper
  private let hashReads: BookHashReads
  private let inspector: NodeInspector

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ history: HistoryKeeper, _ readModel: NodeReadModel,
    _ reads: Gatekeeper, _ hashReads: BookHashReads
  ) {
    (self.driver, self.disk, self.history, self.readModel) = (driver, disk, history, readModel)
    (self.reads, self.hashReads) = (reads, hashReads)
    inspector = NodeInspector(name: driver.configuration.name, memoryUse: driver.configuration.memoryUse)
  }

  /// Whether a capture of the book is waiting for its timestamp to become final.
  var isWaiting: Bool { inspector.isWaiting }

  func answer(_ query: ComparisonQuery, _ call: ClientCall) {
    // A comparison wants to see a wrong book too.
    let needs = if case .book = query { hashReads.needs(of: .wrong) } else { ReadNeeds(book: .wrong) }
    reads.admit(needs, call) { [self] admission in
      driver.meter.begin(.comparison)
      switch inspector.handle(query, call, &replica) {
      case .answer(let answer): call.send(answer)
      case .wait: driver.scheduleTurn()
      case .index(let book, let claim): index(book, claim, call)
      case .search(let capture):
        reads.readForClient(
          .bulkRows, call, showsDamage: true, { _ in capture.answer(query) }, then: { call.send($0) })
      case .sendOverview: sendOverview(call, admission)
      case .lookUpVoid(let dot): sendVoidEntry(dot, call)
      case .readFile: readFile(query, call)
      }
    }
  }

  /// A comparison has an answer of its own for a node that is behind.
  private func admit(after steps: [ReadNeeds.Step], _ call: ClientCall, _ run: @escaping (Admission) -> Void) {
    reads.admit(ReadNeeds(book: .wrong, steps: steps), for: call.session, run) {
      call.send(.unavailable($0.text))
    }
  }

  /// Called at the end of every turn.
  func serve() {
    inspector.dropExpired()
    guard inspector.isWaiting else { return }
    driver.meter.begin(.comparison)
    for (call, book, claim) in inspector.takeFinished(&replica) {
      if let book {
        index(book, claim, call)
      } else {
        call.send(.unavailable("that stamp did not become final at \(configuration.name) in time"))
      }
    }
  }

  private func index(_ book: Replica.CapturedBook, _ claim: MemoryClaim, _ call: ClientCall) {
    reads.readForClient(.bulkRows, call, showsDamage: true) { _ in
      BookCapture(book.image, id: book.id, stamp: book.stamp, finalVector: book.finalVector)
    } then: { [inspector] in
      call.send(inspector.hold($0, claim))
    }
  }

  /// Waits briefly for the history tables, so that they have the newest checkpoint's fills unless they are far behind.
  private func sendOverview(_ call: ClientCall, _ admission: Admission) {
    history.prioritize()
    let isNear =
      !history.backlog.isBehind(disk.history.historyPosition) && history.lag(replica) <= Self.overviewEntriesAwaitedMax
    let (whole, patience) = (overview(admission.history), isNear ? Self.overviewPatience : .zero)
    let needs = ReadNeeds(book: .wrong, steps: [.init(.entriesInHistory)], patience: patience, toleratesLag: true)
    reads.admit(needs, call) { [self] _ in
      var overview = whole
      overview.fills = min(whole.fills, disk.history.counts.fills)
      overview.tables = min(whole.tables, disk.history.historyPosition)
      call.send(.overview(overview))
    }
  }

  /// Builds the overview as if the history tables had every final entry.
  private func overview(_ store: StoreReader) -> Overview {
    let status = replica.status
    return Overview(
      name: configuration.name, node: configuration.key.publicKey.nodeID, cluster: store.identity.cluster,
      isRunning: true, view: status.view,
      members: status.members.count, finalStamp: replica.finalThrough, finalEntries: replica.finalEntries,
      finalVector: replica.finalVectorHash(), checkpoint: replica.checkpoints.newest,
      attestedByMajority: replica.isAttestedByMajority(replica.newestAttestedNumber)
        ? replica.newestAttestedNumber : 0,
      logBegins: store.logBegins, fills: status.finalFills, snapshots: disk.snapshots.map(\.number),
      tables: replica.finalKey,
      health: replica.healthState.serves ? "" : "\(replica.healthState)")
  }

  /// - Parameter entries: how many final entries the history tables must hold, once a first attempt has found that out.
  private func sendVoidEntry(_ dot: Dot, _ call: ClientCall, entries: UInt64? = nil) {
    guard dot.sequence > replica.currentEnd(of: dot.origin) ?? .max else { return call.send(.past(nil)) }
    admit(after: [.init(.entriesInHistory, entries ?? 0), .init(.truncationsFiled)], call) { [self] admission in
      do {
        call.send(.past(try voidEntry(dot, call.session.account, admission)))
      } catch HistoryGap.behind(let wanted, _) {
        guard entries != nil else { return sendVoidEntry(dot, call, entries: wanted) }
        call.send(.unavailable(history.lagRefusal(replica).text))
      } catch {
        call.refuse(RequestRefusal(reading: error))
      }
    }
  }

  /// - Parameter account: the order's owner, if its entry is not kept here.
  private func voidEntry(_ dot: Dot, _ account: AccountID, _ admission: Admission) throws -> VoidEntry? {
    guard let end = replica.currentEnd(of: dot.origin), dot.sequence > end else { return nil }
    var past = VoidEntry(end: end, view: replica.arrivals.end(of: dot.origin), batch: nil, again: nil)
    let store = admission.file
    let stored = StoreInspector(store, register: replica.viewValue.register, cluster: store.identity.cluster)
    past.batch = try stored.voidBatch(with: dot)
    var owner = account
    if case .command(.order(let order))? = try store.voidEntry(dot)?.payload { owner = order.account }
    let now = try OrderLookup(account: owner, readModel: readModel, admission: admission).resolve(dot, replica).dot
    if now != dot { past.again = now }
    // A closed log may reopen: only a copy, or the author's own record, shows that an entry past its end is void.
    let isKnown = past.again != nil || past.batch != nil && replica.isVoid(setAside: dot)
    return isKnown || replica.end(ofSealed: dot.origin) != nil ? past : nil
  }

  /// Entries may be final while only peers have them on disk. The file would seem to lack them.
  private func needsJournal(_ query: ComparisonQuery) -> Bool {
    func isUnstored(_ origin: OriginIndex, _ sequence: UInt64) -> Bool {
      sequence > disk.end(of: origin) && sequence <= replica.heldSequence(of: origin)
    }
    return switch query {
    case .heads: true
    case .places(let origin, _, _, let sequences): sequences.contains { isUnstored(origin, $0) }
    case .batch(let origin, let sequence), .rowStamps(let origin, let sequence): isUnstored(origin, sequence)
    default: false
    }
  }

  private func readFile(_ query: ComparisonQuery, _ call: ClientCall) {
    let steps: [ReadNeeds.Step] = [.init(.journalled, needsJournal(query) ? nil : 0), .init(.filed)]
    let wantsOnlyName = query.asksForAuthor { replica.end(ofSealed: $0) }
    let final = replica.finalThrough
    admit(after: steps, call) { [self] _ in
      reads.readForClient(.bulkRows, call, showsDamage: true) { [register = replica.viewValue.register] store in
        // Origins may have been added, and logs compacted, since the last read.
        try store.refresh()
        return try StoreInspector(store, register: register, cluster: store.identity.cluster).answer(
          query, through: final)
      } then: {
        call.send($0 ?? .unavailable("not a query about a file"), checksBatches: !wantsOnlyName)
      }
    }
  }
}

extension ClientCall {
  fileprivate func send(_ answer: Answer, checksBatches: Bool = true) {
    if checksBatches, let refusal = answer.refusal(for: session.features) { return refuse(refusal) }
    answerIfFits(record: answer.bytes)
  }
}
