import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import Exporting
@testable import Server

/// `rialto export` with real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct ExportTests {
  private func export(_ line: String) async throws -> CommandOutcome {
    try await rialto(["export"] + line.split(separator: " ").map(String.init))
  }

  @Test func nodesAndDirectoriesGiveTheSameRows() async throws {
    try await withCluster(1, salt: 61) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      for _ in 0..<3 {
        _ = try await client.accepted(.limit(instrument, .sell, 5, 1))
        try await client.settled(.limit(instrument, .buy, 5, 1))
      }
      let (node, directory) = (try cluster.address("n1"), cluster.directory("n1"))
      let all = try await export("orders --format csv --to \(node)")
      let lines = all.output.split(separator: "\n")
      try #require(all.code == 0 && lines.count == 7 && lines[0].hasPrefix("number,cursor,time,id,"), "\(all)")
      let part = try await export("orders --format csv --after 4 --to \(node)")
      let cursor = lines[4].split(separator: ",")[1]
      #expect(part.code == 2 && part.output.isEmpty && part.errors.contains("cursor is \(cursor)"), "\(part)")
      let rest = try await export("orders --format csv --no-header --after \(cursor) --to \(node)")
      #expect(rest.output.split(separator: "\n") == Array(lines.suffix(2)) && rest.errors.isEmpty, "\(rest)")
      // The reader leaves while nothing is written.
      let first = try await shell(#"set -o pipefail; "$0" export fills --follow --to "$1" | head -n 1"#, ["\(node)"])
      #expect(first.code == 0 && first.errors.isEmpty && first.output.hasPrefix(#"{"number":1,"#), "\(first)")
      let full = try await shell(#""$0" export fills --to "$1" >/dev/full"#, ["\(node)"])
      #expect(full.code == 2 && full.errors.contains("cannot write stdout"), "\(full)")

      try await cluster.stop("n1")
      let stored = try await export("orders --format csv --data \(directory)")
      #expect(stored.code == 0 && stored.output == all.output, "\(stored)")
      let beyond = try await export("fills --format csv --after 4 --data \(directory)")
      #expect(beyond.code == 2 && beyond.output.isEmpty && beyond.errors.contains("beyond the end"), "\(beyond)")
    }
  }

  @Test func onlyAnAdminMayExport() {
    let query = ExportQuery(.fills, .jsonl, after: ExportCursor(number: 0))
    let key = AccountKey.test("reader", account: 1, [.read, .trade])
    #expect(Request.query(request: 1, .export(query.bytes)).scopes(of: key, for: AccountID(1)) == .admin)
  }
}
