import Primitives

/// The one check of a stored row. Recovery, the scrubber and `rialto verify` differ only in what they do next.
extension LogRow {
  package enum Verdict {
    case intact(Batch)
    /// The bytes are intact, but a column beside them disagrees.
    case wrongColumn(Batch, name: StaticName, found: UInt64, expected: UInt64)
    case damaged(LogDamage.Kind)
    /// The bytes are intact, but a newer version wrote them.
    case unknown(CodecError)
  }

  /// Checks the bytes against the hash chain, and the columns against the bytes. It does not check the signature.
  /// - Parameters:
  ///   - previous: the chain hash before this row; nil skips the check of the chain.
  ///   - place: the index entry that led to the row; it must agree as well.
  package func verdict(
    in log: OriginIndex, after previous: Hash256?, at place: BatchLocation? = nil, _ sha: SHA256
  ) -> Verdict {
    guard let hash, let sealed else { return .damaged(.column("hash, signature")) }
    let batch: Batch
    do throws(CodecError) {
      batch = try Batch.decode(sealed, previous: previous ?? .zero, sha)
    } catch {
      guard case .unknown = error, let previous, isLinked(to: previous, sha) else {
        return .damaged(.undecodable(error))
      }
      return .unknown(error)
    }
    guard previous == nil || batch.hash == hash else { return .damaged(.hashMismatch) }
    func compare(_ name: StaticName, _ found: UInt64?, _ expected: UInt64) -> Verdict? {
      guard let found, found != expected else { return nil }
      return .wrongColumn(batch, name: name, found: found, expected: expected)
    }
    let author = UInt64(batch.origin.value)
    if let wrong = compare("origin", UInt64(bitPattern: origin), author) { return wrong }
    if let wrong = compare("origin", UInt64(log.value), author) { return wrong }
    if let wrong = compare("first_sequence", firstSequence, batch.firstSequence) { return wrong }
    if let wrong = compare("first_sequence", place?.firstSequence, batch.firstSequence) { return wrong }
    if let wrong = compare("last_sequence", lastSequence, batch.lastSequence) { return wrong }
    if let wrong = compare("first_stamp", firstStamp.value, batch.firstStamp.value) { return wrong }
    if let wrong = compare("first_stamp", place?.firstStamp.value, batch.firstStamp.value) { return wrong }
    return compare("last_stamp", lastStamp.value, batch.lastStamp.value) ?? .intact(batch)
  }

  /// Whether the bytes lead from `previous` to the stored hash. It decodes nothing, so it is cheaper than `verdict`.
  package func isLinked(to previous: Hash256, _ sha: SHA256) -> Bool {
    HashChain.link(previous: previous, bytes: bytes, sha) == hash
  }

  /// Decodes the void tail of a sealed log and skips damaged rows; no row there depends on an earlier one.
  /// - Parameters:
  ///   - rows: of one origin, ascending.
  ///   - previous: the chain hash before the first row; nil if the caller has lost the end of the sealed log.
  /// - Complexity: O(bytes).
  public static func voidBatches(_ rows: [LogRow], after previous: Hash256?, _ sha: SHA256) -> [Batch] {
    zip(rows, [previous] + rows.map(\.hash)).compactMap { row, previous in
      switch row.verdict(in: row.originIndex, after: previous, sha) {
      case .intact(let batch): batch
      case .wrongColumn(let batch, let name, _, _): name == "origin" || name == "first_sequence" ? nil : batch
      case .damaged, .unknown: nil
      }
    }
  }
}
