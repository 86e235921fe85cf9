import EventLog
import Inspect
import RialtoClient

// Serves `diff`, `explain` and `log` of earlier versions.

extension StoredBatch {
  /// The batch without the prefixes that a client cannot read. They join the chain before the batch, so its hash and
  /// its signature stay valid.
  func known(to features: Features) -> StoredBatch {
    guard sealed.hasReplacements ? !features.contains(.version6) : !features.knowsRules4,
      let (prefix, rest) = HashChain.splitPrefix(sealed.bytes)
    else { return self }
    var batch = self
    batch.previous = HashChain.link(previous: previous, bytes: prefix, SHA256())
    batch.sealed = SealedBatch(bytes: rest, view: sealed.view, signature: sealed.signature)
    return batch.known(to: features)
  }
}

extension Answer {
  /// Nil if a client with these features can decode the batches in it.
  func refusal(for features: Features) -> RequestRefusal? {
    let batches: [StoredBatch?] =
      switch self {
      case .batch(let batch), .damaged(let batch): [batch]
      case .past(let entry): [entry?.batch]
      default: []
      }
    // At `unsupported`, released commands would blame the node's version, or print nothing.
    return batches.compactMap { $0?.sealed.upgradeAdvice(for: features) }.first.map { RequestRefusal(.malformed, $0) }
  }
}

extension Question {
  /// Whether it asks for the last batch of a sealed log. `rialto log` reads only the author's name from it.
  func asksForAuthor(sealedEnd: (OriginIndex) -> UInt64?) -> Bool {
    if case .batch(let origin, let sequence) = self { sealedEnd(origin) == sequence } else { false }
  }
}
