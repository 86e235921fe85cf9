import EventLog
import Inspect
import RialtoClient

// A client of 0.7.0 cannot decode what protocol version 8 adds to a log, and would take such a batch for damage.

extension SealedBatch {
  /// The batch as `rialto log` of a client with these features can read it: without request ids, and with an adoption
  /// of version 7. The signature of a changed batch fails, but that command verifies none.
  func readable(with features: Features) -> SealedBatch {
    guard let batch = unreadable(with: features) else { return self }
    var builder = BatchBuilder(origin: batch.origin, firstSequence: batch.firstSequence)
    for var entry in batch.entries {
      if case .command(let command) = entry.payload { entry.payload = .command(command.with(requestID: 0)) }
      if case .command(.adoptRules(.version8(let budget))) = entry.payload {
        entry.payload = .command(.adoptRules(.version7(budget)))
      }
      guard builder.canTake(stamp: entry.stamp) else { return self }
      builder.append(entry)
    }
    return SealedBatch(bytes: builder.canonicalBytes(), view: view, signature: signature)
  }

  /// Nil if a client with these features can decode the batch, or if nobody can.
  fileprivate func unreadable(with features: Features) -> Batch? {
    guard !features.contains(.version8), let batch = try? Batch.decode(self, previous: .zero, SHA256()) else {
      return nil
    }
    return batch.entries.neededVersion >= 8 ? batch : nil
  }
}

extension Answer {
  /// Nil if a client with these features can decode the batch in it. `explain` and `diff` verify its signature.
  func refusal(for features: Features) -> RequestRefusal? {
    let stored: StoredBatch? =
      switch self {
      case .batch(let batch), .damaged(let batch): batch
      case .past(let entry): entry?.batch
      default: nil
      }
    guard let batch = stored?.sealed.unreadable(with: features) else { return nil }
    // At `unsupported`, those commands would blame the node's version, or print nothing.
    return RequestRefusal(
      .malformed,
      "this client is too old to read the batch of entry \(Dot(origin: batch.origin, sequence: batch.firstSequence)); "
        + "upgrade this client to version 0.8.0 or later")
  }
}

extension ComparisonQuery {
  /// Whether it asks for the last batch of a sealed log. `rialto log` reads only the author's name from it.
  func asksForAuthor(sealedEnd: (OriginIndex) -> UInt64?) -> Bool {
    if case .batch(let origin, let sequence) = self { sealedEnd(origin) == sequence } else { false }
  }
}
