import Foundation
import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing

/// All commands give the same verdict on whether the nodes agree.
@Suite(.takesTurns) struct JudgementTests {
  @Test func hashNeedsNoCheckpointInANewCluster() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let run = try await rialto("hash", "--to", cluster.address("n1").description)
      #expect(run.code == 0, "\(run)")
    }
  }

  @Test func everyCommandComparesANodeThatIsCutOff() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let (instrument, client) = (try await cluster.defineInstrument(), try await cluster.connect("n1"))
      try await cluster.partition([["n1", "n2"], ["n3"]])
      for command in [["status", "--cluster"], ["hash", "--cluster"], ["top"]] {
        try await eventually("\(command[0]) says that n3 is behind") {
          try await client.accepted(.limit(instrument, .buy, 100, 1))
          let json = try await rialto(command + ["--to", cluster.address("n1").description, "--json"]).json()
          return try await client.status().writers?.count == 2
            && (json["judgement"] as? String)?.hasSuffix("; n3 is behind") == true
        }
      }
    }
  }

  /// A skipped fill leaves the books equal, so only a comparison at a checkpoint finds it.
  @Test func everyCommandNamesTheNodeThatDiffers() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let to = try cluster.address("n1").description
      let client = try await cluster.connect("n1")
      func expectEverywhere(_ words: String, agrees: Bool) async throws {
        for command in [["status", "--cluster"], ["hash", "--cluster"], ["top"]] {
          try await eventually("\(command[0]) says \(words)") {
            for side in [Side.sell, .buy] { try await client.accepted(.limit(instrument, side, 100, 1)) }
            let run = try await rialto(command + ["--to", to, "--json"])
            let json = try run.json()
            return json["agreement"] as? Bool == agrees && run.code == (agrees ? 0 : 1)
              && (json["judgement"] as? String)?.hasPrefix(words) == true
          }
        }
      }
      try await expectEverywhere("all agree at checkpoint ", agrees: true)
      let victim = try await cluster.connect("n2")
      try await victim.inject(.pause(milliseconds: 120_000))
      try await victim.inject(.corrupt(.skipFill, seed: 1))
      try await expectEverywhere("DISAGREEMENT: n2 differs at checkpoint ", agrees: false)
    }
  }
}
