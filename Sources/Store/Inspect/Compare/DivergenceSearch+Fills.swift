import EventLog
import OrderBook
import Primitives

/// The first fill in which two histories of the same log differ.
extension DivergenceSearch {
  /// - Returns: whether a difference was found.
  mutating func searchFills(_ range: Range) async throws -> Bool {
    // Compare only the fills that both have stored: a running node's tables lag behind its log.
    var end = min(divergence.left.fills, divergence.right.fills)
    var isCertain = divergence.left.tables == divergence.right.tables
    if let differing = divergence.differing, let one = differing.left, let other = differing.right {
      if one.fills == other.fills && one.fillsHash == other.fillsHash && !isDeep { return false }
      // Far behind its log a node's table does not say which fill it is.
      guard hasStored || divergence.left.fills >= one.fills && divergence.right.fills >= other.fills else {
        divergence.remarks.append("the fill tables have not caught up yet: compare again")
        return false
      }
      // Fills after that checkpoint may be missing only by lag.
      if end < max(one.fills, other.fills) { isCertain = true }
      end = min(end, max(one.fills, other.fills))
    } else if !isDeep {
      // Equal checkpoints say that the fills before are the same.
      if range.fillsAfter >= end { return false }
    }
    let skipped = try await fillsBeforeSnapshots()
    var low = max(skipped, isDeep ? 0 : range.fillsAfter)
    var high = end
    var hasDifference = false
    while low < high {
      let numbers = Self.spread(after: low, through: high)
      let (mine, theirs) = try await ask(.fillHashes(after: low, at: numbers))
      guard case .fillHashes(let one) = mine, case .fillHashes(let other) = theirs, one.count == numbers.count,
        other.count == numbers.count
      else {
        divergence.remarks.append("fills cannot be compared: \(Self.reasons(mine, theirs))")
        return false
      }
      guard let part = one.indices.first(where: { one[$0] != other[$0] }) else { break }
      hasDifference = true
      if part > 0 { low = numbers[part - 1] }
      high = numbers[part]
      if low + 1 >= high { break }
    }
    if !hasDifference {
      // One has fills beyond the end of the other, and both have taken the same entries into account.
      guard isCertain, divergence.left.fills != divergence.right.fills else { return false }
      guard max(divergence.left.fills, divergence.right.fills) > skipped else { return false }
      high = max(skipped, min(divergence.left.fills, divergence.right.fills)) + 1
    }
    let (mine, theirs) = try await ask(.fills(from: high, count: ComparisonQuery.partsMax))
    guard case .fills(let one) = mine, case .fills(let other) = theirs else {
      divergence.remarks.append("fills cannot be compared: \(Self.reasons(mine, theirs))")
      return false
    }
    try await note(high, one, other)
    return true
  }

  /// How many of the oldest fills cannot be compared: a node has dropped them, or started from a snapshot.
  private mutating func fillsBeforeSnapshots() async throws -> UInt64 {
    var skipped: UInt64 = 0
    let sides = [(left, divergence.left, right, divergence.right), (right, divergence.right, left, divergence.left)]
    for (source, mine, other, theirs) in sides where mine.logBegins > .zero {
      guard case .fills(let oldest) = try await ask(source, .fills(from: 1, count: 1)) else { continue }
      // A file with an empty table does not say how many fills came before.
      let last = oldest.first.map { max($0.number, 1) - 1 } ?? (mine.fills > 0 ? mine.fills : theirs.fills)
      guard last > skipped, case .fills(let known) = try await ask(other, .fills(from: last, count: 1)) else {
        continue
      }
      // No snapshot explains the loss of a fill whose entry is still in the log.
      if let fill = known.first, fill.number == last, fill.stamp > mine.logBegins { continue }
      skipped = last
    }
    if skipped > 0 {
      divergence.remarks.append("fills up to number \(skipped) are not compared: a node's history begins later")
    }
    return skipped
  }

  /// - Parameters:
  ///   - number: of the first fill that differs.
  ///   - one: what the left side has from there on, the first few.
  private mutating func note(_ number: UInt64, _ one: [StoredFill], _ other: [StoredFill]) async throws {
    divergence.verdict = .divergent
    let stamps = [one.first?.stamp, other.first?.stamp].compactMap { $0 }
    divergence.checkpoint = stamps.min().map { Checkpoint.number(closing: $0) }
    var difference = Divergence.FillDifference(number: number, fills: Divergence.Pair(one.first, other.first))
    let culprit = try await culprit(at: number, one.first, other.first)
    let (left, right) = (self.left.label, self.right.label)
    // Where all that follows is alike but for one fill, one side lacks it, or the other one has one too many.
    var (isMoreLeft, isMoreRight) = (other.isEmpty, one.isEmpty)
    // A row may be gone, and those after it have kept their numbers.
    let isGap = !isMoreLeft && !isMoreRight && (one[0].number == number) != (other[0].number == number)
    if isGap { (isMoreLeft, isMoreRight) = (one[0].number == number, other[0].number == number) }
    if !isMoreLeft, !isMoreRight {
      isMoreLeft = try await hasOneMore(isLeft: true, at: number, one, other)
      if !isMoreLeft { isMoreRight = try await hasOneMore(isLeft: false, at: number, other, one) }
    }
    if isMoreLeft || isMoreRight {
      let (having, lacking) = isMoreLeft ? (left, right) : (right, left)
      let haver = isMoreLeft ? Divergence.Culprit.left : .right
      if isMoreLeft { difference.fills.right = nil } else { difference.fills.left = nil }
      if culprit == haver {
        divergence.cause = .extra
        divergence.culprit = haver
        divergence.remarks.append(
          "\(having) has a fill that does not follow from the log, which is the same on both sides")
      } else {
        divergence.cause = .missing
        divergence.culprit = isMoreLeft ? .right : .left
        let rest = isGap ? "the next has kept its number" : "\(hasStored ? "the others" : "the next ones") are equal"
        divergence.remarks.append("\(lacking) lacks a fill that \(having) has; \(rest)")
      }
    } else {
      divergence.cause = .sameLog
      divergence.culprit = culprit
      let contents = (one.prefix(2).map(\.content), other.prefix(2).map(\.content))
      if contents.0.count == 2, contents.0 == contents.1.reversed() {
        divergence.remarks.append("the fills \(number) and \(number + 1) are the same two, in another order")
      }
      if let culprit {
        divergence.remarks.append(
          "the table of \(culprit == .left ? left : right) does not match the log, which is the same on both sides")
      }
    }
    divergence.fill = difference
  }

  /// Whose fill is not the one that follows from the log; nil if no directory is at hand that could say.
  private mutating func culprit(
    at number: UInt64, _ one: StoredFill?, _ other: StoredFill?
  ) async throws -> Divergence.Culprit? {
    for source in [left, right] where source.isStored {
      guard case .derivedFills(let fills) = try await ask(source, .derivedFills(from: number, count: 1)) else {
        continue
      }
      let derived = fills.first?.content
      if derived == one?.content { return .right }
      return derived == other?.content ? .left : nil
    }
    return nil
  }

  /// Whether the fills of one side after a number are those of the other one from that number on.
  /// - Parameters:
  ///   - having: what the one side has from there on, the first few.
  ///   - lacking: the same of the other side.
  private mutating func hasOneMore(
    isLeft: Bool, at number: UInt64, _ having: [StoredFill], _ lacking: [StoredFill]
  ) async throws -> Bool {
    let few = min(having.count - 1, lacking.count)
    guard few > 0, having.dropFirst().prefix(few).map(\.content) == lacking.prefix(few).map(\.content) else {
      return false
    }
    // A running node would have to go through all that follow; the next few say as much.
    guard hasStored else { return true }
    let (one, other) = isLeft ? (left, right) : (right, left)
    let ends = (divergence.left.fills, divergence.right.fills)
    let (mine, theirs) = isLeft ? ends : (ends.1, ends.0)
    guard mine > number, theirs >= number else { return false }
    let count = min(mine - number, theirs - number + 1)
    if divergence.left.tables == divergence.right.tables, mine != theirs + 1 { return false }
    guard
      case .fillHashes(let first) = try await ask(one, .fillHashes(after: number, at: [number + count])),
      case .fillHashes(let second) = try await ask(other, .fillHashes(after: number - 1, at: [number - 1 + count]))
    else { return false }
    return first == second && first.first != .some(nil)
  }
}
