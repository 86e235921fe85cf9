import EventLog
import Foundation
import Histories
import Inspect
import OrderBook
import Primitives
import Replica
import Storage
import TestSupport
import Testing

/// The commands as people and scripts see them: exit codes, JSON, pipes.
@Suite(.takesTurns) struct CommandTests {
  private func copy() throws -> (directory: String, scratch: TemporaryDirectory, history: BuiltHistory) {
    let history = try VerificationTests.built.get().history
    let scratch = try TemporaryDirectory()
    let directory = scratch.path + "/copy"
    try FileManager.default.copyItem(atPath: history.directory, toPath: directory)
    return (directory, scratch, history)
  }

  @Test func verifySaysSoundAndDamagedAndCannotTell() async throws {
    let (directory, scratch, history) = try copy()
    let sound = try await rialto("verify", directory, "--json")
    #expect(sound.code == 0, "\(sound.errors)")
    let good = try sound.json()
    #expect(good["verdict"] as? String == "sound" && good["damage_count"] as? Int == 0)
    #expect(good["entries"] as? UInt64 == history.entries)

    let fault = try FileFaults.put(.bitflipLog, in: directory, seed: 4)
    let damaged = try await rialto("verify", directory, "--json")
    #expect(damaged.code == 1)
    let bad = try damaged.json()
    let first = try #require((bad["damages"] as? [[String: Any]])?.first)
    #expect(bad["verdict"] as? String == "damaged" && first["kind"] as? String == "batch bytes")
    #expect(first["first"] as? UInt64 == fault.first && first["origin"] as? UInt32 == fault.origin?.value)
    let text = try await rialto("verify", directory)
    #expect(text.code == 1 && text.output.contains("DAMAGED batch bytes: log of "))
    #expect(text.output.hasSuffix("rialto verify \(directory) --repair --from HOST:PORT\n"))
    #expect(try await rialto("verify", directory, "--repair").code == 2, "nobody to fetch from")
    let alone = try await rialto("verify", directory, "--repair", "--from", "127.0.0.1:1")
    #expect(alone.code == 2 && alone.errors.contains("was reached: name others with --from"), "\(alone.errors)")
    let names = try await rialto("diff", "n1", "n2")
    #expect(names.code == 2 && names.errors.contains("host:port"), "\(names.errors)")

    let missing = try await rialto("verify", scratch.path + "/nothing")
    #expect(missing.code == 2 && missing.errors.contains("No such file") && missing.errors.contains("backup"))
    #expect(try await rialto("verify", scratch.path).code == 2)
    try "no database".write(toFile: scratch.path + "/node.sqlite", atomically: true, encoding: .utf8)
    let other = try await rialto("verify", scratch.path)
    #expect(other.code == 2 && other.errors.contains("is not an SQLite database"))
  }

  /// The end of a log is put back by no repair, so none is advised.
  @Test func aNodeThatHasLostTheEndOfALogIsToBeStarted() async throws {
    let (directory, scratch, history) = try copy()
    defer { withExtendedLifetime(scratch) {} }
    try RepairTests.loseEnd(of: history, in: directory)
    let found = try await rialto("verify", directory)
    #expect(found.code == 1 && found.output.contains("start its node"), "\(found.output)")
    #expect(!found.output.contains("--repair"))
  }

  @Test func logPrintsEntriesInKeyOrder() async throws {
    let (directory, scratch, history) = try copy()
    defer { withExtendedLifetime(scratch) {} }
    let all = try await rialto("log", directory, "--json")
    #expect(all.code == 0, "\(all.errors)")
    let lines = try all.output.jsonLines()
    #expect(UInt64(lines.count) == history.entries)
    var expected: [(OrderKey, Dot)] = []
    for batch in history.batches {
      for (index, entry) in batch.entries.enumerated() {
        expected.append(
          (
            OrderKey(stamp: entry.stamp, origin: batch.origin),
            Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64(index))
          ))
      }
    }
    expected.sort { $0.0 < $1.0 }
    #expect(lines.map { $0["entry"] as? String } == expected.map(\.1.description))
    #expect(Set(lines.compactMap { $0["kind"] as? String }).count >= 6)

    // Both ends included; by stamp, by entry, by origin's name.
    let (from, to) = (expected[100], expected[160])
    let part = try await rialto("log", directory, "--from", from.0.description, "--to", to.1.description)
    #expect(part.output.split(separator: "\n").count == 61)
    #expect(part.output.hasPrefix("\(from.0)  \(from.1)  "))
    let stamp = from.0.stamp.description
    let same = try await rialto("log", directory, "--from", stamp, "--to", stamp)
    #expect(same.output.contains("\(from.0)  \(from.1)  "))
    let own = try await rialto("log", directory, "--origin", "n2", "--limit", "7")
    #expect(own.output.split(separator: "\n").count == 7)
    #expect(own.output.split(separator: "\n").allSatisfy { $0.contains("  n2  ") })
    let batches = try await rialto("log", directory, "--batches")
    #expect(batches.output.split(separator: "\n").count == history.batches.count)
    // Decimals of the instrument, which has a tick of 0.5.
    #expect(all.output.contains("BTC-USD limit 50"))

    let pipe = try await shell("set -o pipefail; \"$0\" log '\(directory)' | head -n 3")
    #expect(pipe.code == 0 && pipe.output.split(separator: "\n").count == 3, "\(pipe.errors)")
    #expect(try await rialto("log", directory, "--from", "yesterday").code == 2)
    for origin in ["n9", "77"] {
      let unknown = try await rialto("log", directory, "--origin", origin)
      #expect(unknown.code == 2 && unknown.errors.contains("no origin is called \(origin)"), "\(unknown)")
    }
    let reversed = try await rialto("log", directory, "--from", to.1.description, "--to", from.1.description)
    #expect(reversed.code == 2 && reversed.errors.contains("comes after"), "\(reversed)")
    #expect(try await rialto("log", "nothing").code == 2)
    _ = try FileFaults.put(.dropEntry, in: directory, seed: 4)
    #expect(try await rialto("log", directory).code == 1)
  }

  @Test func replayShowsTheBookAsItWas() async throws {
    let (directory, scratch, history) = try copy()
    let checkpoint = history.checkpoints.kept[6]
    let boundary = Checkpoint.lastStamp(checkpoint.number)
    let book = scratch.path + "/book.csv"
    let trades = scratch.path + "/trades.csv"
    let at = try await rialto(
      "replay", directory, "--until", boundary.description, "--json", "--book", book, "--trades", trades)
    #expect(at.code == 0, "\(at.errors)")
    let said = try at.json()
    #expect(said["fills"] as? UInt64 == checkpoint.fills)
    let newest = try #require(said["checkpoint"] as? [String: Any])
    #expect(newest["hash"] as? String == checkpoint.hash.description)
    let next = try #require(said["next_checkpoint"] as? [String: Any])
    #expect(next["number"] as? UInt64 == history.checkpoints.kept[7].number)
    let lines = try String(contentsOfFile: trades, encoding: .utf8).split(separator: "\n")
    #expect(UInt64(lines.count) == checkpoint.fills + 1 && lines[0] == "maker,taker,price,qty")
    #expect(try String(contentsOfFile: book, encoding: .utf8).hasPrefix("symbol,side,price,orders,qty\nBTC-USD,B,"))
    let seconds = Date(timeIntervalSince1970: Double(checkpoint.number) - 0.001)
    let formatter = ISO8601DateFormatter()
    formatter.formatOptions = [.withInternetDateTime, .withFractionalSeconds]
    let byTime = try await rialto("replay", directory, "--until", formatter.string(from: seconds), "--json").json()
    #expect(byTime["book_hash"] as? String == said["book_hash"] as? String)
    let final = try await rialto("replay", directory)
    #expect(final.code == 0 && final.output.contains("BTC-USD") && final.output.contains(", final"))
    #expect(try await rialto("replay", directory, "--until", "7-7").code == 2)
    #expect(try await rialto("replay", directory, "--events", book).code == 2)
    let flow = scratch.path + "/flow.csv"
    try "op,id,side,price,qty\nL,1,B,5,5\n".write(toFile: flow, atomically: true, encoding: .utf8)
    #expect(try await rialto("replay", flow).code == 0)
    #expect(try await rialto("replay", flow, "--until", "final").code == 2)
  }
}
