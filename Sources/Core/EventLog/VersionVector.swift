import Primitives

/// The highest contiguous sequence number held of each origin's log. An unlisted origin counts as 0, and uses no
/// memory.
public struct VersionVector: Hashable, Sendable, ByteCodable {
  /// The last entry of each log that has one, ascending by origin.
  public private(set) var ends: [Dot] = []

  /// - Parameter sequences: by place in the register of origins.
  public init(_ sequences: [UInt64] = []) {
    for (index, sequence) in sequences.enumerated() where sequence > 0 {
      ends.append(Dot(origin: OriginIndex(UInt32(index)), sequence: sequence))
    }
  }

  /// By place in the register of origins, without trailing zeros.
  /// - Complexity: O(origins).
  public var sequences: [UInt64] {
    var sequences = [UInt64](repeating: 0, count: ends.last.map { $0.origin.int + 1 } ?? 0)
    for end in ends { sequences[end.origin.int] = end.sequence }
    return sequences
  }

  /// The position in `ends` that an origin has, or would have.
  @inline(__always) private func position(of origin: OriginIndex) -> Int {
    if origin.int < ends.count, ends[origin.int].origin == origin { return origin.int }
    return ends.leadingCount { $0.origin < origin }
  }

  public subscript(_ origin: OriginIndex) -> UInt64 {
    get {
      let position = position(of: origin)
      return position < ends.count && ends[position].origin == origin ? ends[position].sequence : 0
    }
    set {
      let position = position(of: origin)
      if position < ends.count, ends[position].origin == origin {
        if newValue == 0 { ends.remove(at: position) } else { ends[position].sequence = newValue }
      } else if newValue > 0 {
        ends.insert(Dot(origin: origin, sequence: newValue), at: position)
      }
    }
  }

  public var entries: UInt64 { ends.reduce(0) { $0 &+ $1.sequence } }

  public mutating func merge(_ other: VersionVector) {
    for end in other.ends where end.sequence > self[end.origin] { self[end.origin] = end.sequence }
  }

  /// Sets these origins to 0.
  public mutating func removeAll(where isMeant: (OriginIndex) -> Bool) { ends.removeAll { isMeant($0.origin) } }

  public func covers(_ other: VersionVector) -> Bool { other.ends.allSatisfy { self[$0.origin] >= $0.sequence } }

  /// `SHA-256("rialto.vector.1" ‖ count u32 ‖ sequences u64)`; trailing zeros do not count.
  public func hash(_ sha: SHA256) -> Hash256 {
    let sequences = sequences
    var writer = ByteWriter(reserving: 32 + sequences.count * 8)
    writer.write(Array("rialto.vector.1".utf8))
    writer.writeFixed(UInt32(sequences.count))
    for sequence in sequences { writer.writeFixed(sequence) }
    return sha.hash(writer.bytes)
  }

  public func write(to writer: inout ByteWriter) { writer.writeList(sequences) { $0.writeVarint($1) } }

  public init(from reader: inout ByteReader) throws(CodecError) {
    let count = Int(try reader.readVarint("vector count", max: UInt64(Limits.originsMax)))
    guard count <= reader.remaining else { throw .truncated(field: "vector") }
    var sequences: [UInt64] = []
    sequences.reserveCapacity(count)
    for _ in 0..<count { sequences.append(try reader.readVarint("vector")) }
    if sequences.last == 0 { throw .invalid(field: "vector") }
    self.init(sequences)
  }
}

extension VersionVector {
  /// - Returns: whether the origin's sequence was lower.
  @discardableResult package mutating func raise(_ origin: OriginIndex, to sequence: UInt64) -> Bool {
    guard self[origin] < sequence else { return false }
    self[origin] = sequence
    return true
  }
}
