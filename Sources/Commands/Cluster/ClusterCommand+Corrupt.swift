import ArgumentParser
import Foundation
import RialtoClient

extension ClusterCommand {
  struct Corrupt: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "corrupt",
      abstract: "Damage a running node of a background cluster on purpose.",
      discussion: """
        Kinds:
          bitflip-book   one bit of an order's open or filled quantity in the
                         memory of the node, or of a level's sum
          bitflip-log    one bit of a batch that is stored in its file
          drop-entry     the row of a stored batch is deleted
          alter-entry    an order in a stored batch gets another price or
                         quantity, and the batch its new hash: it looks
                         right, but nobody signed it
          equivocate     the next batch with a limit order that the node takes
                         goes out in two versions, both signed
          skip-fill      the next final fill is left out of everything that
                         the node derives from it
          bad-sector     rows that lie side by side in the file, 8 without
                         --run, are altered or deleted, of whatever log
          lost-page      a page of the file is overwritten with zeros

        With --run, bitflip-log, drop-entry and alter-entry damage so many batches that follow each other in one log, \
        bad-sector so many rows, and lost-page so many pages.

        What was done is printed. The node finds it by itself: look with `rialto findings`. With --keep it leaves \
        everything as it is for so long first, to look at with `rialto diff`, and with `rialto diff --deep` at what is \
        damaged in its file (bitflip-log, drop-entry, alter-entry). Any node that is not of a demo cluster refuses.

        Examples:
          rialto cluster corrupt n2 --kind bitflip-book --seed 7
          rialto cluster corrupt n2 --kind drop-entry --keep 30s
          rialto cluster corrupt n2 --kind bitflip-log --run 20
          rialto cluster corrupt n2 --kind lost-page
          rialto cluster corrupt n2 --kind skip-fill --json

        Exit codes: 0 done; 1 there is nothing to damage; 2 could not.
        """)
    @Argument(help: "Name of the node.") var name: String
    @Option(help: "What to do.") var kind: CorruptionKind
    @Option(help: "How many neighbours in the file are damaged.") var run: Int?
    @Option(help: "Decides what exactly is damaged; without it, a new one that is printed.") var seed: UInt64?
    @Option(help: "Let the node look after itself only after this, such as 30s; ten minutes at most.")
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
      guard let node = place.directory.node(name).running else {
        throw CommandError("\(name) does not run", advice: "Start it with `rialto cluster restart \(name)`.")
      }
      let seed = seed ?? UInt64.random(in: 1...999_999)
      let client = try await node.connect()
      do throws(ClientError) {
        if let keep { try await client.inject(.pause(milliseconds: keep.milliseconds)) }
        let text = try await kind.inject(into: client, run: run, seed: seed)
        await client.close()
        tell(text, seed)
      } catch {
        guard case .requestRefused(let refusal) = error, refusal.code == .notFound else { throw error }
        await client.close()
        Output.note("\(name): \(refusal.text)")
        throw ExitCode.notGood
      }
    }

    private func tell(_ text: String, _ seed: UInt64) {
      guard json else { return Output.result("\(name), seed \(seed): \(text)") }
      Output.result(json: ["node": name, "kind": kind.name, "seed": seed, "done": text])
    }
  }
}

/// What a person calls damage on purpose: to one thing, or to neighbours in the file.
package enum CorruptionKind: Hashable, Sendable, CaseIterable, ExpressibleByArgument {
  case one(Corruption)
  case neighbours(LogCorruption)

  /// Neighbours of the kinds that one batch can have, too, go by the same name.
  package static let allCases: [CorruptionKind] =
    Corruption.allCases.map { .one($0) } + [.neighbours(.badSector), .neighbours(.lostPage)]

  package init?(argument: String) {
    guard let found = Self.allCases.first(where: { $0.name == argument }) else { return nil }
    self = found
  }

  package static var allValueStrings: [String] { allCases.map(\.name) }

  package var name: String {
    switch self {
    case .one(let kind): kind.name
    case .neighbours(let kind): kind.name
    }
  }

  /// The same to several neighbours; nil for what is not in the file.
  package var ofNeighbours: LogCorruption? {
    switch self {
    case .one(let kind): LogCorruption.allCases.first { $0.name == kind.name }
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
    case .neighbours(let kind):
      return try await client.damage(LogFault(kind, run: run ?? (kind == .badSector ? 8 : 1), seed: seed))
    }
  }
}
