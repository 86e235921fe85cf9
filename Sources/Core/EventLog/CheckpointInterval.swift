import OrderBook
import Primitives

/// Incrementally hashes the final entries of one checkpoint's interval, their outcomes and their fills, in sort-key
/// order.
///
/// `docs/internals/formats.md` specifies the hashed bytes. A fill is hashed with the same fields that a fill entry has,
/// so a reader of the log can verify the hash without running the matching engine. Every node hashes every entry once
/// here, so a short encoding saves time.
public struct CheckpointInterval: ~Copyable {
  /// Bytes that are put together before they are hashed: one call for many entries.
  private static let bufferBytes = 8_192
  private static let logTag = Array("rialto.checkpoint.log.2".utf8)
  private static let fillsTag = Array("rialto.checkpoint.fills.2".utf8)

  private let log = SHA256()
  private let fills = SHA256()
  private var logBuffer = ByteWriter(reserving: bufferBytes + BatchBuilder.entryBytesMax)
  private var fillsBuffer = ByteWriter(reserving: bufferBytes + ByteCursor.fillBytesMax)
  private var context = PayloadContext()
  private var outcomes = OutcomesHash()
  private var fillsContext = PayloadContext()
  private var lastStamp = Stamp.zero
  /// By origin, the sequence that its next entry has if it has one in the interval; they begin at 1.
  private var nextSequences: ContiguousArray<UInt64> = []

  /// Number of the checkpoint that closes it; nil while nothing has come.
  public private(set) var number: UInt64?
  public private(set) var entries: UInt64 = 0
  public private(set) var fillCount: UInt64 = 0
  /// More than fills and attestations: members attest only such ones, else attestations would feed each other for ever.
  public private(set) var holdsCommands = false

  public init() {}

  /// The bytes of entries that were added and not hashed yet; all of them while they are few. For tests.
  var logBytes: [UInt8] { logBuffer.bytes }

  /// Adds the next final entry.
  /// - Precondition: it lies in the same second as those before it, after them in key order.
  /// - Complexity: O(bytes + fills).
  public mutating func addEntry(_ dot: Dot, _ entry: Entry) {
    if number == nil { begin(entry.stamp) }
    entries += 1
    if case .command = entry.payload { holdsCommands = true }
    let start = takeStart(dot, entry.stamp)
    logBuffer.write(atMost: EntryStart.bytesMax) { $0.write(start) }
    if let author = entry.author { logBuffer.write(AuthorPrefix.bytes(of: author)) }
    logBuffer.write(payload: entry.payload, &context)
    if logBuffer.count >= Self.bufferBytes { Self.drain(&logBuffer, into: log) }
  }

  /// As above, for an entry that is packed whole.
  @usableFromInline package mutating func addEntry(_ entry: UnsafePointer<PackedEntry>) {
    if number == nil { begin(entry.pointee.entryStamp) }
    entries += 1
    if !entry.pointee.isFill { holdsCommands = true }
    logBuffer.write(takeStart(entry.pointee.entryDot, entry.pointee.entryStamp), entry, &context)
    if logBuffer.count >= Self.bufferBytes { Self.drain(&logBuffer, into: log) }
  }

  /// Records all events of the last entry. They count only after the adoption of protocol version 5.
  package mutating func addEvents(_ events: EngineEvents, budgetsSince: Stamp?) {
    if let budgetsSince, budgetsSince < lastStamp { outcomes.absorb(events, ofEntry: entries) }
  }

  /// Adds the next fill of the entry that was added last.
  public mutating func addFill(_ fill: FillAttestation) {
    fillCount += 1
    fillsBuffer.write(atMost: ByteCursor.fillBytesMax) { $0.write(fill, &fillsContext) }
    if fillsBuffer.count >= Self.bufferBytes { Self.drain(&fillsBuffer, into: fills) }
  }

  /// Ends the interval, and starts a new one.
  /// - Precondition: something was added.
  /// - Parameter fillsBefore: since the beginning of the log.
  public mutating func close(
    previous: Hash256, bookHash: Hash256, fillsBefore: UInt64, _ sha: SHA256
  ) -> Checkpoint {
    guard let number else { preconditionFailure("a second without entries has no checkpoint") }
    logBuffer.writeFixed(entries)
    if let hash = outcomes.finish() { logBuffer.write(hash) }
    fillsBuffer.writeFixed(fillCount)
    Self.drain(&logBuffer, into: log)
    Self.drain(&fillsBuffer, into: fills)
    let checkpoint = Checkpoint(
      number: number, previous: previous, bookHash: bookHash, logHash: log.finish(), fillsHash: fills.finish(),
      fills: fillsBefore + fillCount, sha)
    self.number = nil
    entries = 0
    fillCount = 0
    holdsCommands = false
    return checkpoint
  }

  private mutating func begin(_ stamp: Stamp) {
    number = Checkpoint.number(closing: stamp)
    context = PayloadContext()
    fillsContext = PayloadContext()
    lastStamp = Stamp(milliseconds: stamp.milliseconds / 1_000 * 1_000)
    nextSequences.removeAll(keepingCapacity: true)
    log.begin()
    log.update(Self.logTag)
    fills.begin()
    fills.update(Self.fillsTag)
  }

  @inline(__always) private mutating func takeStart(_ dot: Dot, _ stamp: Stamp) -> EntryStart {
    let origin = dot.origin.int
    while nextSequences.count <= origin { nextSequences.append(0) }
    let start = EntryStart(
      dot: dot, isNext: nextSequences[origin] == dot.sequence, stampGap: stamp.value &- lastStamp.value)
    nextSequences[origin] = dot.sequence &+ 1
    lastStamp = stamp
    return start
  }

  private static func drain(_ buffer: inout ByteWriter, into sha: SHA256) {
    sha.update(buffer.bytes)
    buffer.bytes.removeAll(keepingCapacity: true)
  }
}

private struct EntryStart {
  static var bytesMax: Int { 25 }
  var dot: Dot
  var isNext: Bool
  var stampGap: UInt64
}

extension ByteCursor {
  @inline(__always) fileprivate mutating func write(_ start: EntryStart) {
    writeVarint(UInt64(start.dot.origin.value) &<< 1 | (start.isNext ? 0 : 1))
    if !start.isNext { writeVarint(start.dot.sequence) }
    writeVarint(start.stampGap)
  }
}

extension ByteWriter {
  /// An entry that is packed whole, as the log hash has it.
  @inline(__always) fileprivate mutating func write(
    _ start: EntryStart, _ entry: UnsafePointer<PackedEntry>, _ context: inout PayloadContext
  ) {
    write(atMost: EntryStart.bytesMax + max(ByteCursor.orderBytesMax, ByteCursor.fillBytesMax)) { out in
      out.write(start)
      if entry.pointee.isFill {
        out.write(FillAttestation(entry), &context)
      } else {
        out.write(packed: entry, &context.command)
      }
    }
  }
}
