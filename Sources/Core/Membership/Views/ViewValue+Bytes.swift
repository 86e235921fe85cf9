import Primitives

/// ```
/// number varint, member count varint, (origin varint, token u64)…, listed count varint, listed origin…,
/// floor varint, flags u8 (1 checkpoint, 2 later rules, 4 archive), [number varint, hash 32],
/// [rules varint, writer count varint, origin varint…],
/// [page count varint, archive hash 32, place varint of each listed origin]
/// ```
/// Without an archive all origins are listed, by place.
extension ViewValue: ByteCodable {
  /// `SHA-256("rialto.view-value.1" ‖ canonical bytes)`.
  public var hash: Hash256 {
    var writer = ByteWriter(reserving: 1_024)
    writer.write(Array("rialto.view-value.1".utf8))
    write(to: &writer)
    return SHA256().hash(writer.bytes)
  }

  public func write(to writer: inout ByteWriter) {
    writer.writeFields(number, members)
    writer.writeList(table.listed) { $1.write(to: &$0) }
    writer.writeFields(floor)
    let flags: UInt8 = (checkpoint == nil ? 0 : 1) | (rules == .first ? 0 : 2)
    writer.write(archivePages == 0 ? flags : flags | 4)
    checkpoint?.write(to: &writer)
    if rules > .first { writer.writeFields(rules, writers) }
    guard archivePages > 0 else { return }
    writer.writeFields(archivePages, table.archiveHash)
    for origin in table.listed { writer.write(origin.place) }
  }

  /// Reads a value. It is not whole if it has an archive.
  public init(from reader: inout ByteReader) throws(CodecError) {
    let number = try reader.readVarint("view number", max: ViewLimits.numberMax)
    let members: [ViewMember] = try reader.readList("view members", max: Limits.membersMax)
    let voters = members.map(\.origin)
    guard zip(voters, voters.dropFirst()).allSatisfy(<) else { throw .invalid(field: "view members") }
    var listed: [ListedOrigin] = []
    for place in 0..<(try reader.readCount("view origins", max: ViewLimits.admissionsMax)) {
      let origin = try ListedOrigin(place: OriginIndex(UInt32(place)), view: number, from: &reader)
      guard origin.registered.origin.incarnation >= listed.last?.registered.origin.incarnation ?? 0 else {
        throw .invalid(field: "incarnation")
      }
      listed.append(origin)
    }
    let floor = Stamp(try reader.readVarint("floor"))
    let flags = try reader.readFlags("view flags", known: 7)
    let checkpoint = flags & 1 == 0 ? nil : try CheckpointReport(from: &reader)
    let (rules, writers) = flags & 2 == 0 ? (.first, voters) : try reader.readWriters(among: voters)
    let table =
      flags & 4 == 0 ? OriginTable(listed: listed, pageCount: 0, archiveHash: .zero) : try reader.readArchive(listed)
    let nodes = voters.compactMap { table.position(of: $0) }.map { listed[$0].registered.origin.node }.sorted(
      on: \.self)
    guard !nodes.isEmpty, nodes.count == voters.count, zip(nodes, nodes.dropFirst()).allSatisfy(!=) else {
      throw .invalid(field: "view members")
    }
    self.init(
      number: number, members: members, table: table, floor: floor, checkpoint: checkpoint, writers: writers,
      rules: rules)
    guard table.count <= originsMax, rules > .first || archivePages == 0 else { throw .invalid(field: "view origins") }
  }
}

extension ByteReader {
  fileprivate mutating func readWriters(among voters: [OriginIndex]) throws(CodecError) -> (Rules, [OriginIndex]) {
    let rules: Rules = try readField()
    // No view has ever named version 3.
    guard rules <= .newest, rules.rawValue != 3 else { throw .unknown(field: "rules", value: UInt64(rules.rawValue)) }
    let writers: [OriginIndex] = try readList("view writers", max: Limits.membersMax)
    guard rules > .first, writers == voters.filter(writers.contains), writers.count > voters.count / 2 else {
      throw .invalid(field: "view writers")
    }
    return (rules, writers)
  }

  fileprivate mutating func readArchive(_ listed: [ListedOrigin]) throws(CodecError) -> OriginTable {
    let pages = try readVarint("archive pages", in: 1...ArchivePage.countMax)
    let hash = try readHash("archive hash")
    var listed = listed
    for index in listed.indices {
      listed[index].place = try readPlace()
      guard index == 0 || listed[index - 1].place < listed[index].place else { throw .invalid(field: "origin") }
    }
    return OriginTable(listed: listed, pageCount: pages, archiveHash: hash)
  }
}
