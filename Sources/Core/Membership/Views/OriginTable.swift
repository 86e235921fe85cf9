import EventLog
import Primitives

/// An origin and the base of its log, as they are encoded in views and archive pages.
///
/// ```
/// public key 32, incarnation varint, [lease round varint if that is not 0], name prefixed, base sequence varint,
/// [base hash 32 if the sequence is not 0]
/// ```
/// The origin's index is encoded separately.
struct ListedOrigin: Hashable, Sendable {
  var place: OriginIndex
  let registered: RegisteredOrigin
  var base: Head
}

extension ListedOrigin {
  func write(to writer: inout ByteWriter) {
    writer.writeFields(registered.publicKey, UInt64(registered.origin.incarnation))
    if registered.origin.incarnation > 0 { writer.writeVarint(registered.leaseRound) }
    writer.writeFields(registered.name, ViewHead(base))
  }

  /// - Parameter view: no origin was admitted later than this.
  init(place: OriginIndex, view: UInt64, from reader: inout ByteReader) throws(CodecError) {
    let key = try reader.readPublicKey()
    let incarnation = UInt32(try reader.readVarint("incarnation", max: view))
    let lease = incarnation > 0 ? try reader.readVarint("lease round", max: ViewLimits.numberMax) : 0
    let name = try reader.readText("name", max: Limits.nameBytesMax)
    self.place = place
    registered = RegisteredOrigin(
      origin: Origin(node: key.nodeID, incarnation: incarnation), publicKey: key, name: name, leaseRound: lease)
    base = try ViewHead(from: &reader).head
  }
}

/// An immutable group of sealed origins that one view change moved into the archive together.
///
/// ```
/// 4 × (origin index varint, `ListedOrigin`)
/// ```
public struct ArchivePage: Hashable, Sendable, ByteCodable {
  /// Fewer sealed origins than this stay in the view's list.
  public static let originCount = 4
  public static let countMax = Limits.originsMax / originCount

  let origins: [ListedOrigin]

  init(_ origins: [ListedOrigin]) { self.origins = origins }

  public func write(to writer: inout ByteWriter) {
    for origin in origins {
      writer.write(origin.place)
      origin.write(to: &writer)
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    var origins: [ListedOrigin] = []
    for _ in 0..<Self.originCount {
      let place = try reader.readPlace()
      origins.append(try ListedOrigin(place: place, view: ViewLimits.numberMax, from: &reader))
    }
    self.origins = origins
  }

  /// `SHA-256("rialto.origins.1" ‖ hash of the pages before, or zeros ‖ page)`.
  func hash(after previous: Hash256, _ sha: SHA256) -> Hash256 {
    var writer = ByteWriter(reserving: 1_024)
    writer.write(Array("rialto.origins.1".utf8))
    writer.write(previous)
    write(to: &writer)
    return sha.hash(writer.bytes)
  }
}

extension ArchivePage: ByteMessage {}

/// All origins that a view knows, each with its base: the position up to which the view guarantees that origin's log.
///
/// A view *lists* its members and the recently sealed origins. All other origins are in the *archive*, an append-only
/// list of pages. An encoded view contains only the archive's length and hash, so its size does not grow with the
/// cluster's age. A decoded table lacks the archive until `completed` adds it.
///
/// Source: `docs/internals/formats.md`.
struct OriginTable: Sendable {
  /// Ascending by place.
  private(set) var listed: [ListedOrigin] = []
  private(set) var pageCount = 0
  private(set) var archiveHash = Hash256.zero

  /// These four are empty unless the table `isWhole`.
  private(set) var register = Register()
  private(set) var base: PagedList<Head> = []
  /// The places in the archive, page after page; and the archive's hash after each page.
  private var archived: PagedList<OriginIndex> = []
  private var hashes: PagedList<Hash256> = []

  init() {}

  /// A table without an archive.
  init(origins: some Sequence<RegisteredOrigin>, base: some Sequence<Head>) {
    for (origin, head) in zip(origins, base) { admit(origin, base: head) }
  }

  /// A table as bytes give it.
  init(listed: [ListedOrigin], pageCount: Int, archiveHash: Hash256) {
    guard pageCount > 0 else {
      self.init(origins: listed.map(\.registered), base: listed.map(\.base))
      return
    }
    self.init()
    (self.listed, self.pageCount, self.archiveHash) = (listed, pageCount, archiveHash)
  }

  var count: Int { listed.count + pageCount * ArchivePage.originCount }
  var isWhole: Bool { register.count == count }

  /// The index of an origin in `listed`; nil if it is archived or unknown.
  func position(of origin: OriginIndex) -> Int? {
    let position = listed.leadingCount { $0.place < origin }
    return position < listed.count && listed[position].place == origin ? position : nil
  }

  func page(_ number: Int) -> ArchivePage {
    let paged = archived[(number * ArchivePage.originCount)...].prefix(ArchivePage.originCount)
    return ArchivePage(paged.map { ListedOrigin(place: $0, registered: register.origins[$0.int], base: base[$0.int]) })
  }

  /// Whether this archive begins with that of `earlier`.
  func extendsArchive(of earlier: OriginTable) -> Bool {
    earlier.pageCount == 0 || earlier.pageCount <= hashes.count && hashes[earlier.pageCount - 1] == earlier.archiveHash
  }

  // MARK: The next view's table

  mutating func admit(_ origin: RegisteredOrigin, base head: Head) {
    listed.append(ListedOrigin(place: OriginIndex(UInt32(count)), registered: origin, base: head))
    register.append(origin)
    base.append(head)
  }

  /// Lets each member stand for its node, in whatever order the origins are listed.
  mutating func prefer(_ members: [ViewMember]) {
    for member in members.map(\.origin) {
      if let key = register[member]?.publicKey, register.index(of: key) != member { register.makeNewest(member) }
    }
  }

  /// - Precondition: the origin is listed.
  mutating func setBase(of origin: OriginIndex, to head: Head) {
    guard let position = position(of: origin) else { preconditionFailure("an archived base never changes") }
    listed[position].base = head
    base[origin.int] = head
  }

  /// Moves as many whole pages of sealed origins into the archive as there are, the lowest places first.
  mutating func archive(where isSealed: (OriginIndex) -> Bool) {
    var sealed = listed.filter { isSealed($0.place) }[...]
    guard sealed.count >= ArchivePage.originCount else { return }
    let sha = SHA256()
    while sealed.count >= ArchivePage.originCount {
      append(ArchivePage(Array(sealed.prefix(ArchivePage.originCount))), sha)
      sealed.removeFirst(ArchivePage.originCount)
    }
    listed.removeAll { origin in isSealed(origin.place) && !sealed.contains { $0.place == origin.place } }
  }

  private mutating func append(_ page: ArchivePage, _ sha: SHA256) {
    archiveHash = page.hash(after: archiveHash, sha)
    hashes.append(archiveHash)
    for origin in page.origins { archived.append(origin.place) }
    pageCount += 1
  }

  // MARK: Completing

  /// This table with its archive. It shares the memory of `known`.
  /// - Parameters:
  ///   - known: a whole table of an earlier view.
  ///   - pages: those that follow the archive of `known`.
  /// - Returns: nil unless the pages have this archive's hash, every place occurs once, and all agrees with `known`.
  /// - Complexity: O(listed origins + pages).
  func completed(from known: OriginTable, pages: [ArchivePage]) -> OriginTable? {
    guard known.pageCount + pages.count == pageCount, count >= known.count else { return nil }
    var whole = known
    if !pages.isEmpty {
      let sha = SHA256()
      for page in pages { whole.append(page, sha) }
    }
    guard whole.archiveHash == archiveHash else { return nil }
    whole.listed = listed
    let named = (pages.flatMap(\.origins) + listed).sorted { $0.place < $1.place }
    for (origin, before) in zip(named, known.listed) {
      guard origin.place == before.place, origin.registered == before.registered else { return nil }
      if origin.base != before.base { whole.base[origin.place.int] = origin.base }
    }
    for origin in named.dropFirst(known.listed.count) {
      let incarnation = whole.register.origins.last?.origin.incarnation ?? 0
      guard origin.place.int == whole.register.count, origin.registered.origin.incarnation >= incarnation else {
        return nil
      }
      whole.register.append(origin.registered)
      whole.base.append(origin.base)
    }
    return whole
  }
}

extension OriginTable: CustomStringConvertible {
  var description: String {
    let bases = listed.map { "\($0.place) (\($0.registered.name)) at \($0.base.sequence)" }.joined(separator: ", ")
    return "[\(bases); \(pageCount) pages, \(archiveHash.prefix(8))]"
  }
}

/// The archive's hash stands for the archive.
extension OriginTable: Hashable {
  static func == (left: OriginTable, right: OriginTable) -> Bool {
    left.pageCount == right.pageCount && left.archiveHash == right.archiveHash && left.listed == right.listed
  }

  func hash(into hasher: inout Hasher) {
    hasher.combine(archiveHash)
    hasher.combine(listed)
  }
}
