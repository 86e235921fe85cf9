import EventLog
import Inspect
import RialtoClient

// A client of 0.6.0 cannot decode the entry that adopts protocol version 7, and would take its batch for damage.

extension SealedBatch {
  /// The batch as `rialto log` of a client with these features can read it: without `version7`, that entry adopts
  /// version 6. The signature of a changed batch fails, but that command verifies none.
  func readable(with features: Features) -> SealedBatch {
    guard let batch = unreadable(with: features) else { return self }
    var builder = BatchBuilder(origin: batch.origin, firstSequence: batch.firstSequence)
    for var entry in batch.entries {
      if case .command(.adoptRules(.version7(let budget))) = entry.payload {
        entry.payload = .command(.adoptRules(.version6(budget)))
      }
      guard builder.canTake(stamp: entry.stamp) else { return self }
      builder.append(entry)
    }
    return SealedBatch(bytes: builder.canonicalBytes(), view: view, signature: signature)
  }

  /// Nil if a client with these features can decode the batch, or if nobody can.
  func upgradeAdvice(for features: Features) -> String? {
    unreadable(with: features).map {
      "this client is too old to read the batch of entry \(Dot(origin: $0.origin, sequence: $0.firstSequence)); "
        + "upgrade this client to version \(NodeConfiguration.version) or later"
    }
  }

  private func unreadable(with features: Features) -> Batch? {
    guard !features.contains(.version7), let batch = try? Batch.decode(self, previous: .zero, SHA256()) else {
      return nil
    }
    let adopts = batch.entries.contains {
      if case .command(.adoptRules(.version7)) = $0.payload { true } else { false }
    }
    return adopts ? batch : nil
  }
}

extension Answer {
  /// Nil if a client with these features can decode the batch in it. `explain` and `diff` verify its signature.
  func refusal(for features: Features) -> RequestRefusal? {
    let batch: StoredBatch? =
      switch self {
      case .batch(let batch), .damaged(let batch): batch
      case .past(let entry): entry?.batch
      default: nil
      }
    // At `unsupported`, those commands would blame the node's version, or print nothing.
    return batch?.sealed.upgradeAdvice(for: features).map { RequestRefusal(.malformed, $0) }
  }
}

extension ComparisonQuery {
  /// Whether it asks for the last batch of a sealed log. `rialto log` reads only the author's name from it.
  func asksForAuthor(sealedEnd: (OriginIndex) -> UInt64?) -> Bool {
    if case .batch(let origin, let sequence) = self { sealedEnd(origin) == sequence } else { false }
  }
}
