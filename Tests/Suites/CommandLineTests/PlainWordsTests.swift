import Foundation
import TestSupport
import Testing

/// Text for people has times, decimals and plain words. JSON keeps its values.
@Suite(.takesTurns, .endsIfItHangs) struct PlainWordsTests {
  /// Rests this many sells of 0.01 at 100 and 102 in turn, and buys them all with one order that stays open.
  private func sweep(_ count: Int, id: String, in cluster: BackgroundCluster) async throws -> CommandOutcome {
    let rows = (0..<count).map { "L,\(count * 100 + $0),sell,\($0 % 2 == 0 ? 100 : 102),0.01,2\n" }
    let file = cluster.path + "/../\(id).csv"
    try ("op,id,side,price,qty,account\n" + rows.joined()).write(toFile: file, atomically: false, encoding: .utf8)
    try await cluster.command("flow '\(file)' --tick 0.01 --lot 0.00000001 --wait-final 60s --to n1")
    return try await cluster.command("order place buy 1 --price 102 --client-id \(id) --wait-final 60s")
  }

  private func explanation(of id: String, has part: String, in cluster: BackgroundCluster) async throws -> String {
    try await eventually("the history has the fills of \(id)") { () -> String? in
      let text = try await cluster.command("explain \(id) --account 1").output
      return text.contains(part) ? text : nil
    }
  }

  @Test func explainSumsUpManyFills() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("instrument define BTC-USD")
      for (count, sum) in [
        (6, "6 for 0.06000000 BTC-USD at 100.00 to 102.00, on average 101.00\n"),
        (70, "70 for 0.70000000 BTC-USD; the first 64: at 100.00 to 102.00, on average 100.91\n"),
      ] {
        _ = try await sweep(count, id: "buy\(count)", in: cluster)
        let text = try await explanation(of: "buy\(count)", has: "fills          ", in: cluster)
        #expect(text.contains(sum) && text.contains("\(min(count, 64)) as taker") && !text.contains("\nfill "))
        let json = try await cluster.command("explain buy\(count) --account 1 --json").json()
        #expect((json["fills"] as? [Any])?.count == min(count, 64) && json["fills_total"] as? Int == count)
        try await cluster.command("order cancel-all --wait-final 60s")
      }
    }
  }

  @Test func noCommandPrintsTheEnginesWords() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("instrument define BTC-USD")
      var texts = [try await sweep(2, id: "bid", in: cluster).output]
      try await cluster.command("order amend --client-id bid --quantity 0.5 --wait-final 60s")
      texts.append(try await explanation(of: "bid", has: "published as", in: cluster))
      let (files, address) = ("'\(cluster.path)/n1'", try cluster.address("n1"))
      try await eventually("the log has a checkpoint with the fills") {
        try await cluster.command("log \(files)").output.contains(/checkpoint of 20\S+Z is .*, 2 fills/)
      }
      for line in [
        "order show --client-id bid", "log \(files)", "log \(address)", "verify \(files)", "replay \(files)",
      ] {
        texts.append(try await cluster.command(line).output)
      }
      #expect(texts[0].contains("partially filled") && texts[4].contains("fill 0.01000000 at 102.00"), "\(texts)")
      for text in texts {
        #expect(!text.contains(/attest|accused|sound|partiallyFilled|\d lots|\d ticks|checkpoint +\d{10}/), "\(text)")
      }
      let shown = try await cluster.command("order show --client-id bid --json").json()
      #expect(shown["status"] as? String == "partiallyFilled")
      #expect(try await cluster.command("verify \(files) --json").json()["verdict"] as? String == "sound")
    }
  }
}
