import Primitives

/// Why a log cannot be recovered.
public enum LogRecoveryError<Failure: Error>: Error {
  /// This node's own log is damaged. The node may have sent more than it still has, so it must not start.
  case damagedOwnLog(LogDamage)
  /// A newer version wrote an intact batch that this version cannot decode.
  case unknownEntry(origin: OriginIndex, sequence: UInt64, detail: CodecError)
  case source(Failure)
}

extension LogRecoveryError: Equatable where Failure: Equatable {}

/// Reads a stored log in order of (first timestamp, origin) and verifies every batch.
///
/// It stops reading an origin's log at the first damaged batch: peers have the rest, and a log can only be continued
/// from an intact prefix. Damage to the node's own log is an error. An intact batch in a newer format is an error too,
/// because discarding it would lose acknowledged entries.
///
/// ```swift
/// var recovery = try LogRecovery(source, own: me, chainStart: { starts[$0.int] })
/// while let batch = try recovery.next() { … }
/// recovery.report
/// ```
///
/// It deletes nothing. Before the caller appends to a damaged log, the caller MUST delete that origin's rows from the
/// damage's `sequence` onwards. It may do so only after `next` has returned nil: after an error, all rows stay as
/// evidence.
public struct LogRecovery<Source: LogSource> {
  /// Index entries of one origin that are held in memory.
  public static var placesMax: Int { 256 }

  public typealias Failure = LogRecoveryError<Source.Failure>

  /// Covers the whole log once `next` has returned nil.
  public private(set) var report = RecoveryReport()
  private let source: Source
  private let own: OriginIndex?
  private let sha: SHA256
  /// Sorted by descending key. Merging here avoids an index on the log's timestamps, which would cost every commit a
  /// page.
  private var cursors: [Cursor] = []
  /// The cursor that delivered the last batch. It rejoins `cursors` before the next one.
  private var delivered: Cursor?

  /// The position in one origin's log.
  private struct Cursor {
    let origin: OriginIndex
    /// The end of the last intact batch.
    var head: Head
    /// The next index entries. Never empty while the cursor is in `cursors`.
    var places: ArraySlice<BatchLocation> = []
    /// The first sequence of the last entry that was read from the index.
    var lastPlace: UInt64

    var key: OrderKey { OrderKey(stamp: places[places.startIndex].firstStamp, origin: origin) }
  }

  /// - Parameters:
  ///   - own: this node's current origin; nil if it has none yet.
  ///   - chainStart: gives `HashChain.start`; called at most once for each origin.
  ///   - base: for each origin, the head after which reading starts.
  /// - Throws: `source`.
  public init(
    _ source: Source, own: OriginIndex? = nil, chainStart: (OriginIndex) -> Hash256, base: [LogBase] = [],
    _ sha: SHA256 = SHA256()
  ) throws(Failure) {
    self.source = source
    self.own = own
    self.sha = sha
    let origins: [OriginIndex]
    do throws(Source.Failure) { origins = try source.origins() } catch { throw .source(error) }
    for origin in origins {
      let isBased = origin.int < base.count && base[origin.int].head.sequence > 0
      let head = isBased ? base[origin.int].head : Head(sequence: 0, hash: chainStart(origin))
      var cursor = Cursor(origin: origin, head: head, lastPlace: head.sequence)
      if try refill(&cursor) { cursors.append(cursor) }
    }
    cursors.sort { $0.key > $1.key }
  }

  /// The next intact batch; nil when none is left.
  /// - Throws: an error ends the recovery.
  /// - Complexity: O(bytes + origins that wrote at the same time), and an index read every `placesMax` batches.
  public mutating func next() throws(Failure) -> Batch? {
    if var cursor = delivered.take(), try refill(&cursor) {
      let key = cursor.key
      cursors.insert(cursor, at: (cursors.lastIndex { $0.key > key } ?? -1) + 1)
    }
    while var cursor = cursors.popLast() {
      let place = cursor.places.removeFirst()
      switch try verdict(at: place, cursor) {
      case .intact(let batch):
        report.batches += 1
        report.entries += UInt64(batch.entries.count)
        cursor.head = batch.head
        delivered = cursor
        return batch
      case .wrongColumn(_, let name, _, _): try record(.column(name), at: cursor)
      case .damaged(let kind): try record(kind, at: cursor)
      case .unknown(let detail):
        throw .unknownEntry(origin: cursor.origin, sequence: cursor.head.sequence + 1, detail: detail)
      }
    }
    return nil
  }

  /// Reads more of the index if the cursor has run out.
  /// - Returns: false at the end of the origin's log.
  private func refill(_ cursor: inout Cursor) throws(Failure) -> Bool {
    guard cursor.places.isEmpty else { return true }
    do throws(Source.Failure) {
      cursor.places = try source.places(of: cursor.origin, after: cursor.lastPlace, max: Self.placesMax)[...]
    } catch {
      throw .source(error)
    }
    guard let last = cursor.places.last else { return false }
    cursor.lastPlace = last.firstSequence
    return true
  }

  private func verdict(at place: BatchLocation, _ cursor: Cursor) throws(Failure) -> LogRow.Verdict {
    guard place.firstSequence == cursor.head.sequence + 1 else {
      return .damaged(.outOfChain(found: place.firstSequence))
    }
    let row: LogRow?
    do throws(Source.Failure) { row = try source.row(place) } catch { throw .source(error) }
    return row?.verdict(in: cursor.origin, after: cursor.head.hash, at: place, sha) ?? .damaged(.column("rowid"))
  }

  private mutating func record(_ kind: LogDamage.Kind, at cursor: Cursor) throws(Failure) {
    var damage = LogDamage(origin: cursor.origin, sequence: cursor.head.sequence + 1, kind: kind)
    do throws(Source.Failure) {
      (damage.batchesLost, damage.entriesLost) = try source.extent(of: damage.origin, from: damage.sequence)
    } catch {
      throw .source(error)
    }
    if damage.origin == own { throw .damagedOwnLog(damage) }
    report.damages.append(damage)
    report.damages = report.damages.sorted(on: \.origin)
  }
}
