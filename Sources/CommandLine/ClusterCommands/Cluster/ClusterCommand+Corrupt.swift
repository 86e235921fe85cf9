import ArgumentParser
import CommandSupport
import Formats
import Foundation
import RialtoClient

extension ClusterCommand {
  struct Corrupt: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "corrupt",
      abstract: "Inject corruption into a running node of a background cluster.",
      discussion: """
        Kinds:
          bitflip-book   flip one bit in memory: of an order's open or filled
                         quantity, or of a level's total
          bitflip-balance
                         flip one bit in memory: of an account's free balance
          bitflip-instrument, bitflip-terms, bitflip-rules
                         likewise of an instrument's fee or price step, of an
                         account's fee or order limit, of an entry's work limit
          bitflip-stop, bitflip-extreme, bitflip-list
                         of a waiting stop, a trailing extreme, an order list
          bitflip-id, bitflip-cancel, bitflip-transfer, bitflip-deadline
                         of a remembered client order id, a cancel that waits
                         for its order, a transfer, a cancel-after
          bitflip-log    flip one bit of a stored batch
          drop-entry     delete the row of a stored batch
          alter-entry    change an order's price or quantity in a stored batch
                         and update the hash, so that only the signature is wrong
          equivocate     sign and send two versions of the next batch that has
                         a limit order
          skip-fill      leave the next final fill out of all derived data
          bad-sector     alter or delete adjacent rows of the file, of any log
                         (8 rows without --run)
          lost-page      overwrite a page of the file with zeros

        --run sets how much is corrupted: consecutive batches of one log for bitflip-log, drop-entry and alter-entry, \
        rows for bad-sector, pages for lost-page.

        The command prints what it did. The node detects and repairs the corruption by itself, and `rialto diff` \
        explains it. --keep delays the repair, so that you can look first. Only nodes of a demo cluster accept this \
        command.

        Examples:
          rialto cluster corrupt n2 --kind bitflip-book --seed 7
          rialto cluster corrupt n2 --kind drop-entry --keep 30s
          rialto cluster corrupt n2 --kind bitflip-log --run 20
          rialto cluster corrupt n2 --kind lost-page
          rialto cluster corrupt n2 --kind skip-fill --json

        Exit codes: 0 done; 1 there is nothing to corrupt; 2 error.
        """)
    @Argument(help: "Name of the node.") var name: String
    @Option(help: "Kind of corruption.") var kind: CorruptionKind
    @Option(help: "How many adjacent batches, rows or pages to corrupt.") var run: Int?
    @Option(help: "Seed that picks the target; if omitted, one is chosen and printed.") var seed: UInt64?
    @Option(help: "Delay the node's repair by this long, such as 30s; ten minutes at most.", transform: TimeSpan.parse)
    var keep: TimeSpan?
    @OptionGroup var place: DirectoryOption
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      guard keep.map({ $0.milliseconds <= 600_000 }) ?? true else {
        throw ValidationError("--keep must be ten minutes (10m) at most.")
      }
      guard let run else { return }
      guard kind.ofNeighbours != nil else {
        let names = CorruptionKind.allCases.filter { $0.ofNeighbours != nil }.map(\.name).joined(separator: ", ")
        throw ValidationError("--run is for damage to the file: \(names).")
      }
      guard (1...LogCorruption.runMax).contains(run) else {
        throw ValidationError("--run must be between 1 and \(LogCorruption.runMax.grouped).")
      }
    }

    func run() async throws {
      try place.directory.knows(name)
      guard let node = try place.directory.node(name).running else {
        throw CommandError("\(name) is not running", advice: "Start it with `rialto cluster restart \(name)`.")
      }
      let seed = seed ?? UInt64.random(in: 1...999_999)
      let client = try await node.connect()
      do throws(ClientError) {
        if let keep { try await client.inject(.pause(milliseconds: keep.milliseconds)) }
        let text = try await kind.inject(into: client, run: run, seed: seed)
        await client.close()
        let line = JSONLine(["node": name, "kind": kind.name, "seed": seed, "done": text])
        Output.result(asJSON: json, line, ["\(name), seed \(seed): \(text)"])
      } catch {
        guard case .requestRefused(let refusal) = error, refusal.cause == .notFound else { throw error }
        await client.close()
        Output.note("\(name): \(refusal.text)")
        throw ExitCode.notGood
      }
    }

  }
}

/// A value of `--kind`: corruption of one item, or of adjacent items in the file.
package enum CorruptionKind: Hashable, Sendable, CaseIterable, ExpressibleByArgument {
  case one(Corruption)
  case state(StateFlip)
  case neighbours(LogCorruption)

  /// A kind that exists for one batch and for adjacent batches has one name.
  package static let allCases: [CorruptionKind] =
    Corruption.allCases.map { Self.one($0) } + StateFlip.allCases.map { Self.state($0) } + [
      .neighbours(.badSector), .neighbours(.lostPage),
    ]

  package init?(argument: String) {
    guard let found = Self.allCases.first(where: { $0.name == argument }) else { return nil }
    self = found
  }

  package static var allValueStrings: [String] { allCases.map(\.name) }

  package var name: String {
    switch self {
    case .one(let kind): kind.name
    case .state(let kind): "bitflip-\(kind)"
    case .neighbours(let kind): kind.name
    }
  }

  /// The same corruption for several adjacent items; nil if it does not affect the file.
  package var ofNeighbours: LogCorruption? {
    switch self {
    case .one(let kind): LogCorruption.allCases.first { $0.name == kind.name }
    case .state: nil
    case .neighbours(let kind): kind
    }
  }

  package func inject(into client: RialtoClient, run: Int?, seed: UInt64) async throws(ClientError) -> String {
    switch self {
    case .one(let kind):
      guard let run, run > 1, let several = ofNeighbours else {
        return try await client.inject(.corrupt(kind, seed: seed))
      }
      return try await client.damage(LogFault(several, run: run, seed: seed))
    case .state(let kind): return try await client.flip(kind, seed: seed)
    case .neighbours(let kind):
      return try await client.damage(LogFault(kind, run: run ?? (kind == .badSector ? 8 : 1), seed: seed))
    }
  }
}
