import EventLog
import Foundation
import Histories
import Inspect
import Primitives
import TestSupport
import Testing

/// A fault is injected at a random position into a copy of a history. The search must identify that position and the
/// cause.
@Suite(.takesTurns) struct DiffTests {
  @Test(arguments: FileFault.Kind.allCases) func theFirstDifferenceIsTheFault(_ kind: FileFault.Kind) async throws {
    let history = try VerificationTests.built.get().history
    let sound = try Self.source(history.directory, "sound")
    for seed in (UInt64(1)...6).inDebugOnly(1) {
      try await Self.withCopy(of: history) { copy in
        let fault = try FileFaults.put(
          kind, in: copy, seed: seed, key: kind == .equivocate ? history.keys[Int(seed % 3)] : nil)
        let faulty = try Self.source(copy, "faulty")
        let found = try await Self.search(sound, faulty)
        #expect(fault.disagreement(with: found) == nil, "seed \(seed): \(fault.text)")
        // Seen from the other side it is the same.
        let mirrored = try await Self.search(faulty, sound)
        #expect(mirrored.cause == found.cause && mirrored.entry?.dot == found.entry?.dot)
        #expect(mirrored.fill?.number == found.fill?.number && mirrored.order == found.order)
        if let culprit = found.culprit, culprit != .author { #expect(mirrored.culprit != culprit) }
        #expect(found.cost.exchanges <= 40, "\(fault.text)")
        #expect(found.cost.bytes <= 65_536, "\(fault.text)")
      }
    }
  }

  @Test func copiesAreEqual() async throws {
    let history = try VerificationTests.built.get().history
    try await Self.withCopy(of: history) { copy in
      let found = try await Self.search(history.directory, copy)
      #expect(found.verdict == .equal && found.cause == nil && found.remarks.isEmpty)
      #expect(found.agreed?.number == history.checkpoints.newest?.number)
    }
  }

  /// Of two that end at different entries, what only one has is held against what its log leads to.
  @Test func aDirectoryThatIsBehindIsCompared() async throws {
    let long = try VerificationTests.built.get().history
    let scratch = try TemporaryDirectory()
    // The same seed writes the same beginning.
    let short = try BuiltHistory(.init(entries: 3_000), in: scratch.path + "/short")
    #expect(
      short.entries < long.entries && long.batches.map(\.hash).contains(short.batches[short.batches.count - 1].hash))
    let equal = try await Self.search(short.directory, long.directory)
    #expect(equal.verdict == .equal && equal.cause == .onlyLag && equal.remarks.isEmpty, "\(equal.remarks)")
    for kind in [FileFault.Kind.bitflipOrders, .bitflipBook] {
      for seed in 1...4 as ClosedRange<UInt64> {
        try await Self.withCopy(of: short) { copy in
          let fault = try FileFaults.put(kind, in: copy, seed: seed)
          let found = try await Self.search(copy, long.directory)
          #expect(found.verdict == .divergent && found.cause == .sameLog, "\(fault.text): \(found.remarks)")
          #expect(found.order == fault.order && found.culprit == .left, "\(fault.text): \(found.remarks)")
        }
      }
    }
  }

  private static func source(_ directory: String, _ label: String) throws -> DirectorySource {
    try DirectorySource(try NodeFile(directory), label: label)
  }

  private static func search(_ left: String, _ right: String) async throws -> Divergence {
    try await search(source(left, "left"), source(right, "right"))
  }

  private static func search(_ left: DirectorySource, _ right: DirectorySource) async throws -> Divergence {
    let signatures = try #require(Ed25519(seed: [UInt8](repeating: 9, count: 32)))
    return try await DivergenceSearch.run(left, right, signatures: signatures)
  }

  private static func withCopy(of history: BuiltHistory, _ body: (String) async throws -> Void) async throws {
    let copy = try TemporaryDirectory(copyOf: history.directory)
    try await body(copy.path)
  }
}
