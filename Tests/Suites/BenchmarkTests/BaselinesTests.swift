import Primitives
import Simulator
import TestSupport
import Testing

@testable import Baselines
@testable import Experiments
@testable import Laboratory

@Suite("rialto bench baselines", .takesTurns)
struct BaselinesTests {
  @Test("a small run repeats itself, and each design costs what its messages imply")
  func small() async throws {
    let arguments = ["bench", "baselines", "--nodes", "12", "--orders", "2000", "--delay-ms", "10", "--json"]
    let outcome = try await rialto(arguments)
    try #require(outcome.code == 0, "\(outcome)")
    let again = try await rialto(arguments)
    #expect(again.output == outcome.output)
    let result = try #require(JSONTree(outcome.output))
    func figure(_ table: String, _ key: String) throws -> Int { try #require(result[table].items.first?[key].integer) }

    // Each of 11 receivers gets the author's copy, and one from each other receiver.
    let copy = try figure("gossip", "direct_bytes")
    #expect(try figure("gossip", "flooding_bytes") / copy == 11)
    #expect(try (copy..<figure("gossip", "sparse_bytes")).contains(figure("gossip", "rialto_bytes")))

    // Three nodes send ten books each.
    let book = try figure("hashes", "book_bytes")
    #expect(try figure("hashes", "books_idle_bytes") == 30 * (book + SentFrames.headerBytes))
    #expect(try figure("hashes", "rialto_loss_bytes") < book)
    // A delivered order would take 12 ms at most.
    #expect(try figure("hashes", "rialto_loss_us") > 16_000)

    // One round trip against two, each of 16 to 24 ms.
    #expect(try (16_000..<32_000).contains(figure("locks", "rialto_alone_us")))
    #expect(try (32_000..<50_000).contains(figure("locks", "order_lock_alone_us")))
    // The lock passes to the next node in one delay.
    #expect(try (800...1_250).contains(figure("locks", "order_lock_rate_tenths")))
  }

  @Test("contending nodes end with one log of all orders", arguments: [3, 5], [1, Int.max])
  func lock(nodes: Int, ordersPerLock: Int) throws {
    var profile = SimulationProfile()
    profile.nodes = nodes
    for seed in 1...UInt64(50) {
      let load = OrderLoad(count: 200, inFlight: Int(seed % 7) + 2, seed: seed)
      let times = try LockedLog(profile, load, ordersPerLock: ordersPerLock, seed: seed).run()
      #expect(times.latencies.count == 200)
    }
  }

  @Test("a wrong book never spreads, and takes the time of its bytes to replace", arguments: [4, 5] as [UInt64])
  func ring(entries: UInt64) throws {
    var profile = SimulationProfile(measuring: 3, delayMicroseconds: 1_000)
    profile.bytesPerMicrosecond = 1
    let right = EncodedBook(entries: 5, bytes: Array(repeating: 1, count: 50_000))
    let wrong = EncodedBook(entries: entries, bytes: [2] + right.bytes.dropFirst())
    var generator = SeededGenerator(seed: 1)
    for _ in 0..<20 {
      let ring = BookRing(profile, books: [right, right, wrong], &generator)
      let cost = try ring.repair()
      #expect(ring.books.allSatisfy { $0 == right })
      // A book of the same age needs a second one to outvote it.
      #expect(cost.microseconds > (entries == 5 ? 100_000 : 50_000))
    }
  }

  @Test(arguments: [["--nodes", "129"], ["--orders", "1000001"], ["--delay-ms", "0"], ["--orders", "many"]])
  func refuses(_ options: [String]) {
    #expect(throws: (any Error).self) { try BenchCommand.parseAsRoot(["baselines"] + options) }
  }
}
