import ArgumentParser
import CommandSupport
import Formats
import OrderBook
import Primitives
import RialtoClient

package struct ClientIDsCommand: AsyncParsableCommand, ReviewsOptions {
  /// With fewer, one burst of orders would be forgotten before its client could retry.
  static let limits = 1_000...RememberedIDs.limits.upperBound

  package static let configuration = CommandConfiguration(
    commandName: "client-ids", abstract: "Show how long client order ids are remembered, or set how many are.",
    discussion: """
      A client order id makes an order idempotent: a retry with the same id has no second effect. A cluster remembers \
      an id for ten minutes, unless newer ids evict it earlier. An open order always keeps its id, and each account \
      keeps its newest \(OwnListLimits().perAccount) ids. An order that is sent again after its id was forgotten \
      becomes a second order. To cover ten minutes, remember 600 times as many ids as there are orders per second. A \
      million ids take 125 MB of memory on every node, and 25 to 70 MB of every snapshot.

      --max applies to the whole cluster, and the command waits until it is final. Lowering the number evicts the \
      oldest ids at once; raising it does not recover evicted ids.

      Examples:
        rialto client-ids
        rialto client-ids --max 6000000

      Exit codes: 0 shown or set; 1 refused, or the outcome is not known; 2 error.
      """)

  @Option(
    help: ArgumentHelp(
      "How many ids to remember: \(limits.lowerBound.grouped) to \(limits.upperBound.grouped). A new cluster has "
        + "\(Limits.clientOrderIDsMax.grouped).", valueName: "count"))
  var max: UInt64?
  @OptionGroup var final: FinalOptions<AllAccounts>

  package init() {}

  package func validate() throws {
    guard let max, !Self.limits.contains(max) else { return }
    throw ValidationError(
      "--max must be from \(Self.limits.lowerBound.grouped) to \(Self.limits.upperBound.grouped), not \(max.grouped).")
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("timeout", "wait-final", if: max == nil, "without --max")
  }

  package func run() async throws {
    let client = try await final.nodes.connectToRead()
    var ids = try await Self.memory(at: client)
    if let max {
      let outcome = try await final.outcome(check: "client-ids") {
        try await client.rememberClientOrderIDs(atMost: max, timeoutMilliseconds: $0)
      }
      if let reason = outcome.rejectCause {
        throw ExitCode.notGood("rejected: \(reason)", advice: "Nothing has changed.")
      }
      ids = try await Self.memory(at: client)
    }
    await client.close()
    Output.result(asJSON: final.json, ids.json, [ids.line])
  }

  private static func memory(at client: RialtoClient) async throws -> ClientIDMemory {
    let status = try await client.briefStatus()
    if let ids = ClientIDMemory(status) { return ids }
    throw CommandError("\(status.name) is \(status.health); ask another node")
  }
}

/// The part of a node's status that says how many client order ids it remembers, and for how long.
struct ClientIDMemory {
  let count: UInt64
  let countMax: UInt64
  let seconds: UInt64

  /// Nil for a node without a sound book.
  init?(_ status: NodeStatus) {
    guard let count = status.clientOrderIDs, let countMax = status.clientOrderIDsMax,
      let seconds = status.clientOrderIDSeconds
    else { return nil }
    (self.count, self.countMax, self.seconds) = (count, countMax, seconds)
  }

  var isShort: Bool { seconds * 1_000 < Limits.clientOrderIDWindowMilliseconds }

  var line: String {
    let time = isShort ? "only \(seconds) s, not ten minutes" : "ten minutes"
    return "client order ids last \(time) (\(count.grouped) of at most \(countMax.grouped))"
      + (isShort ? ", except for each account's newest \(OwnListLimits().perAccount)" : "")
  }

  var json: JSONLine {
    JSONLine(["client_order_ids": count, "client_order_ids_max": countMax, "client_order_id_seconds": seconds])
  }
}
