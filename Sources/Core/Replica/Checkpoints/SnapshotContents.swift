import DequeModule
import EventLog
import OrderBook
import Primitives

/// A snapshot's verified contents: everything that a replica needs to continue from a checkpoint's boundary.
///
/// ```
/// snapshot  "rialto.snapshot.1", cluster id 32, book as in `EngineFormat`, final orders, newest attested number,
///           checkpoints as in `CheckpointList`; logs, each: sequence, [hash 32, last timestamp]; the last not 0;
///           members, each: agrees through, has-early u8, [number, fills, book hash 32, checkpoint hash 32];
///           homes, each: flags u8 (1 trimmed, 2 has forgotten fills), [highest sequence of their takers],
///           fills that wait, fills compared last; the last is not empty;
///           admin entries, unless there are none
/// fill      maker, taker: origin, sequence; price, quantity
/// ```
/// Numbers are varints.
/// - Logs are listed by origin index, each up to its last batch below the boundary. A sequence of 0 has no further
///   fields.
/// - Each member has the newest checkpoint with which its attestations are known to agree, and its newest attestation
///   that arrived too early to be compared.
/// - A home is the origin of a fill's taker. Each home has its state in `FillLedger`: the final fills whose fill
///   entries are not final yet, and the latest fills whose entries are final. The latter distinguish a duplicate from
///   an error.
///
/// All of this is derived from the final entries below the boundary. A node reads everything else, such as its own
/// later entries, from its own log.
public struct SnapshotContents: ~Copyable {
  public let info: SnapshotInfo
  /// Final fills below the boundary.
  public var finalFills: UInt64 { checkpoints.newest?.fills ?? 0 }
  /// By place in the register: what the snapshot stands for.
  public let bases: [LogBase]
  package internal(set) var engine: MatchingEngine
  /// The checkpoints that are retained, up to the snapshot's own.
  public let checkpoints: CheckpointList
  let newestAttested: UInt64
  public let finalOrders: UInt64
  /// The number of the last `AdminEntry` below the boundary.
  package let adminEntries: UInt64
  let members: [CheckpointKeeper.Member]
  let homes: [FillLedger.Home]

  public var instruments: [(dot: Dot, instrument: Instrument)] { engine.instruments }
  /// Every order that is open, stops that wait included.
  /// - Complexity: O(n log n) for n orders.
  package var openOrders: [RestingOrder] { engine.openOrders }

  package static let tag = Array("rialto.snapshot.1".utf8)

  /// Reads a snapshot and holds everything in it against everything else: its bytes against their hash, the book
  /// against the checkpoint, the logs against the book.
  ///
  /// That it is what the cluster agreed on, nothing in it can say: `info` must be known from elsewhere, from this
  /// node's own disk or from a majority.
  /// - Parameter origins: how many the register has; one that names others is refused.
  /// - Throws: `CodecError`.
  /// - Complexity: O(bytes).
  public init(_ info: SnapshotInfo, _ bytes: [UInt8], cluster: Hash256, origins: Int) throws(CodecError) {
    guard UInt64(bytes.count) == info.byteCount, SHA256().hash(bytes) == info.hash else {
      throw .invalid(field: "snapshot hash")
    }
    try self.init(info, unverified: bytes, cluster: cluster, origins: origins)
  }

  /// As above, of bytes whose hash nobody looked at.
  init(_ info: SnapshotInfo, unverified bytes: [UInt8], cluster: Hash256, origins: Int) throws(CodecError) {
    var engine = MatchingEngine()
    let rest = try Self.read(bytes, into: &engine, info, cluster: cluster, origins: origins)
    self.info = info
    bases = rest.bases
    self.engine = engine
    checkpoints = rest.checkpoints
    newestAttested = rest.newestAttested
    finalOrders = rest.finalOrders
    adminEntries = rest.adminEntries
    members = rest.members
    homes = rest.homes
  }

  /// Reads and checks. It does not own the engine, or each `throw` would compile to kilobytes that release one.
  @inline(never) private static func read(
    _ bytes: [UInt8], into engine: inout MatchingEngine, _ info: SnapshotInfo, cluster: Hash256, origins: Int
  ) throws(CodecError) -> Rest {
    let rest = try bytes.withReader { (reader) throws(CodecError) -> Rest in
      guard try reader.readBytes(Self.tag.count, "snapshot tag") == Self.tag, try reader.readHash("cluster") == cluster
      else { throw .invalid(field: "snapshot tag") }
      try engine.read(&reader)
      return try Rest(&reader)
    }
    guard let newest = rest.checkpoints.newest, newest.number == info.number, newest.hash == info.checkpointHash,
      rest.newestAttested <= newest.number, rest.bases.count <= origins
    else { throw .invalid(field: "checkpoint") }
    let last = Checkpoint.lastStamp(newest.number)
    var stamp = Stamp.zero
    var entries: UInt64 = 0
    for (index, base) in rest.bases.enumerated() {
      guard engine.appliedSequence(OriginIndex(UInt32(index))) == base.head.sequence, base.stamp <= last else {
        throw .invalid(field: "log")
      }
      stamp = max(stamp, base.stamp)
      entries += base.head.sequence
    }
    for index in rest.bases.count..<Limits.originsMax where engine.appliedSequence(OriginIndex(UInt32(index))) > 0 {
      throw .invalid(field: "log")
    }
    guard stamp == engine.newestKey.stamp, Checkpoint.number(closing: stamp) == newest.number,
      entries == info.entries, Replica.bookHash(at: Checkpoint.boundary(newest.number), of: &engine) == newest.bookHash
    else { throw .invalid(field: "book") }
    guard rest.adminEntries <= (engine.hasQuotas ? entries : 0) else { throw .invalid(field: "admin entries") }
    return rest
  }

  /// The sections of a snapshot that follow the book.
  private struct Rest {
    var checkpoints: CheckpointList
    var newestAttested: UInt64
    var finalOrders: UInt64
    var adminEntries: UInt64 = 0
    var bases: [LogBase] = []
    var members: [CheckpointKeeper.Member] = []
    var homes: [FillLedger.Home] = []

    init(_ reader: inout ByteReader) throws(CodecError) {
      finalOrders = try reader.readVarint("final orders")
      newestAttested = try reader.readVarint("newest attested number")
      checkpoints = try CheckpointList(from: &reader, SHA256())
      for _ in 0..<(try reader.readCount("logs", max: Limits.originsMax)) {
        let sequence = try reader.readVarint("log", max: UInt64.max >> 2)
        bases.append(
          LogBase(
            head: Head(sequence: sequence, hash: sequence == 0 ? .zero : try reader.readHash("log hash")),
            stamp: sequence == 0 ? .zero : Stamp(try reader.readVarint("log stamp"))))
      }
      for _ in 0..<(try reader.readCount("members", max: Limits.originsMax)) {
        var member = CheckpointKeeper.Member()
        member.equalThrough = try reader.readVarint("attested", max: checkpoints.newest?.number ?? 0)
        if try reader.readFlag("has early") {
          let early = try CheckpointAttestation(from: &reader)
          guard early.number > checkpoints.newest?.number ?? 0 else { throw .invalid(field: "early attestation") }
          member.early = early
        }
        members.append(member)
      }
      var waiting = 0
      for place in 0..<(try reader.readCount("homes", max: Limits.originsMax)) {
        let origin = OriginIndex(UInt32(place))
        var home = FillLedger.Home()
        let flags = try reader.readVarint("flags of a home", max: 3)
        home.isTrimmed = flags & 1 != 0
        if flags & 2 != 0 { home.forgottenThrough = try reader.readVarint("forgotten", in: 1...UInt64.max >> 2) }
        home.derived = try reader.readSnapshotFills(of: origin, max: Limits.unpublishedFillsMax - waiting)
        home.compared = try reader.readSnapshotFills(of: origin, max: Limits.comparedFillsMax)
        waiting += home.derived.count
        homes.append(home)
      }
      if reader.remaining > 0 { adminEntries = try reader.readVarint("admin entries", in: 1...UInt64.max >> 2) }
      try reader.expectEnd()
      guard bases.last?.head.sequence != 0, members.last != CheckpointKeeper.Member(), homes.last?.isEmpty != true
      else { throw .invalid(field: "snapshot") }
    }
  }
}

extension ByteReader {
  fileprivate mutating func readSnapshotFills(
    of home: OriginIndex, max: Int
  ) throws(CodecError) -> Deque<FillAttestation> {
    var fills: Deque<FillAttestation> = []
    for _ in 0..<(try readVarint("fills", max: UInt64(max))) { fills.append(try readSnapshotFill(of: home)) }
    return fills
  }

  private mutating func readSnapshotFill(of home: OriginIndex) throws(CodecError) -> FillAttestation {
    let fill = FillAttestation(
      maker: try readPlacedDot("sequence"), taker: try readPlacedDot("sequence"),
      priceTicks: Int64(try readVarint("price", max: UInt64(Limits.priceTicksMax))),
      quantityLots: Int64(try readVarint("quantity", max: UInt64(Limits.quantityLotsMax))))
    guard fill.taker.origin == home, fill.priceTicks > 0, fill.quantityLots > 0 else { throw .invalid(field: "fill") }
    return fill
  }
}

extension ByteWriter {
  fileprivate mutating func write(snapshot fill: FillAttestation) {
    write(fill.maker)
    write(fill.taker)
    writeVarint(UInt64(fill.priceTicks))
    writeVarint(UInt64(fill.quantityLots))
  }
}

extension SnapshotContents {
  /// Starts a snapshot with the book as it is now.
  static func writeBook(_ engine: borrowing MatchingEngine, cluster: Hash256) -> PieceWriter {
    var out = writeHead(cluster: cluster)
    engine.write(to: &out)
    return out
  }

  /// The bytes before the book.
  static func writeHead(cluster: Hash256) -> PieceWriter {
    var out = PieceWriter(pieceBytes: Limits.snapshotPieceBytes)
    out.open.write(tag)
    out.open.write(cluster)
    return out
  }

  /// The rest of a snapshot.
  /// - Precondition: the newest checkpoint has just been closed, and nothing beyond it is final.
  static func writeRest(
    finalOrders: UInt64, adminEntries: UInt64, _ keeper: borrowing CheckpointKeeper, bases: [LogBase],
    _ ledger: FillLedger, to out: inout PieceWriter
  ) {
    out.open.writeVarint(finalOrders)
    out.open.writeVarint(keeper.newestAttested)
    keeper.list.write(to: &out.open)
    out.cut()
    out.open.writeVarint(UInt64(bases.count))
    for base in bases {
      out.open.writeVarint(base.head.sequence)
      if base.head.sequence == 0 { continue }
      out.open.write(base.head.hash)
      out.open.writeVarint(base.stamp.value)
      out.cut()
    }
    var members = keeper.members.count
    while members > 0, keeper.members[members - 1] == CheckpointKeeper.Member() { members -= 1 }
    out.open.writeVarint(UInt64(members))
    for member in keeper.members[..<members] {
      out.open.writeVarint(member.equalThrough)
      out.open.write(member.early == nil ? 0 : 1)
      guard let early = member.early else { continue }
      early.write(to: &out.open)
      out.cut()
    }
    var homes = ledger.homes.count
    while homes > 0, ledger.homes[homes - 1].isEmpty { homes -= 1 }
    out.open.writeVarint(UInt64(homes))
    for home in ledger.homes[..<homes] {
      out.open.writeVarint((home.isTrimmed ? 1 : 0) | (home.forgottenThrough > 0 ? 2 : 0))
      if home.forgottenThrough > 0 {
        out.open.writeVarint(home.forgottenThrough)
        out.cut()
      }
      write(home.derived, to: &out)
      write(home.compared, to: &out)
    }
    if adminEntries > 0 { out.open.writeVarint(adminEntries) }
  }

  private static func write(_ fills: Deque<FillAttestation>, to out: inout PieceWriter) {
    out.open.writeVarint(UInt64(fills.count))
    for fill in fills {
      out.open.write(snapshot: fill)
      out.cut()
    }
  }

  consuming func takeEngine() -> MatchingEngine { engine }
}

extension FillLedger.Home {
  /// Nothing in it follows from final entries.
  fileprivate var isEmpty: Bool { derived.isEmpty && compared.isEmpty && !isTrimmed && forgottenThrough == 0 }
}
