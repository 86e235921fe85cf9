import OrderBook
import Primitives

/// The header of a batch, read from its first bytes without decoding its entries.
public struct BatchHeader: Equatable, Sendable {
  public let origin: OriginIndex
  public let firstSequence: UInt64
  public let count: Int
  public let firstStamp: Stamp
  var author: Author?
  public var lastSequence: UInt64 { firstSequence + UInt64(count) - 1 }
}

/// Encodes one batch, entry by entry, in format 1.
///
/// `docs/internals/formats.md` specifies the bytes. Start a new batch when `canTake` is false: either the batch is
/// full, or the entry's timestamp is in another second.
public struct BatchBuilder: Sendable {
  public static let formatVersion: UInt8 = 1
  public let origin: OriginIndex
  public let firstSequence: UInt64
  public private(set) var entries = EntryList()
  private var body = ByteWriter()
  private var prefix: [UInt8] = []
  private var protection = ProtectionPrefix()
  private var context = PayloadContext()
  /// The last entry's timestamp, and the second that contains all entries.
  private var lastStamp = Stamp.zero
  private var second: UInt64 = 0
  /// An upper bound on the size of an entry. The longest takes 142 bytes: a good-till-date iceberg stop-limit order
  /// with a 36-byte client order id and a `firstDot`, in which every field differs from the previous order and every
  /// number has its maximum length.
  public static let entryBytesMax = 256

  public init(origin: OriginIndex, firstSequence: UInt64) {
    self.origin = origin
    self.firstSequence = firstSequence
  }

  public var isEmpty: Bool { entries.isEmpty }
  public var nextSequence: UInt64 { firstSequence + UInt64(entries.count) }

  /// Begins the batch that follows this one, in the same memory.
  package mutating func beginNext() {
    var bytes = exchange(&body.bytes, with: [])
    bytes.removeAll(keepingCapacity: true)
    self = BatchBuilder(origin: origin, firstSequence: nextSequence)
    body.bytes = bytes
  }

  /// Reserves capacity for `count` entries and a few attestations.
  public mutating func reserve(_ count: Int) { entries.reserve(min(count + 2, Limits.batchEntriesMax)) }

  /// Whether the batch has room for `count` more entries in the second of this timestamp.
  public func canTake(stamp: Stamp, count: Int = 1) -> Bool {
    guard !entries.isEmpty else { return true }
    return entries.count + count <= Limits.batchEntriesMax && second == stamp.second
      && prefix.count + protection.count + body.count + count * Self.entryBytesMax <= Limits.batchBytesMax - 64
  }

  /// Appends the entry in its canonical form: `entries` holds exactly what a decoder of the bytes gets.
  /// - Precondition: `canTake(stamp:)`, and the timestamp is later than the previous entry's. All entries have the same
  ///   author, and if there is an author, their commands accept one.
  public mutating func append(_ entry: Entry) {
    if isEmpty, let author = entry.author { (entries.author, prefix) = (author, AuthorPrefix.bytes(of: author)) }
    precondition(entry.author == entries.author && (entry.author == nil || entry.payload.takesAuthor))
    switch entry.payload {
    case .command(let command): append(command, stamp: entry.stamp)
    case .fill(let fill): append(fill, stamp: entry.stamp)
    case .checkpoint: appendOther(entry.payload, entry.stamp)
    }
  }

  /// As above, of an entry with this payload.
  @usableFromInline package mutating func append(_ command: EngineCommand, stamp: Stamp) {
    let dot = Dot(origin: origin, sequence: nextSequence)
    guard let packed = PackedEntry(whole: command, at: dot, stamp: stamp) else {
      return appendOther(.command(command.canonical), stamp)
    }
    let gap = advance(to: stamp)
    entries.append(packed)
    withUnsafePointer(to: packed) { body.write(gap: gap, packed: $0, &context.command) }
  }

  /// As above, of an entry with this payload.
  public mutating func append(_ fill: FillAttestation, stamp: Stamp) {
    let dot = Dot(origin: origin, sequence: nextSequence)
    let gap = advance(to: stamp)
    entries.append(PackedEntry(fill, at: dot, stamp: stamp))
    body.write(gap: gap, fill, &context)
  }

  /// - Parameter payload: canonical.
  private mutating func appendOther(_ payload: Payload, _ stamp: Stamp) {
    let dot = Dot(origin: origin, sequence: nextSequence)
    let gap = advance(to: stamp)
    if gap > 0 { body.writeVarint(gap) }
    body.write(payload: protection.strip(from: payload, at: entries.count), &context)
    entries.append(payload, at: dot, stamp)
  }

  /// - Returns: how much later it is than the entry's before; 0 if there is none.
  private mutating func advance(to stamp: Stamp) -> UInt64 {
    precondition(canTake(stamp: stamp))
    let before = lastStamp
    lastStamp = stamp
    guard !entries.isEmpty else {
      second = stamp.second
      return 0
    }
    precondition(before < stamp, "stamps ascend within an origin")
    return stamp.value - before.value
  }

  /// Canonical bytes of what was appended.
  /// - Precondition: not empty.
  public func canonicalBytes() -> [UInt8] {
    precondition(!isEmpty)
    var writer = ByteWriter(reserving: prefix.count + protection.count + body.count + 40)
    writer.write(prefix)
    writer.write(protection.bytes)
    writer.write(Self.formatVersion)
    writer.writeVarint(UInt64(origin.value))
    writer.writeVarint(firstSequence)
    writer.writeVarint(UInt64(entries.count))
    writer.writeVarint(entries.stamp(at: 0).value)
    writer.write(body.bytes)
    return writer.bytes
  }
}

/// The codec state that carries over from one payload of a batch to the next.
struct PayloadContext: Sendable {
  var command = CommandContext()
  var maker: UInt64 = 0
  var taker: UInt64 = 0
  var fillPriceTicks: Int64 = 0
}

extension ByteCursor {
  static var fillBytesMax: Int { 51 }

  /// - Precondition: there is room for `fillBytesMax`.
  @inline(__always) mutating func write(_ fill: FillAttestation, _ context: inout PayloadContext) {
    write(EntryKind.fill.rawValue << 4)
    writeVarint(UInt64(fill.maker.origin.value))
    writeSigned(Int64(bitPattern: fill.maker.sequence &- context.maker))
    writeVarint(UInt64(fill.taker.origin.value))
    writeSigned(Int64(bitPattern: fill.taker.sequence &- context.taker))
    writeSigned(fill.priceTicks &- context.fillPriceTicks)
    writeSigned(fill.quantityLots)
    context.maker = fill.maker.sequence
    context.taker = fill.taker.sequence
    context.fillPriceTicks = fill.priceTicks
  }
}

extension ByteWriter {
  /// Writes the difference from the previous timestamp, except for the first entry, and then a fully packed command.
  fileprivate mutating func write(gap: UInt64, packed: UnsafePointer<PackedEntry>, _ context: inout CommandContext) {
    write(atMost: 10 + ByteCursor.orderBytesMax) { out in
      if gap > 0 { out.writeVarint(gap) }
      out.write(packed: packed, &context)
    }
  }

  fileprivate mutating func write(gap: UInt64, _ fill: FillAttestation, _ context: inout PayloadContext) {
    write(atMost: 10 + ByteCursor.fillBytesMax) { out in
      if gap > 0 { out.writeVarint(gap) }
      out.write(fill, &context)
    }
  }

  mutating func write(payload: Payload, _ context: inout PayloadContext) {
    switch payload {
    case .command(let command): write(command: command, &context.command)
    case .fill(let fill): write(atMost: ByteCursor.fillBytesMax) { $0.write(fill, &context) }
    case .checkpoint(let checkpoint):
      write(EntryKind.checkpoint.rawValue << 4)
      checkpoint.write(to: &self)
    }
  }
}

extension ByteReader {
  mutating func readPayload(head: UInt8, _ context: inout PayloadContext) throws(CodecError) -> Payload {
    if let command = try readCommand(head: head, &context.command) { return .command(command) }
    guard head & 15 == 0 else { throw .invalid(field: "payload flags") }
    if head >> 4 == EntryKind.fill.rawValue { return .fill(try readFill(&context)) }
    return .checkpoint(try CheckpointAttestation(from: &self))
  }

  @inline(__always) private mutating func readFill(
    _ context: inout PayloadContext
  ) throws(CodecError) -> FillAttestation {
    let makerOrigin = try readOrigin("maker")
    context.maker &+= UInt64(bitPattern: try readSigned("maker"))
    let takerOrigin = try readOrigin("taker")
    context.taker &+= UInt64(bitPattern: try readSigned("taker"))
    context.fillPriceTicks &+= try readSigned("fill price")
    return FillAttestation(
      maker: Dot(origin: makerOrigin, sequence: context.maker),
      taker: Dot(origin: takerOrigin, sequence: context.taker), priceTicks: context.fillPriceTicks,
      quantityLots: try readSigned("fill quantity"))
  }

  mutating func readBatchHeader() throws(CodecError) -> BatchHeader { try readStart().header }

  /// - Returns: also the bytes of the records of a `ProtectionPrefix`, which last as long as the reader's.
  private mutating func readStart() throws(CodecError) -> (
    header: BatchHeader, records: UnsafeRawBufferPointer?, replacements: UnsafeRawBufferPointer?
  ) {
    var version = try readByte("batch version")
    var author: Author?
    var (records, replacements): (UnsafeRawBufferPointer?, UnsafeRawBufferPointer?)
    if version == ProtectionPrefix.replacementsMark {
      let length: UInt32 = try readFixed("protection")
      (replacements, version) = try (readRaw(Int(length), "protection"), readByte("batch version"))
    }
    if version == AuthorPrefix.mark {
      (author, version) = try (readAuthor(), readByte("batch version"))
    } else if version == ProtectionPrefix.mark {
      let length: UInt32 = try readFixed("protection")
      (records, version) = try (readRaw(Int(length), "protection"), readByte("batch version"))
    }
    guard version == BatchBuilder.formatVersion else { throw .unknown(field: "batch version", value: UInt64(version)) }
    let origin = try readVarint("batch origin", max: UInt64(Limits.originsMax - 1))
    let first = try readVarint("batch sequence", max: UInt64.max >> 1)
    guard first > 0 else { throw .invalid(field: "batch sequence") }
    let count = try readVarint("batch count", max: UInt64(Limits.batchEntriesMax))
    guard count > 0 else { throw .invalid(field: "batch count") }
    let header = BatchHeader(
      origin: OriginIndex(UInt32(origin)), firstSequence: first, count: Int(count),
      firstStamp: Stamp(try readVarint("batch stamp")), author: author)
    return (header, records, replacements)
  }
}

extension BatchHeader {
  /// Reads only the header of a batch's canonical bytes.
  /// - Complexity: O(1).
  public init(canonicalBytes bytes: [UInt8]) throws(CodecError) {
    self = try bytes.withReader { (reader) throws(CodecError) in try reader.readBatchHeader() }
  }
}

extension Batch {
  /// Decodes canonical bytes whose position in the hash chain is known.
  ///
  /// Checks the format, the limits, ascending timestamps and the one-second rule, and computes the chain hash. The
  /// caller must check the signature.
  /// - Parameter previous: hash of the chain before this batch.
  /// - Throws: `CodecError`; nothing is half-decoded.
  /// - Complexity: O(bytes).
  public static func decode(_ sealed: SealedBatch, previous: Hash256, _ sha: SHA256) throws(CodecError) -> Batch {
    let (header, entries) = try sealed.bytes.withReader { (reader) throws(CodecError) in try reader.readBatch() }
    return Batch(
      origin: header.origin, firstSequence: header.firstSequence, entries: entries, bytes: sealed.bytes,
      hash: HashChain.link(previous: previous, bytes: sealed.bytes, sha), view: sealed.view,
      signature: sealed.signature)
  }
}

extension ByteReader {
  /// A whole batch: header, entries, and nothing after them.
  public mutating func readBatch() throws(CodecError) -> (BatchHeader, EntryList) {
    guard remaining <= Limits.batchBytesMax else { throw .invalid(field: "batch bytes") }
    let (header, recordBytes, replacementBytes) = try readStart()
    let records = try ProtectionPrefix.records(in: recordBytes, replacements: replacementBytes)
    guard records.last?.place ?? 0 < header.count else { throw .invalid(field: "protection") }
    // No entry is shorter than a byte: a count cannot make this reserve for more entries than could be there.
    guard header.count <= remaining else { throw .truncated(field: "batch entries") }
    var packed = ContiguousArray(repeating: PackedEntry.blank, count: header.count)
    var others: ContiguousArray<Payload> = []
    let attestations = try packed.withUnsafeMutableBufferPointer { (packed) throws(CodecError) in
      try readEntries(header, records[...], into: packed, &others)
    }
    try expectEnd()
    guard packed[header.count - 1].entryStamp.second == header.firstStamp.second else {
      throw .invalid(field: "batch stamps (two seconds)")
    }
    guard header.author == nil || others.count(where: \.takesAuthor) == header.count else {
      throw .invalid(field: "author")
    }
    var entries = EntryList(packed: packed, others: others, attestations: attestations)
    entries.author = header.author
    return (header, entries)
  }

  /// - Returns: how many are no commands.
  private mutating func readEntries(
    _ header: BatchHeader, _ records: ArraySlice<ProtectionPrefix.Record>,
    into packed: UnsafeMutableBufferPointer<PackedEntry>, _ others: inout ContiguousArray<Payload>
  ) throws(CodecError) -> Int {
    var (context, stamp, attestations) = (PayloadContext(), header.firstStamp, 0)
    var (records, recorded) = (records, records.first?.place ?? -1)
    for index in packed.indices {
      if index > 0 {
        let delta = try readVarint("stamp delta")
        let (next, overflow) = stamp.value.addingReportingOverflow(delta)
        guard delta > 0, !overflow else { throw .invalid(field: "stamp delta") }
        stamp = Stamp(next)
      }
      let dot = Dot(origin: header.origin, sequence: header.firstSequence &+ UInt64(index))
      let head = try readByte("payload kind")
      if index == recorded {
        packed[index] = PackedEntry(otherAt: dot, stamp: stamp, place: others.count)
        others.append(try records.removeFirst().completing(try readPayload(head: head, &context)))
        recorded = records.first?.place ?? -1
        continue
      }
      if try readPacked(head: head, into: &packed[index], &context.command, at: dot, stamp: stamp) { continue }
      if head == EntryKind.fill.rawValue << 4 {
        packed[index] = PackedEntry(try readFill(&context), at: dot, stamp: stamp)
        attestations += 1
      } else {
        packed[index] = PackedEntry(otherAt: dot, stamp: stamp, place: others.count)
        others.append(try readPayload(head: head, &context))
        guard !others[others.count - 1].needsRecord else { throw .invalid(field: "protection") }
        if head == EntryKind.checkpoint.rawValue << 4 { attestations += 1 }
      }
    }
    return attestations
  }
}
