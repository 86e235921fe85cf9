import EventLog
import Primitives

/// The first entry in which two logs differ.
extension DivergenceSearch {
  /// How many origins' logs are searched for their first difference. If more differ, the result only says so.
  private static let originsMax = 8

  /// - Returns: whether a difference was found.
  mutating func searchLogs(_ range: Range) async throws -> Bool {
    if !rehashesLogs, options.rehashedEntriesMax > 0 {
      divergence.remarks.append("the log is long, so only its stored hashes were compared; --deep reads it")
    }
    // Where nothing but stored bytes is at hand, an old entry may be another one than that which was applied.
    var after = rehashesLogs ? .zero : range.after
    after = max(after, max(divergence.left.logBegins, divergence.right.logBegins))
    // With a difference before the newest checkpoint, what lies beyond it is of no interest.
    let through = rehashesLogs ? min(divergence.left.finalStamp, divergence.right.finalStamp) : range.through
    guard after < through else { return false }
    var differing: [OriginIndex] = []
    // Logs may change between two queries. A real difference shows in every attempt.
    for _ in 1...options.attemptsMax {
      let (mine, theirs) = try await ask(.heads(after: after, through: through, isDeep: rehashesLogs))
      guard case .heads(let one) = mine, case .heads(let other) = theirs else {
        divergence.verdict = .undetermined
        divergence.remarks.append("the logs cannot be compared: \(Self.reasons(mine, theirs))")
        return true
      }
      differing = Set(one.map(\.origin) + other.map(\.origin)).sorted().filter { origin in
        one.first { $0.origin == origin } != other.first { $0.origin == origin }
      }
      if differing.isEmpty { return false }
      guard let found = try await firstDifference(in: differing, one, other),
        var difference = try await lasting(found)
      else { continue }
      let begins = try await currentLogBeginning()
      let isLacking = difference.batches.left == nil || difference.batches.right == nil
      guard !isLacking || begins <= after || difference.key.stamp > begins else {
        after = begins
        if after < through { continue }
        return false
      }
      difference.otherOrigins = differing.filter { $0 != difference.dot.origin }
      note(difference)
      return true
    }
    divergence.verdict = .undetermined
    divergence.remarks.append(
      "the logs of \(differing.count) origins differ, and changed while they were compared: try again")
    return true
  }

  /// A running node with snapshots may have dropped old batches since its overview.
  private mutating func currentLogBeginning() async throws -> Stamp {
    var begins = Stamp.zero
    for (source, first) in [(left, divergence.left), (right, divergence.right)] {
      guard first.isRunning, !first.snapshots.isEmpty else { continue }
      if case .overview(let overview) = try await ask(source, .overview) { begins = max(begins, overview.logBegins) }
    }
    return begins
  }

  private mutating func firstDifference(
    in differing: [OriginIndex], _ one: [LogPosition], _ other: [LogPosition]
  ) async throws -> Divergence.EntryDifference? {
    var first: Divergence.EntryDifference?
    for origin in differing.prefix(Self.originsMax) {
      let heads = [one, other].map { heads in heads.first { $0.origin == origin } }
      let starts = heads.compactMap { $0?.firstSequence }
      let end = heads.compactMap { $0?.lastSequence }.max() ?? 0
      guard let difference = try await searchLog(of: origin, through: end, starts: starts) else { continue }
      if first.map({ difference.key < $0.key }) ?? true { first = difference }
    }
    return first
  }

  /// Asks running nodes again for a batch that one of them lacks, and for nothing else: what is final is on the disk of
  /// either, though perhaps a moment later.
  /// - Returns: what differs then; nil if nothing does.
  private mutating func lasting(
    _ difference: Divergence.EntryDifference
  ) async throws -> Divergence.EntryDifference? {
    var newest = difference
    for _ in 1..<options.attemptsMax {
      if hasStored || newest.batches.left != nil && newest.batches.right != nil { break }
      guard let again = try await compareBatches(of: newest.dot.origin, at: newest.dot.sequence) else { return nil }
      newest = again
    }
    return newest
  }

  /// This is the first difference.
  mutating func note(_ difference: Divergence.EntryDifference) {
    divergence.entry = difference
    divergence.verdict = .divergent
    let stamp = difference.key.stamp
    divergence.checkpoint = stamp == .zero ? nil : Checkpoint.number(closing: stamp)
    judge(difference)
  }

  /// Narrows (last that is the same, first that is not] to one batch.
  private mutating func searchLog(
    of origin: OriginIndex, through end: UInt64, starts: [UInt64]
  ) async throws -> Divergence.EntryDifference? {
    // Both are the same up to the batch before the first that lies in the range.
    var low = max(starts.min() ?? 1, 1) - 1
    var high = end
    var chain = rehashesLogs ? Chain.derived : .stored
    while low < high {
      let sequences = Self.spread(after: low, through: high)
      let (mine, theirs) = try await ask(.places(origin, after: low, chain, at: sequences))
      guard case .places(let one) = mine, case .places(let other) = theirs, one.count == sequences.count,
        other.count == sequences.count
      else { throw SearchError("the log of origin \(origin) cannot be read: \(Self.reasons(mine, theirs))") }
      guard let part = one.indices.first(where: { one[$0] != other[$0] }) else { return nil }
      if part > 0 {
        // Both have the same up to here, or both lack it.
        low = max(low, one[part - 1]?.lastSequence ?? sequences[part - 1])
        if rehashesLogs, let same = one[part - 1] { chain = .derivedAfter(same.hash) }
      }
      high = sequences[part]
      let begins = [one[part], other[part]].compactMap { $0?.firstSequence }
      if low + 1 >= high || begins.contains(where: { $0 <= low + 1 }) { break }
    }
    return try await compareBatches(of: origin, at: low + 1)
  }

  /// - Returns: nil if neither has it.
  mutating func compareBatches(
    of origin: OriginIndex, at sequence: UInt64
  ) async throws -> Divergence.EntryDifference? {
    let (mine, theirs) = try await ask(.batch(origin, sequence: sequence))
    guard case .batch(let one) = mine, case .batch(let other) = theirs else {
      throw SearchError("a batch of origin \(origin) cannot be read: \(Self.reasons(mine, theirs))")
    }
    return try await compare(one, other, of: origin, at: sequence)
  }

  /// As `compareBatches`, of batches that have been read already.
  mutating func compare(
    _ one: StoredBatch?, _ other: StoredBatch?, of origin: OriginIndex, at sequence: UInt64
  ) async throws -> Divergence.EntryDifference? {
    guard one != nil || other != nil else { return nil }
    let cluster = divergence.left.cluster
    var left = one.map { Divergence.CheckedBatch(checking: $0, of: origin, cluster: cluster, signatures) }
    var right = other.map { Divergence.CheckedBatch(checking: $0, of: origin, cluster: cluster, signatures) }
    if rehashesLogs, one?.sealed.bytes == other?.sealed.bytes {
      // Then it is what stands beside the bytes.
      let (mine, theirs) = try await ask(.rowStamps(origin, sequence: sequence))
      if case .rowStamps(let stamps) = mine { left?.stamps = stamps }
      if case .rowStamps(let stamps) = theirs { right?.stamps = stamps }
    }
    // A node that runs may have put it right since.
    if !hasStored, one == other, left?.stamps == right?.stamps { return nil }
    let place =
      if let left, let right { left.firstDifference(from: right) } else { (one ?? other)?.firstSequence ?? sequence }
    return Divergence.EntryDifference(
      dot: Dot(origin: origin, sequence: place), author: (one ?? other)?.name ?? "",
      entries: Divergence.Pair(left?.entry(at: place), right?.entry(at: place)),
      batches: Divergence.Pair(left, right))
  }

  /// Blames the side whose batch the author did not sign.
  private mutating func judge(_ difference: Divergence.EntryDifference) {
    switch (difference.batches.left, difference.batches.right) {
    case (let left?, let right?):
      if left.batch.sealed.bytes == right.batch.sealed.bytes, left.isSigned || right.isSigned {
        judgeRows(left, right)
      } else if left.isSigned && right.isSigned {
        divergence.cause = .equivocation
        divergence.culprit = .author
        divergence.remarks.append("\(difference.author) has signed both")
      } else {
        divergence.cause = .altered
        if left.isSigned { divergence.culprit = .right }
        if right.isSigned { divergence.culprit = .left }
        for (label, batch) in [(self.left.label, left), (self.right.label, right)] where !batch.isSigned {
          divergence.remarks.append(Self.fault(of: batch, at: label, author: difference.author))
        }
      }
    case (let one?, nil), (nil, let one?):
      let hasLeft = difference.batches.left != nil
      divergence.cause = one.isSigned ? .missing : .extra
      divergence.culprit = one.isSigned == hasLeft ? .right : .left
      let (having, lacking) = hasLeft ? (left.label, right.label) : (right.label, left.label)
      divergence.remarks.append(
        one.isSigned
          ? "\(lacking) lacks a batch that \(difference.author) signed"
          : "\(having) has a batch that \(difference.author) did not sign")
    case (nil, nil): break
    }
  }

  /// Both have the bytes that the author has signed.
  private mutating func judgeRows(_ left: Divergence.CheckedBatch, _ right: Divergence.CheckedBatch) {
    let columns = (
      left.wrongColumns(isOtherSigned: right.isSigned), right.wrongColumns(isOtherSigned: left.isSigned)
    )
    guard columns.0 != columns.1 else {
      divergence.cause = .missing
      divergence.remarks.append("the batches are the same; the history before them differs")
      return
    }
    divergence.cause = .altered
    if columns.0.isEmpty { divergence.culprit = .right }
    if columns.1.isEmpty { divergence.culprit = .left }
    for (label, names) in [(self.left.label, columns.0), (self.right.label, columns.1)] where !names.isEmpty {
      divergence.remarks.append(
        "the bytes are the same; these columns at \(label) do not match them: \(names.joined(separator: ", "))")
    }
  }

  private static func fault(of batch: Divergence.CheckedBatch, at label: String, author: String) -> String {
    if let error = batch.unreadable { return "the bytes at \(label) are damaged: \(error)" }
    if !batch.isLinked { return "the bytes at \(label) do not match their stored hash" }
    return "the batch at \(label) is not the one that \(author) signed"
  }
}

extension Divergence.CheckedBatch {
  package init(checking batch: StoredBatch, of origin: OriginIndex, cluster: Hash256, _ signatures: any Signatures) {
    self.batch = batch
    let sha = SHA256()
    do throws(CodecError) {
      let decoded = try Batch.decode(batch.sealed, previous: batch.previous, sha)
      entries = decoded.entries
      isLinked = decoded.hash == batch.hash
      guard decoded.origin == origin, decoded.firstSequence == batch.firstSequence,
        batch.publicKey.nodeID == batch.origin.node
      else { return }
      let head = Head(sequence: decoded.lastSequence, hash: decoded.hash)
      isSigned = signatures.isValid(
        batch.sealed.signature,
        of: HashChain.signedHead(cluster: cluster, origin: batch.origin, view: batch.sealed.view, head: head),
        by: batch.publicKey)
    } catch {
      unreadable = error
    }
  }
}
