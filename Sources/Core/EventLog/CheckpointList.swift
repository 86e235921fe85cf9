import Primitives

/// The checkpoints that a replica retains: all recent ones, and older ones at intervals that grow with their age.
///
/// Two replicas use bisection to find the first checkpoint at which they differ, so they must retain the same
/// checkpoints. The selection therefore depends only on the checkpoint numbers, not on restarts or on when a checkpoint
/// was closed.
///
/// ```
/// age  a = newest - number
/// kept if it is one of the newest `recentMax`, or the newest of its block of 2^j numbers, 2^j · 8 ≤ a < 2^j · 16
/// ```
/// Blocks begin at multiples of their size, so the newest checkpoint of a block is also the newest of its half. When
/// two blocks merge, the rule therefore never needs a checkpoint that was already evicted. For the same reason, a
/// lagging replica has every checkpoint, up to its own newest, that a replica ahead of it still retains.
public struct CheckpointList: Hashable, Sendable {
  /// How many of the newest are all kept.
  public static let recentMax = 64
  /// Blocks that an age's octave has, as a power of two.
  private static let blocksPerOctaveLog2 = 3

  /// The result of looking up a checkpoint number.
  public enum Finding: Equatable, Sendable {
    case kept(Checkpoint)
    /// That second held nothing.
    case never
    case notYet
    /// It may have been dropped.
    case dropped
  }

  public private(set) var kept: [Checkpoint] = []
  /// Numbers from this one on are all known.
  private var allKnownFrom: UInt64 = 0

  public init() {}

  public var newest: Checkpoint? { kept.last }

  /// Adds a checkpoint and drops what has become too old.
  /// - Precondition: later than the newest.
  /// - Complexity: O(kept), which is O(log of the time span).
  public mutating func append(_ checkpoint: Checkpoint) {
    precondition(checkpoint.number > newest?.number ?? 0, "checkpoints are closed in order")
    kept.append(checkpoint)
    guard kept.count > Self.recentMax else { return }
    let keeps = Set(Self.thinned(kept.map(\.number)))
    kept.removeAll { !keeps.contains($0.number) }
    // Below these something may have been dropped.
    allKnownFrom = kept[max(0, kept.count - Self.recentMax)].number
  }

  /// Which of some numbers are kept, the last of them being the newest.
  /// - Parameter numbers: rising.
  /// - Complexity: O(numbers).
  public static func thinned(_ numbers: [UInt64]) -> [UInt64] {
    guard let newest = numbers.last, numbers.count > recentMax else { return numbers }
    let recent = numbers.count - recentMax
    var kept: [UInt64] = []
    for index in 0..<recent {
      let age = newest - numbers[index]
      let octave = 63 - age.leadingZeroBitCount
      let block = UInt64(max(0, octave - blocksPerOctaveLog2))
      if numbers[index] >> block != numbers[index + 1] >> block { kept.append(numbers[index]) }
    }
    return kept + numbers[recent...]
  }

  /// ```
  /// all known from varint, count varint, each checkpoint
  /// ```
  public func write(to writer: inout ByteWriter) {
    writer.writeVarint(allKnownFrom)
    writer.writeList(kept) { $1.write(to: &$0) }
  }

  /// - Throws: also for a list that `append` would not have led to.
  public init(from reader: inout ByteReader, _ sha: SHA256) throws(CodecError) {
    allKnownFrom = try reader.readVarint("checkpoints known")
    let count = try reader.readVarint("checkpoints", max: UInt64(reader.remaining))
    for _ in 0..<count {
      let checkpoint = try Checkpoint(from: &reader, sha)
      if let last = kept.last, checkpoint.number <= last.number || checkpoint.fills < last.fills {
        throw .invalid(field: "checkpoints")
      }
      kept.append(checkpoint)
    }
    let numbers = kept.map(\.number)
    let isWhole = allKnownFrom == 0 && kept.count <= Self.recentMax
    guard isWhole || kept.count >= Self.recentMax && allKnownFrom == numbers[kept.count - Self.recentMax],
      Self.thinned(numbers) == numbers
    else { throw .invalid(field: "checkpoints") }
  }

  /// - Complexity: O(log kept).
  public func find(_ number: UInt64) -> Finding {
    guard let newest, number <= newest.number else { return .notYet }
    let index = kept.indices.firstInOrder { kept[$0].number >= number }
    if index < kept.count, kept[index].number == number { return .kept(kept[index]) }
    return number >= allKnownFrom ? .never : .dropped
  }

  public func recent(_ count: Int) -> [Checkpoint] { kept.suffix(count).reversed() }
}
