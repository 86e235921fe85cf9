import EventLog
import Primitives

/// A range of one log whose rows a fault has corrupted.
struct DamagedRows: Hashable, Sendable {
  var origin: OriginIndex
  /// First and last sequence.
  var first, last: UInt64
}

extension SimulatedDisk {
  /// The origin and position of row number `choice`, counted through all logs; nil if there are no rows.
  private func row(_ choice: (_ total: UInt64) -> UInt64) -> (origin: Int, place: Int)? {
    let total = logs.reduce(0) { $0 + $1.count }
    guard total > 0 else { return nil }
    var (origin, place) = (0, Int(choice(UInt64(total))))
    while place >= logs[origin].count {
      place -= logs[origin].count
      origin += 1
    }
    return (origin, place)
  }

  /// Flips one bit of a stored batch that `choice` names; nil if there is none.
  /// - Returns: the origin whose log is damaged, and from which sequence.
  func flipBit(_ choice: UInt64) -> (origin: Int, sequence: UInt64)? {
    guard let (origin, place) = row({ choice % $0 }) else { return nil }
    let byte = Int((choice >> 20) % UInt64(logs[origin][place].bytes.count))
    logs[origin][place].bytes[byte] ^= 1 << UInt8(choice >> 40 & 7)
    return (origin, logs[origin][place].firstSequence)
  }

  /// Damages neighbouring rows under a running process, like a bad sector or a lost page: bits flip, rows vanish,
  /// or both.
  /// - Parameter choice: decides where, how many, and how; a third of the time in all logs that were written then.
  /// - Returns: the damaged range of each log.
  func damageRows(_ choice: UInt64) -> [DamagedRows] {
    var generator = SeededGenerator(seed: choice)
    guard let (origin, index) = row({ generator.below($0) }) else { return [] }
    let count = min([1, 2, 3, 8, 40, Int.max][generator.pick(0...5)], logs[origin].count - index)
    let (first, last) = (logs[origin][index].firstStamp, logs[origin][index + count - 1].firstStamp)
    let isPage = generator.chance(1, of: 3)
    let share = [0, 50, 100][generator.pick(0...2)] as UInt64
    return (isPage ? Array(logs.indices) : [origin]).compactMap { origin in
      let places = logs[origin].indices.filter { (first...last).contains(logs[origin][$0].firstStamp) }
      guard let begin = places.first, let end = places.last else { return nil }
      let damaged = DamagedRows(
        origin: OriginIndex(UInt32(origin)), first: logs[origin][begin].firstSequence,
        last: logs[origin][end].lastSequence)
      for index in places.reversed() {
        // The last row stays: it says how much there is.
        if index + 1 < logs[origin].count, generator.chance(share, of: 100) {
          logs[origin].remove(at: index)
        } else {
          alter(index, of: origin, &generator)
        }
      }
      return damaged
    }
  }

  private func alter(_ index: Int, of origin: Int, _ generator: inout SeededGenerator) {
    if generator.chance(1, of: 4) {
      logs[origin][index].hash?.word1 ^= 1 << generator.below(64)
    } else {
      let byte = Int(generator.below(UInt64(logs[origin][index].bytes.count)))
      logs[origin][index].bytes[byte] ^= 1 << UInt8(generator.below(8))
    }
  }

  /// Whether the damaged range is intact again. Rows that are no longer kept count as intact.
  func isIntact(_ damaged: DamagedRows, chainStart: Hash256) -> Bool {
    guard damaged.origin.int < logs.count else { return true }
    var head = base(of: damaged.origin)?.head ?? Head(sequence: 0, hash: chainStart)
    for row in logs[damaged.origin.int] where head.sequence < damaged.last {
      if row.lastSequence >= damaged.first {
        if row.firstSequence == head.sequence + 1 {
          guard HashChain.link(previous: head.hash, bytes: row.bytes, sha) == row.hash else { return false }
        } else if row.firstSequence > damaged.first {
          return false
        }
      }
      head = Head(sequence: row.lastSequence, hash: row.hash ?? .zero)
    }
    return true
  }

  /// Flips a bit of the newest snapshot.
  /// - Returns: its number; nil if there is none.
  func flipSnapshotBit(_ choice: UInt64) -> UInt64? {
    guard let newest = storedSnapshots.last, let last = newest.pieces.last else { return nil }
    var pieces = newest.pieces
    pieces[pieces.count - 1][Int(choice % UInt64(last.count))] ^= 1 << UInt8(choice >> 40 & 7)
    storedSnapshots[storedSnapshots.count - 1] = Snapshot(info: newest.info, bases: newest.bases, pieces: pieces)
    return newest.info.number
  }
}

extension SimulatedDisk {
  /// The argument that makes `flipBit` choose the batch with an entry, and a bit somewhere in it.
  package func choice(of dot: Dot) -> UInt64? {
    guard dot.origin.int < logs.count,
      let row = logs[dot.origin.int].firstIndex(where: {
        $0.firstSequence <= dot.sequence && dot.sequence <= $0.lastSequence
      })
    else { return nil }
    let place = UInt64(logs[..<dot.origin.int].reduce(0) { $0 + $1.count } + row)
    return place + (UInt64(logs.reduce(0) { $0 + $1.count }) * 5) << 20
  }
}
