import EventLog
import Primitives

/// Finds the first difference between two replicas: the checkpoint, then the entry or fill, then the level and order.
///
/// The search sends the same queries to both replicas, and each pair of answers narrows a range sixteenfold. So the
/// number of queries grows with the logarithm of the history's length. The search compares only data that is final on
/// both replicas, so tentative entries never count as a difference.
///
/// It compares these things, in this order:
/// ```
/// checkpoints   the hashes of retained checkpoints, until two that both replicas have enclose the first difference
/// forks         the logs that are known to have two signed versions, and which version each replica has
/// logs          the logs with entries in that range, or all logs if only the bytes on a disk are available:
///               the batch at which the hash chains diverge, and its bytes, hash and signature on both replicas
/// fills         if the logs are equal: prefixes of the history tables
/// book          if the fills are equal too: instrument, queue, level and order, at one point of both histories
/// ledger        at the same point: instruments' terms, transfers, balances, cancel-afters, supplies
/// ```
///
/// It trusts neither replica, and checks every signature itself. If a difference vanishes while it is narrowed down,
/// the search starts again, so there are no false positives. A difference that keeps changing is `undetermined`.
package struct DivergenceSearch: Sendable {
  let left: any ReplicaSource
  let right: any ReplicaSource
  let options: Options
  let signatures: any Signatures
  var divergence: Divergence
  /// A book could not be compared. The replicas then do not count as equal, even if nothing else differs.
  var isBookUnknown = false
  /// Set once running nodes must copy more of their large books than they did at first.
  var closerHashing: BookHashing?

  package struct Options: Sendable {
    /// Recomputes the hashes of logs and books from the data, instead of trusting the stored hashes. This finds at once
    /// the damage that a running node's scrubber would find later. The cost grows with the history.
    package var isDeep = false
    /// Running nodes with at most this many final entries recompute the hashes of their logs in any case.
    package var rehashedEntriesMax: UInt64 = 0
    /// If false, running nodes compare their books only if they are at the same point now.
    package var awaitsBooks = true
    /// Looks past a known difference of the stored logs.
    package var skipsLogs = false
    /// Running nodes compare their books at a future timestamp. The first attempt chooses one this far ahead.
    package var leadMilliseconds: UInt64 = 40
    package var attemptsMax = 6
    /// Entries that a node has found to be damaged in its log: they are compared first.
    package var suspects: [Dot] = []
    package init() {}
  }

  var isDeep: Bool { options.isDeep || hasStored }
  var rehashesLogs: Bool {
    isDeep || max(divergence.left.finalEntries, divergence.right.finalEntries) < options.rehashedEntriesMax
  }
  var hasStored: Bool { left.isStored || right.isStored }

  /// - Parameter signatures: checks authors' signatures.
  /// - Throws: any error of a source; `SearchError` if an answer does not match its query.
  package static func run(
    _ left: any ReplicaSource, _ right: any ReplicaSource, signatures: any Signatures, options: Options = Options()
  ) async throws -> Divergence {
    var cost = SearchCost()
    let (first, second) = try await ask(left, right, .overview, &cost)
    guard case .overview(let mine) = first, case .overview(let theirs) = second else {
      throw SearchError("no overview came from \(left.label) or \(right.label): \(reasons(first, second))")
    }
    var search = DivergenceSearch(
      left: left, right: right, options: options, signatures: signatures,
      divergence: Divergence(left: mine, right: theirs, cost: cost))
    try await search.search()
    try await search.correctAgreed()
    return search.divergence
  }

  private mutating func search() async throws {
    guard divergence.left.cluster == divergence.right.cluster else {
      divergence.verdict = .undetermined
      divergence.remarks.append("they belong to two clusters: \(left.label) and \(right.label) share no history")
      return
    }
    let range = try await searchCheckpoints()
    if !options.skipsLogs {
      if try await searchForks() { return }
      if try await searchSuspects() { return }
      if try await searchLogs(range) { return }
    }
    if try await searchFills(range) { return try await searchBookBesidesFill() }
    if try await searchBooks() { return try await searchLaterFill(range) }
    if let differing = divergence.differing {
      // Nothing of what is there now shows what it was.
      divergence.verdict = .divergent
      divergence.cause = .sameLog
      divergence.checkpoint = differing.left?.number
      divergence.remarks.append(
        "only the checkpoints differ, in \(differingParts(differing)); the stored data is the same now")
      return try await searchLaterFill(range)
    }
    if isBookUnknown {
      divergence.verdict = .undetermined
      return
    }
    let isBehind =
      divergence.left.finalVector != divergence.right.finalVector
      || divergence.left.checkpoint?.number != divergence.right.checkpoint?.number
    divergence.cause = isBehind ? .onlyLag : nil
  }

  /// A different fill is either the fault itself, or the effect of a different book.
  private mutating func searchBookBesidesFill() async throws {
    guard !hasStored else { return }
    var search = self
    if try await search.searchBooks() { divergence.bookBesidesFill = search.divergence.book }
    divergence.cost = search.divergence.cost
  }

  /// The first differing checkpoint may have equal fills, while later ones differ.
  private mutating func searchLaterFill(_ range: Range) async throws {
    guard !hasStored, divergence.differing != nil else { return }
    var search = self
    search.divergence.differing = nil
    if try await search.searchFills(range) { divergence.laterFill = search.divergence.fill }
    divergence.cost = search.divergence.cost
  }

  /// Names the parts in which two checkpoints differ.
  func differingParts(_ pair: Divergence.Pair<Checkpoint>) -> String {
    guard let left = pair.left, let right = pair.right else { return "a checkpoint" }
    var parts: [String] = []
    if left.logHash != right.logHash { parts.append("log hash") }
    if left.fillsHash != right.fillsHash || left.fills != right.fills { parts.append("fills hash") }
    if left.bookHash != right.bookHash { parts.append("book hash") }
    return parts.isEmpty ? "the history before" : parts.joined(separator: " and ")
  }

  // MARK: Checkpoints

  /// The range of timestamps that contains the first difference, according to the checkpoints.
  struct Range {
    /// Everything before is the same as it was derived; zero if nothing is known.
    var after: Stamp
    /// Fills before.
    var fillsAfter: UInt64
    var through: Stamp
  }

  /// Narrows (newest that agrees, first that differs) until nobody keeps one in between.
  private mutating func searchCheckpoints() async throws -> Range {
    let final = min(divergence.left.finalStamp, divergence.right.finalStamp)
    var range = Range(after: .zero, fillsAfter: 0, through: final)
    var low: UInt64 = 0
    // The highest that both may have; first that alone is asked for.
    let newest = min(divergence.left.checkpoint?.number ?? 0, divergence.right.checkpoint?.number ?? 0)
    guard newest > 0 else { return range }
    var high = newest
    var differing: UInt64?
    let (ahead, behind) = byReach
    while low < high {
      let width = high - low
      let first = try await ask(ahead, .checkpoints(after: low, through: high))
      guard case .checkpoints(let names) = first else {
        divergence.remarks.append("checkpoints cannot be compared: \(Self.reasons(first))")
        break
      }
      if names.isEmpty { break }
      let second = try await ask(behind, .checkpointHashes(names.map(\.number)))
      guard case .checkpointHashes(let hashes) = second, hashes.count == names.count else {
        divergence.remarks.append("checkpoints cannot be compared: \(Self.reasons(second))")
        break
      }
      let index = names.indices.first { hashes[$0] != nil && hashes[$0] != names[$0].hash }
      if let equal = names.indices.last(where: { $0 < index ?? names.count && hashes[$0] == names[$0].hash }) {
        divergence.agreed = names[equal]
        low = names[equal].number
      }
      guard let index else { break }
      differing = names[index].number
      high = names[index].number
      // All that is kept in between has been looked at.
      if names.count < ComparisonQuery.partsMax || high - low >= width { break }
    }
    if let agreed = divergence.agreed {
      range.after = Checkpoint.lastStamp(agreed.number)
      if case .checkpoint(let checkpoint?) = try await ask(left, .checkpoint(agreed.number)) {
        range.fillsAfter = checkpoint.fills
      }
    }
    if let differing {
      let (mine, theirs) = try await ask(.checkpoint(differing))
      if case .checkpoint(let one) = mine, case .checkpoint(let other) = theirs {
        divergence.differing = Divergence.Pair(one, other)
      }
      range.through = min(final, Checkpoint.lastStamp(differing))
    }
    return range
  }

  /// The side that is ahead keeps fewer old checkpoints, and the other side has all of those.
  private var byReach: (ahead: any ReplicaSource, behind: any ReplicaSource) {
    let isLeftAhead = divergence.left.checkpoint?.number ?? 0 >= divergence.right.checkpoint?.number ?? 0
    return isLeftAhead ? (left, right) : (right, left)
  }

  /// Checkpoints cover the entries as they were applied. Stored entries may differ long before the newest equal
  /// checkpoint; the two then agree only up to the checkpoint before that difference.
  private mutating func correctAgreed() async throws {
    guard divergence.entry != nil || divergence.fill != nil, let agreed = divergence.agreed,
      let number = divergence.checkpoint, number <= agreed.number
    else { return }
    divergence.agreed = nil
    let (ahead, behind) = byReach
    guard number > 1,
      case .checkpoints(let names) = try await ask(ahead, .checkpoints(after: 0, through: number - 1)), !names.isEmpty,
      case .checkpointHashes(let hashes) = try await ask(behind, .checkpointHashes(names.map(\.number))),
      hashes.count == names.count
    else { return }
    divergence.agreed = names.indices.last { hashes[$0] == names[$0].hash }.map { names[$0] }
  }

  // MARK: Asking

  mutating func ask(_ query: ComparisonQuery) async throws -> (Answer, Answer) {
    try await Self.ask(left, right, query, &divergence.cost)
  }

  mutating func ask(_ source: any ReplicaSource, _ query: ComparisonQuery) async throws -> Answer {
    let answer = try await source.ask(query)
    divergence.cost.exchanges += 1
    divergence.cost.bytes += query.bytes.count + answer.bytes.count
    return answer
  }

  private static func ask(
    _ left: any ReplicaSource, _ right: any ReplicaSource, _ query: ComparisonQuery, _ cost: inout SearchCost
  ) async throws -> (Answer, Answer) {
    async let first = left.ask(query)
    async let second = right.ask(query)
    let answers = (try await first, try await second)
    cost.exchanges += 2
    cost.bytes += 2 * query.bytes.count + answers.0.bytes.count + answers.1.bytes.count
    return answers
  }

  static func reasons(_ answers: Answer...) -> String {
    let texts = answers.compactMap { if case .unavailable(let text) = $0 { text } else { nil } }
    return texts.isEmpty ? "the answer does not match the query" : texts.joined(separator: "; ")
  }

  /// At most `ComparisonQuery.partsMax` numbers in (after, through], evenly spread, the last one `through`.
  static func spread(after: UInt64, through: UInt64, parts: Int = ComparisonQuery.partsMax) -> [UInt64] {
    let width = through - after
    guard width > UInt64(parts) else { return width == 0 ? [] : Array(after + 1...through) }
    return (1...parts).map { after + UInt64(UInt128(width) * UInt128($0) / UInt128(parts)) }
  }
}
