import EventLog
import Primitives

extension Divergence {
  /// A log whose author has signed two conflicting versions, and the version that each replica now keeps.
  package struct Fork: Sendable {
    /// Which of the two conflicting batches a replica has in its log.
    package enum Kept: Hashable, Sendable {
      case first
      case second
      /// The log ends before it there, or has not come so far.
      case neither
    }

    package var log: ForkedLog
    package var first: CheckedBatch
    package var second: CheckedBatch
    /// The first entry that is not the same in both, and what it is in either.
    package var dot: Dot
    package var entries: Pair<Entry>
    package var left: Kept
    package var right: Kept

    package var versions: [(Kept, CheckedBatch)] { [(.first, first), (.second, second)] }

    /// The author has signed two different batches. Checking this requires no trust in either side.
    package var isProven: Bool { first.isSigned && second.isSigned && first.batch.hash != second.batch.hash }

    /// - Parameters:
    ///   - left: hash of the batch that the left side has there; nil if it has none.
    ///   - right: the same of the right side.
    package init(_ log: ForkedLog, left: Hash256?, right: Hash256?, cluster: Hash256, _ signatures: any Signatures) {
      self.log = log
      first = CheckedBatch(checking: log.first, of: log.origin, cluster: cluster, signatures)
      second = CheckedBatch(checking: log.second, of: log.origin, cluster: cluster, signatures)
      let place = first.firstDifference(from: second)
      dot = Dot(origin: log.origin, sequence: place)
      entries = Pair(first.entry(at: place), second.entry(at: place))
      func kept(_ hash: Hash256?) -> Kept {
        hash == log.first.hash ? .first : hash == log.second.hash ? .second : .neither
      }
      self.left = kept(left)
      self.right = kept(right)
    }
  }
}

extension Divergence.CheckedBatch {
  /// Nil if it has none with that sequence, or cannot be read.
  package func entry(at sequence: UInt64) -> Entry? {
    guard sequence >= batch.firstSequence else { return nil }
    let place = sequence - batch.firstSequence
    return place < UInt64(entries.count) ? entries[Int(place)] : nil
  }

  /// The first sequence at which the two have not the same entry; where they begin, if there is none.
  package func firstDifference(from other: Divergence.CheckedBatch) -> UInt64 {
    let start = min(batch.firstSequence, other.batch.firstSequence)
    // A row's last sequence may be damaged, so count its entries.
    let last = [self, other].map { $0.batch.firstSequence &+ UInt64($0.entries.count) }.max() ?? start
    return (start...max(start, last)).first { entry(at: $0) != other.entry(at: $0) } ?? start
  }
}

/// Logs that were signed twice, and entries that were found to be damaged.
extension DivergenceSearch {
  /// - Returns: whether the two hold different versions of a log.
  mutating func searchForks() async throws -> Bool {
    var known: [ForkedLog] = []
    for source in [left, right] {
      var next = OriginIndex(0)
      while known.count < Self.forksMax {
        let answer = try await ask(source, .fork(from: next))
        guard case .fork(let fork?) = answer else {
          if case .unavailable(let reason) = answer { divergence.remarks.append("\(source.label): \(reason)") }
          break
        }
        let index = known.firstIndex { $0.origin == fork.origin }
        // If a log forks twice, the earlier fork counts.
        if let index, known[index].sequence > fork.sequence { known[index] = fork }
        if let index, known[index].sequence == fork.sequence { known[index].end = known[index].end ?? fork.end }
        if index == nil { known.append(fork) }
        guard fork.origin.int + 1 < Limits.originsMax else { break }
        next = OriginIndex(fork.origin.value + 1)
      }
    }
    var isDivergent = false
    for fork in known.sorted(by: { $0.origin < $1.origin }) {
      let (mine, theirs) = try await ask(.batch(fork.origin, sequence: fork.sequence))
      guard case .batch(let one) = mine, case .batch(let other) = theirs else {
        divergence.remarks.append("a forked log cannot be read: \(Self.reasons(mine, theirs))")
        continue
      }
      let noted = Divergence.Fork(
        fork, left: one?.hash, right: other?.hash, cluster: divergence.left.cluster, signatures)
      guard noted.isProven else {
        divergence.remarks.append("the reported fork in the log of origin \(fork.origin) proves nothing")
        continue
      }
      divergence.forks.append(noted)
      guard !isDivergent, let one, let other, one.hash != other.hash else { continue }
      // A node may replace its version at any moment. The verdict must be about the versions that the report shows.
      guard let difference = try await compare(one, other, of: fork.origin, at: fork.sequence) else { continue }
      note(difference)
      isDivergent = true
    }
    return isDivergent
  }

  private static let forksMax = 64

  /// Entries of which one side has said that they are, or were, damaged in its log.
  /// - Returns: whether one of them differs.
  mutating func searchSuspects() async throws -> Bool {
    for dot in options.suspects {
      if try await note(at: dot) { return true }
    }
    return false
  }

  /// Compares the batches that hold an entry; what differs is the first difference.
  private mutating func note(at dot: Dot) async throws -> Bool {
    guard let difference = try await compareBatches(of: dot.origin, at: dot.sequence),
      difference.batches.left?.batch != difference.batches.right?.batch
    else { return false }
    note(difference)
    return true
  }
}
