import Journal
import Primitives
import Runtime

/// The production journal code, running on segments in memory. It decides whether a commit that a crash interrupts
/// survives.
struct SimulatedJournal {
  /// Small, so that segments are written over all the time.
  private static let segmentBytes = 4_096
  /// A crash may spoil the whole page in which a write begins.
  private static let pageBytes = 256
  /// A crash leaves each as it was, as it was to be, or with garbage where it was to change.
  private static let sectorBytes = 64

  private var segments: [[UInt8]] = []
  private var writer = JournalWriter(id: 1, segmentBytes: segmentBytes, pageBytes: pageBytes)
  /// Its own: what happens here changes nothing else of a run.
  private var generator: SeededGenerator
  private var inFlight: (place: JournalPosition, bytes: [UInt8], commit: JournalCommit)?
  /// Durable commits that the database may lose in a power failure.
  private var needed: [(place: JournalPosition, commit: JournalCommit)] = []

  init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

  mutating func begin(_ write: DiskWrite) {
    let commit = JournalCommit(
      batches: write.batches, ends: write.ends, records: write.records, checkpoints: write.checkpoints)
    let (place, bytes) = writer.frame(commit)
    inFlight = (place, bytes, commit)
  }

  /// Makes the write in progress durable. Occasionally the database syncs some of the commits that it lacks.
  mutating func sync() {
    guard let (place, bytes, commit) = inFlight.take() else { return }
    put(bytes[...], place.segment, at: place.offset)
    needed.append((place, commit))
    guard generator.chance(1, of: 16) else { return }
    needed.removeFirst(generator.pick(0...needed.count))
    writer.release(through: needed.first.map { $0.place.number - 1 } ?? place.number)
  }

  /// Simulates a power failure, after which the next start reads what is on disk. A new journal begins in the same
  /// segments.
  /// - Parameter isWritten: whether all of the write in progress has reached the disk; otherwise part of it has, or
  ///   none.
  /// - Returns: whether that commit survived; and a description of the fault, if the journal has broken its guarantee.
  mutating func crash(isWritten: Bool) -> (isThere: Bool, fault: String?) {
    let last = inFlight.take()
    if let last { if isWritten { put(last.bytes[...], last.place.segment, at: last.place.offset) } else { tear(last) } }
    // The tables may have more than they have synced.
    let durable = writer.number - (last == nil ? 0 : 1)
    let lacking = needed.dropFirst(generator.pick(0...needed.count))
    var scan = JournalScan(id: writer.id, after: durable - UInt64(lacking.count))
    for (segment, bytes) in segments.enumerated() { bytes.withUnsafeBytes { scan.read(segment: segment, $0) } }
    let (places, lost) = scan.finish()
    let isThere = last != nil && places.last == last?.place
    let expected = lacking + (isThere ? last.map { [($0.place, $0.commit)] } ?? [] : [])
    var fault = lost.map { "a crash is taken for damage to commit \($0)" }
    if places != expected.map(\.place) || isWritten && !isThere {
      fault = "after a crash it has \(places.count) of \(expected.count) commits"
    } else if let other = expected.first(where: { read($0.place) != $0.commit }) {
      fault = "commit \(other.place.number) is not read as it was written"
    }
    needed = []
    writer = JournalWriter(id: generator.next() | 1, segmentBytes: Self.segmentBytes, pageBytes: Self.pageBytes)
    return (isThere, fault)
  }

  private func read(_ place: JournalPosition) -> JournalCommit? {
    let bytes = Array(segments[place.segment][place.offset..<place.offset + place.byteCount])
    return JournalFrame.commit(in: bytes[...], at: place, id: writer.id, SHA256())
  }

  private mutating func tear(_ write: (place: JournalPosition, bytes: [UInt8], commit: JournalCommit)) {
    let starts = Array(stride(from: 0, to: write.place.byteCount, by: Self.sectorBytes))
    let share = [0, 50, 100][generator.pick(0...2)] as UInt64
    let spoiled = starts[generator.pick(0...starts.count - 1)]
    for start in starts where generator.chance(share, of: 100) {
      var sector = write.bytes[start..<min(start + Self.sectorBytes, write.place.byteCount)]
      if start == spoiled { sector[start + generator.pick(0...sector.count - 1)] ^= 1 << UInt8(generator.below(8)) }
      put(sector, write.place.segment, at: write.place.offset + start)
    }
    guard share == 0, spoiled > 0 else { return }
    let page = write.place.offset / Self.pageBytes * Self.pageBytes
    put([UInt8](repeating: 0, count: Self.pageBytes)[...], write.place.segment, at: page)
  }

  private mutating func put(_ bytes: ArraySlice<UInt8>, _ segment: Int, at offset: Int) {
    while segments.count <= segment { segments.append([UInt8](repeating: 0, count: Self.segmentBytes)) }
    let missing = offset + bytes.count - segments[segment].count
    if missing > 0 { segments[segment] += [UInt8](repeating: 0, count: missing) }
    segments[segment].replaceSubrange(offset..<offset + bytes.count, with: bytes)
  }
}
