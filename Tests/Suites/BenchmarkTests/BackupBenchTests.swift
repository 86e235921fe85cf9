import TestSupport
import Testing

@Suite("rialto bench backup", .takesTurns)
struct BackupBenchTests {
  @Test("a small run backs up under load, and restores two histories", .needsOptimisedCode)
  func run() async throws {
    let outcome = try await rialto(
      "bench", "backup", "--rate", "200", "--seconds", "1", "--rounds", "1", "--entries", "5000", "--json")
    try #require(outcome.code == 0, "\(outcome)")
    let result = try outcome.json()
    let sizes = try #require(result["sizes"] as? [[String: Any]])
    let bytes = sizes.compactMap { $0["backup_bytes"] as? Int }
    #expect(bytes.count == 2 && bytes[0] < bytes[1])
    #expect((result["flows"] as? [[String: Any]])?.first?["median_us"] as? Int ?? 0 > 0)
  }
}
