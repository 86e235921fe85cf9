import EventLog
import Foundation
import Histories
import Primitives
import TestSupport
import Testing

@testable import Storage

/// `rialto log --from` skips the start of a log.
@Suite(.takesTurns) struct LogFromTests {
  private func copy(_ history: BuiltHistory, into scratch: TemporaryDirectory, changing sql: String) throws -> String {
    let directory = scratch.path + "/copy"
    try FileManager.default.copyItem(atPath: history.directory, toPath: directory)
    let database = try SQLiteConnection(directory + "/" + Store.fileName)
    defer { database.close() }
    try database.execute(sql)
    return directory
  }

  private func lines(_ arguments: [String]) async throws -> [String] {
    let log = try await rialto(["log"] + arguments)
    #expect(log.code == 0, "\(log.errors)")
    return log.output.split(separator: "\n").map { String($0) }
  }

  /// Without history tables, only the skipped entries have the symbols and decimals.
  @Test(arguments: [false, true]) func itPrintsTheEndOfTheWholeLog(isCompacted: Bool) async throws {
    let history = try (isCompacted ? VerificationTests.compacted : VerificationTests.built).get().history
    let scratch = try TemporaryDirectory()
    defer { withExtendedLifetime(scratch) {} }
    let directory = try copy(history, into: scratch, changing: "DELETE FROM orders; DELETE FROM instruments")
    let variants: [[String]] = [[], ["--origin", "n2"]]
    for options in variants {
      let whole = try await lines([directory] + options)
      try #require(whole.count > 100)
      for first in [0, 1, whole.count / 3, whole.count * 7 / 8, whole.count - 1] {
        let key = String(whole[first].prefix { $0 != " " })
        let rest = try await lines([directory, "--from", key] + options)
        let isSame = rest == Array(whole[first...])
        #expect(isSame, "from \(key) \(options)")
      }
    }
  }

  @Test func itReadsNoEarlyBatchButReportsAGapInItsRange() async throws {
    let history = try VerificationTests.built.get().history
    let own = history.batches.filter { $0.origin == OriginIndex(0) }
    let lost = own[own.count / 4]
    let scratch = try TemporaryDirectory()
    defer { withExtendedLifetime(scratch) {} }
    let directory = try copy(
      history, into: scratch, changing: "DELETE FROM log WHERE origin = 0 AND first_sequence = \(lost.firstSequence)")
    for key in [own[0].lastKey, lost.firstKey, lost.lastKey] {
      #expect(try await rialto("log", directory, "--from", key.description).code == 1)
    }
    let late = own[own.count - 2].firstKey
    let printed = try await lines([directory, "--batches", "--from", late.description])
    #expect(printed.count == history.batches.filter { $0.lastKey >= late }.count)
  }
}
