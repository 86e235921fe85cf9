import Exporting
import Foundation
import RialtoClient
import Server

/// The rows of the command line.
extension MatrixItems {
  /// The commands without a row. A group stands for all of its subcommands.
  static let otherCommands = [
    // They change something, and deny no order, list or transfer.
    "order place", "order oco", "order bracket", "order cancel-all", "order cancel-after", "instrument define",
    "instrument set", "funds deposit", "funds withdraw", "funds transfer", "funds reconcile", "account add",
    "account remove", "account confirm", "account limit", "account set", "invite", "leave", "expel", "flow",
    // They run nodes, or work on files.
    "peer", "demo", "cluster", "node", "gateway", "key", "genesis", "replay", "restore", "verify", "bench", "simulate",
    "maelstrom",
    // They show the health of nodes, or keys, which the log does not decide.
    "top", "findings", "account list",
  ]

  /// The slow ones come first.
  var commandReads: [MatrixRead] {
    var all: [MatrixRead] = [
      .command("backup FILE --json", only: ["orders", "fills", "transfers"]),
      .command("diff HEALTHY NODE --deep --json", only: ["verdict"]),
      .command("diff HEALTHY NODE --json", only: ["verdict"]),
    ]
    let names = orders.map { "\($0.dot)" } + ["\(lists[1].dot)", orders[orders.count - 2].name + " --account 1"]
    all += names.map { .command("explain \($0) --json", without: ["nodes"]) }
    all += ExportTable.allCases.map { .command("export \($0) --format csv") }
    all += [
      .command("log NODE"), .command("log NODE --to \(orders[orders.count - 1].dot)"),
      .command("funds statement --account 1 --format csv --until \(end)"),
      .command("hash --to HEALTHY,NODE --json", only: ["agreement"]),
      .command("status --json", only: ["nodes", "orders", "fills", "book_hash"]),
      .command("instrument list"), .command("funds history --account 1"), .command("funds audit"),
      .command("account show --account 1"), .command("client-ids"), .command("funds retention"),
    ]
    all += transfers.map { .command("funds history --account 1 --id \($0.name)") }
    for (level, denial): (String, MatrixRead.Denial) in [("--tentative", .needsWarning), ("--final", .needsMajority)] {
      all += ["book \(TestCluster.symbol)", "trades", "funds show --account 1", "order show --account 1"].map {
        .command("\($0) \(level)")
      }
      for item in [orders, lists].flatMap({ $0.dropFirst().prefix(2) }) {
        all += ["\(item.dot)", "--client-id \(item.name)"].map {
          .command("order show \($0) --account 1 \(level)", denial)
        }
      }
    }
    return all
  }
}

extension MatrixRead {
  /// - Parameter line: `NODE` and `HEALTHY` stand for two nodes, and `FILE` for a new file. Without `NODE` it gets
  ///   `--to`.
  static func command(
    _ line: String, _ denial: Denial = .needsMajority, only: Set<String>? = nil, without: Set<String> = []
  ) -> MatrixRead {
    MatrixRead(.command, line, denial) { node in
      let words = try (line.contains("NODE") ? line : line + " --to NODE").split(separator: " ").map {
        try $0.replacingOccurrences(of: "NODE", with: "\(node.cluster.address(node.name))")
          .replacingOccurrences(of: "HEALTHY", with: "\(node.cluster.address(node.name == "n1" ? "n2" : "n1"))")
          .replacingOccurrences(of: "FILE", with: node.cluster.directory(UUID().uuidString))
      }
      let process = try RialtoProcess(words)
      // An export says what it waits for, and gives up only after half a minute.
      while words[0] == "export", process.isRunning {
        if process.errors.contains("waiting for the history tables") { return .refused(process.errors) }
        try await Task.sleep(for: .milliseconds(100))
      }
      return try await process.outcome().reported { only?.contains($0) ?? !without.contains($0) }
    }
  }
}

extension CommandOutcome {
  private static let denials = ["no such", "there is no", "has no entry", "no final transfer", "is not in this log"]
  private static let gaps = [
    "are behind", "is behind", "may be incomplete", "may lack", "begins later", "cannot rule out",
  ]

  fileprivate func reported(keeping isKept: (String) -> Bool) -> Reported {
    let stale = "the answer of"
    var reported = Reported.json(output, keeping: isKept)
    if Self.denials.contains(where: errors.contains) || output.contains(#""known":false"#) {
      reported = .denied(errors)
    } else if !(0...2).contains(code) {
      reported = .answer(self)
    } else if code == 2 || code == 1 && errors.contains("refused") {
      reported = .refused(output + errors)
    } else {
      let notes = errors.components(separatedBy: "\n")
      reported.caveat =
        ["more fill", "rebuilding", #""checkpoint_hash":null"#].contains(where: output.contains)
        ? output : notes.first { !$0.contains(stale) && Self.gaps.contains(where: $0.contains) }
    }
    reported.lacksPeer = errors.contains("fees are not shown")
    reported.isStale = errors.contains(stale) || output.contains(#""stale":""#)
    return reported
  }
}
