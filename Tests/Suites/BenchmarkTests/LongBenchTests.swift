import Foundation
import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory

@Suite("rialto bench growth, retention and crowd", .takesTurns)
struct LongBenchTests {
  @Test("a small history has its costs and right answers at each size", .needsOptimisedCode)
  func growth() async throws {
    let outcome = try await rialto(
      "bench", "growth", "--orders", "2000", "--orders", "4000", "--repetitions", "2", "--json")
    try #require(outcome.code == 0, "\(outcome)")
    #expect(!outcome.errors.contains("the nodes' logs"))
    let result = try outcome.json()
    let sizes = try #require(result["sizes"] as? [[String: Any]])
    #expect(sizes.compactMap { $0["orders"] as? Int }.map { $0 / 100 } == [20, 40])
    if FileManager.default.fileExists(atPath: "/proc/self/io") {
      #expect(sizes.allSatisfy { $0["tables_bytes"] as? Int ?? 0 > 32 })
    }
    let queries = try #require(result["questions"] as? [[String: Any]])
    #expect(queries.compactMap { $0["answered"] as? Int } == Array(repeating: 2, count: 22))
  }

  @Test("forgotten transfers are whole after a join, a repair and a restore")
  func retention() async throws {
    let outcome = try await rialto(
      "bench", "retention", "--transfers", "2000", "--accounts", "50", "--retention", "1", "--rate", "400", "--json")
    try #require(outcome.code == 0, "\(outcome)")
    let result = try outcome.json()
    let points = try #require(result["points"] as? [[String: Any]])
    #expect(points.compactMap { $0["transfers"] as? Int } == [250, 500, 1_000, 2_000])
    #expect(points.last?["remembered"] as? Int ?? .max < 1_500 && points.last?["snapshot_bytes"] as? Int ?? 0 > 0)
    let copies = try #require(result["copies"] as? [[String: Any]])
    #expect(copies.compactMap { $0["rows"] as? Int } == Array(repeating: 2_000, count: 4))
  }

  @Test("a history that differs from the first node's, or lacks a transfer, fails the run")
  func wrongCopies() {
    let first = TransferHistory(rows: 10, exportHash: "a", movements: 4, statementsHash: "b")
    func failures(_ second: TransferHistory, sent: Int = 10, movements: Int = 4) -> Int {
      var report = RetentionBenchReport(transfers: sent, accounts: 2, retentionSeconds: 1, movements: movements)
      report.copies = [first, second].map { .init(name: "node", microseconds: nil, history: $0) }
      return report.failures.count
    }
    #expect(failures(first) == 0)
    #expect(failures(first, sent: 11) == 2 && failures(first, movements: 5) == 2)
    #expect(failures(TransferHistory(rows: 10, exportHash: "c", movements: 4, statementsHash: "b")) == 1)
    #expect(failures(TransferHistory(rows: 10, exportHash: "a", movements: 4, statementsHash: "c")) == 1)
  }

  @Test("a full page may lack one trade, but no order", arguments: [(498, 0), (499, 1), (500, 2), (501, 0)])
  func fullPages(rows: Int, rightAnswers: Int) throws {
    let items = (1...rows).map { #"{"time":\#($0)}"# }.joined(separator: ",")
    let page = try #require(JSONTree(#"{"page":[\#(items)]}"#))["page"]
    let routes = FirstTrades(pair: 1).busyQueries.filter { $0.isRight(page) }.map(\.route)
    #expect(routes == Array(["allOrders", "myTrades"].suffix(rightAnswers)))
  }

  @Test("an error is no answer, and an empty list is none for an account that has traded")
  func wrongAnswers() throws {
    let answers = try #require(JSONTree(#"{"busy":{"code":-1003},"empty":[]}"#))
    let trades = FirstTrades(pair: 1)
    for query in trades.earlyQueries + trades.busyQueries {
      #expect(!query.isRight(answers["busy"]) && !query.isRight(answers["empty"]), "\(query.name)")
    }
    #expect(trades.unknownQueries.allSatisfy { !$0.isRight(answers["busy"]) })
  }

  @Test("a short run asks every question; one that fails makes the run fail, and the logs stay", .needsOptimisedCode)
  func crowd() async throws {
    let index = FileManager.default.temporaryDirectory.path + "/rialto-crowd-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: index) }
    let script = #"""
      mkdir "$1" && cd "$1" || exit 2
      printf '#!/bin/sh\n[ "$1" = hash ] && exit 3\nexec "%s" "$@"\n' "$0" > program && chmod +x program
      TMPDIR=$1 "$0" bench crowd --rate 2000 --seconds 2 --accounts 1000 --program "$1/program" --json
      """#
    let outcome = try await shell(script, [index])
    try #require(outcome.code == 1, "\(outcome)")
    let result = try outcome.json()
    #expect(result["accounts_traded"] as? Int == 1_000, "\(outcome)")
    // A busy machine may drop a writer, and some of its void orders are then rejected.
    #expect(result["rejected"] as? Int == 0 || outcome.errors.contains("are void: its log ends there"), "\(outcome)")
    #expect(result["longest_turn_cpu_us"] as? Int ?? 0 > 0)
    let queries = try #require(result["questions"] as? [[String: Any]])
    let unanswered = queries.filter { $0["answered"] as? Int == 0 }.compactMap { $0["question"] as? String }
    // On a busy machine, `status` may find a member that does not write.
    #expect(queries.count == 10 && unanswered.filter { $0 != "status" } == ["hash"], "\(outcome)")
    let logs = try #require(
      FileManager.default.contentsOfDirectory(atPath: index).first { $0.hasPrefix("rialto-logs") })
    #expect(outcome.errors.contains("logs are in \(index)/\(logs)"))
    #expect(try String(contentsOfFile: "\(index)/\(logs)/cluster1-n3.log", encoding: .utf8).contains("view 1"))
  }
}
