import EventLog
import Membership
import Primitives
import Replica
import Storage
import StoredReplica

/// An error that prevented the check of a data directory. It does not say whether the directory's contents are intact.
package struct Inconclusive: Error, Equatable, Sendable, CustomStringConvertible {
  package let description: String
  /// SQLite cannot read past damaged pages of the file.
  package private(set) var damagedPages: StoreError?

  package init(_ description: String) { self.description = description }

  /// The same if it is one already.
  package init(_ error: any Error) {
    if let error = error as? Inconclusive {
      self = error
      return
    }
    description = "\(error)"
    if case .corrupt? = error as? StoreError { damagedPages = error as? StoreError }
  }
}

/// A node's SQLite file, opened read-only, together with the origins that the file records.
///
/// It shows the file at one point in time, whether or not the node is running, and never changes the file.
package final class NodeFile {
  package let store: StoreReader
  /// The newest view that the file knows; nil if it knows none and no member list was given.
  package let decision: Decision?
  let genesis: Genesis?

  /// - Parameters:
  ///   - directory: of the node.
  ///   - genesis: the cluster's member list, if available; a file of view 0 may lack it.
  ///   - holdingStill: false sees what a running node writes from one reading to the next.
  /// - Throws: `Inconclusive`.
  package init(_ directory: String, genesis: Genesis? = nil, holdingStill: Bool = true) throws(Inconclusive) {
    do throws(StoreError) {
      store = try Store.openReadOnly(directory: directory, holdingStill: holdingStill)
    } catch {
      throw Inconclusive(error)
    }
    self.genesis = genesis
    if let genesis, genesis.logID != store.identity.cluster {
      throw Inconclusive(
        "\(directory) belongs to cluster \(store.identity.cluster.prefix(16)), the member list to "
          + "\(genesis.logID.prefix(16)); pass the matching member list")
    }
    do {
      decision = try Decision.stored(store.record) ?? genesis.map { Decision(genesis: $0) }
    } catch let error as StoreError {
      throw Inconclusive(error)
    } catch {
      throw Inconclusive("\(directory): the record of the view cannot be read; was it written by a newer version?")
    }
  }

  /// The root of the log's chains and signatures.
  package var cluster: Hash256 { store.identity.cluster }
  /// The id that the cluster's nodes show. It differs from `cluster` after a restore.
  package var clusterID: Hash256 { genesis?.clusterID ?? cluster }

  /// Origins by place; what the file's logs name beyond them is not known.
  package var origins: PagedList<RegisteredOrigin> { decision?.value.origins ?? [] }

  /// Origins that have batches here and that the stored view does not admit: the node was catching up.
  package var earlyOrigins: [OriginIndex] { store.heads.keys.filter { $0.int >= origins.count }.sorted() }

  package func name(_ origin: OriginIndex) -> String {
    origin.int < origins.count && !origins[origin.int].name.isEmpty ? origins[origin.int].name : "origin \(origin)"
  }

  /// The newest origin of a name, or the one at a place.
  package func origin(_ text: String) -> OriginIndex? {
    if let place = UInt32(text), Int(place) < Limits.originsMax { return OriginIndex(place) }
    return decision?.value.register.index(named: text)
  }

  /// The name of the file's node in the register.
  package var nodeName: String? { origins.last { $0.origin.node == store.identity.node }?.name }

  package func chainStarts() -> [Hash256] {
    origins.map { HashChain.start(cluster: cluster, origin: $0.origin, SHA256()) }
  }

  /// Whether an author has signed a stored batch, as far as its hash column is right.
  package func isSigned(_ row: LogRow, by origin: OriginIndex) -> Bool {
    guard row.hash != nil, let signature = row.signature, origin.int < origins.count else { return false }
    let author = origins[origin.int]
    let message = HashChain.signedHead(cluster: cluster, origin: author.origin, view: row.view, head: row.head)
    return Self.signatures.isValid(signature, of: message, by: author.publicKey)
  }

  /// Used only to check signatures; the key belongs to no node.
  package static let signatures: Ed25519 = {
    guard let key = Ed25519(seed: [UInt8](repeating: 1, count: Ed25519.seedByteCount)) else {
      preconditionFailure("a seed of the right length makes a key")
    }
    return key
  }()

  /// Everything at or before it is final, as far as the file says.
  package func finalStamp() throws -> Stamp {
    let position = store.historyPosition.stamp
    let audited = position > .zero ? Stamp(position.value - 1) : .zero
    guard let newest = try store.checkpoints().last, newest.number > 0 else { return audited }
    return max(audited, Checkpoint.lastStamp(newest.number))
  }

  /// An entry of the log; nil if it is not there.
  package func entry(_ dot: Dot) throws -> Entry? {
    let found = try store.batches(of: dot.origin, from: dot.sequence, through: dot.sequence, bytesMax: 1)
    return found.first.flatMap { try? Batch.decode($0, previous: .zero, SHA256()) }?.entry(at: dot.sequence)
  }

  /// Where the logs begin to be kept, by place.
  package var bases: [LogBase] { store.logBase.indices.map { store.base(of: OriginIndex(UInt32($0))) ?? .start } }

  /// Reads the log in key order, batch by batch as `LogRecovery` gives them; entries by `EntryMerge`.
  /// - Parameters:
  ///   - bases: by place, from where on.
  ///   - body: returns false to end it.
  /// - Returns: what was damaged; the rest of those logs was left out. So were the logs of `earlyOrigins`.
  package func readLog(from bases: [LogBase], _ body: (Batch) throws -> Bool) throws -> [LogDamage] {
    var cursor = try logCursor(from: bases)
    while let batch = try cursor.next(), try body(batch) {}
    return damages(foundBy: cursor)
  }

  /// For a caller that reads the batches of `readLog` one at a time.
  package func logCursor(from bases: [LogBase]) throws -> LogCursor {
    let starts = chainStarts()
    return try LogCursor(store, chainStart: { $0.int < starts.count ? starts[$0.int] : .zero }, base: bases)
  }

  package func damages(foundBy cursor: LogCursor) -> [LogDamage] {
    cursor.report.damages.filter { $0.origin.int < origins.count || !$0.isAtChainStart }
  }

  /// Starts a replay.
  /// - Parameters:
  ///   - start: what `start` gives; nil for the beginning of the log.
  ///   - until: the last key that is applied; nil for no end.
  package func replay(
    from start: Snapshot?, finalThrough final: Stamp, until: OrderKey? = nil
  ) throws -> HistoryReplay {
    var state: SnapshotContents?
    if let start { state = try store.contents(of: start) }
    return HistoryReplay(cluster: cluster, finalThrough: final, until: until, from: state)
  }

  /// The oldest intact snapshot that covers the compacted part of the log; nil if nothing is compacted.
  /// - Throws: `Inconclusive` if there is none.
  package func start() throws -> Snapshot? {
    if store.logBase.isEmpty { return nil }
    for info in store.snapshots {
      let snapshot = try store.snapshot(info)
      if store.isCovered(by: snapshot), snapshot.isIntact { return snapshot }
    }
    throw Inconclusive("the log is compacted, and no intact snapshot covers the dropped entries")
  }
}

extension HistoryReplay {
  /// Applies the log of a file from where this stands, and finishes.
  /// - Returns: what was damaged; of those logs the rest was left out.
  package mutating func read(_ file: NodeFile, _ observer: inout some HistoryObserver) throws -> [LogDamage] {
    let damages = try file.readLog(from: bases) { batch in
      try add(batch, &observer)
      return !isDone
    }
    try finish(&observer)
    return damages
  }
}
