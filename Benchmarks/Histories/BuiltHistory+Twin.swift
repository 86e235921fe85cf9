import EventLog
import Inspect
import Primitives

/// The same history as another member has it, but for one thing from which everything after it follows: two nodes that
/// start on the two differ for good, and have the whole way back to look for it.
extension BuiltHistory {
  package enum Twist: String, Hashable, Sendable, CaseIterable {
    case nothing = "nothing"
    /// An order is another one than its author signed.
    case alteredEntry = "altered entry"
    /// A fill was left out of checkpoints, snapshots and tables.
    case missingFill = "missing fill"
  }

  package struct Twin: Sendable {
    package let twist: Twist
    package let directory: String
    package let key: Ed25519
    /// The altered one.
    package let entry: Dot?
    package let fill: FillAttestation?
  }

  /// Writes the history of the second member.
  /// - Parameters:
  ///   - seed: decides where it differs; not in the first or last tenth.
  ///   - directory: is made.
  /// - Precondition: the shape is not published.
  package func twin(_ twist: Twist, seed: UInt64, in directory: String) throws -> Twin {
    precondition(!shape.isPublished, "the log would say otherwise")
    var generator = SeededGenerator(seed: seed)
    let start = batches.count / 10 + Int(generator.below(UInt64(max(1, batches.count * 8 / 10))))
    var (all, entry, skipped) = (batches, Dot?.none, Stamp?.none)
    switch twist {
    case .nothing: break
    case .alteredEntry: (all, entry) = try altered(from: start, &generator)
    case .missingFill: skipped = batches[start].firstStamp
    }
    let kept = try Self.keep(all, shape, genesis, keys[1], in: directory, skippingAt: skipped)
    return Twin(twist: twist, directory: directory, key: keys[1], entry: entry, fill: kept.leftOut)
  }

  /// Alters an order in the first batch that has one, and relinks the rest of its log. Signatures stay unchanged.
  private func altered(from start: Int, _ generator: inout SeededGenerator) throws -> ([Batch], Dot?) {
    var all = batches
    let sha = SHA256()
    for index in start..<all.count {
      let batch = all[index]
      guard let (bytes, place, _, _) = batch.withAlteredOrder({ Int(generator.below(UInt64($0))) }) else { continue }
      var previous =
        all[..<index].last { $0.origin == batch.origin }?.hash ?? chainStart(batch.origin)
      for later in index..<all.count where all[later].origin == batch.origin {
        let sealed = SealedBatch(
          bytes: later == index ? bytes : all[later].bytes, view: all[later].view, signature: all[later].signature)
        all[later] = try Batch.decode(sealed, previous: previous, sha)
        previous = all[later].hash
      }
      return (all, Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64(place)))
    }
    throw Inconclusive("there is no order to alter")
  }
}
