import ArgumentParser
import Commands
import EngineBenchmark
import Foundation
import Pipeline
import RialtoClient

extension BenchCommand {
  struct Stages: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "stages",
      abstract: "Measure what each stage of an order's way costs, beside the least that it could.",
      discussion: """
        One seeded flow goes through each stage alone, in batches of 1,000: decoding a client's request, encoding, \
        hashing, signing, checking, decoding, ordering, matching, letting the undo log go, storing, sending. Right \
        after each its floor is measured: what the machine needs for the same bytes when nothing is made of them. CPU \
        time of one thread; of store, of the process. Medians of the repetitions.

        times is how often a cluster of three does it for one order; the sum is what an order costs the three \
        together, without event loop, system calls for reading, client protocol and tables for audit.

        --history adds what an order costs one node, core and log on disk, when so many entries have gone before.

        Fields of --json; ps is picoseconds of CPU an operation:
          operations, seed, flow, repetitions, batches, batch_bytes, request_bytes,
          journal_records
          stages                each: stage, what, floor, times, order_ps, floor_ps,
                                runs_ns, floor_runs_ns
          cluster_ps, cluster_floor_ps  the sums
          core_ps               the replica's whole step, submit to final, one member
          core_kept_ps          the same with what is final kept for tables and market
                                data
          log_entries           that the flow led to, fills and attestations included
          rollback_ps, book_hash_ps  taking a batch back and applying it again; a book
                                     hash every 1,000 operations
          history               each: entries, core_ps, store_ps, resident_bytes
          chain_hash, book_hash what the flow led to

        Examples:
          rialto bench stages
          rialto bench stages --operations 200000 --history 100000,1000000 --json

        Exit codes: 0 done; 1 two ways to one result disagree; 2 could not.
        """)

    @Option(help: "Operations of the flow.") var operations = 1_000_000
    @Option(help: "Which operations: paired, as bench replicate sends them, or random, as flow random makes them.")
    var flow = PipelineFlow.paired
    @Option(help: "Runs of each stage.") var repetitions = 3
    @Option(help: ArgumentHelp("Entries of history at which to measure.", valueName: "n,n…")) var history: String?
    @Option(help: "Seed of the flow.") var seed: UInt64 = 1
    @Option(help: "Directory on the disk to measure. (default: a temporary one)") var dir: String?
    @OptionGroup var files: BenchFiles
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    static let historyMax: UInt64 = 1_000_000_000

    func validate() throws {
      guard (1...100_000_000).contains(operations) else {
        throw ValidationError("--operations must be between 1 and 100,000,000.")
      }
      guard (1...100).contains(repetitions) else { throw ValidationError("--repetitions must be between 1 and 100.") }
      _ = try sizes()
    }

    func sizes() throws -> [UInt64] {
      guard let history else { return [] }
      return try history.split(separator: ",", omittingEmptySubsequences: false).map { text in
        guard let size = UInt64(text), (1...Self.historyMax).contains(size) else {
          throw ValidationError("--history: '\(text)' is no number between 1 and 1,000,000,000.")
        }
        return size
      }
    }

    func run() throws {
      try explaining {
        let path = BenchFiles.place(dir)
        do {
          try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        } catch {
          throw CommandError("\(path) cannot be made", advice: "Name another --dir.")
        }
        defer { if dir == nil { try? FileManager.default.removeItem(atPath: path) } }
        let output = try files.opened()
        if !Machine.here().isOptimised { Output.note("this is a debug build: its figures say nothing") }
        let measurement = CostMeasurement(
          operations: operations, seed: seed, flow: flow, repetitions: repetitions, directory: path,
          progress: Output.note)
        let report: CostReport
        let history = try sizes()
        do throws(PipelineError) {
          report = try measurement.measure(history: history)
        } catch {
          Output.errorLine(error)
          if case .system = error { throw ExitCode.couldNot }
          throw ExitCode.notGood
        }
        try output.tell(
          report.json, report.lines, .stages(flow, seed: seed, operations: operations), asJSON: json, of: Self.self,
          seed: seed)
      }
    }
  }
}

extension PipelineFlow: ExpressibleByArgument {}

extension CostReport {
  private static func nanoseconds(_ picoseconds: UInt64) -> String {
    "\((picoseconds / 1_000).grouped).\(picoseconds % 1_000 / 100)"
  }

  var lines: [String] {
    var table = TextTable([
      ("stage", .left), ("ns an order", .right), ("floor", .right), ("by floor", .right), ("times", .right),
      ("floor is", .left),
    ])
    for stage in CostStage.allCases {
      let (cost, floor) = (picoseconds(stage), floorPicoseconds(stage))
      let ratio = cost * 10 / max(1, floor)
      table.add([
        stage.rawValue, Self.nanoseconds(cost), Self.nanoseconds(floor), "\((ratio / 10).grouped).\(ratio % 10)",
        "\(stage.timesOfThree)", stage.floor,
      ])
    }
    table.add([
      "three nodes", Self.nanoseconds(clusterPicoseconds), Self.nanoseconds(clusterFloorPicoseconds), "", "", "",
    ])
    var lines = table.lines
    lines.append(
      "\(operations.grouped) \(flow.rawValue) operations, seed \(seed), batches of 1,000, "
        + "\(bytes / operations) bytes an operation; the replica's whole step: "
        + "\(Self.nanoseconds(stepPicoseconds)) ns for \(logEntries.grouped) entries, fills included")
    for point in history {
      lines.append(
        "after \(point.entries.grouped) entries: \(Self.nanoseconds(point.corePicoseconds)) ns an order in the core, "
          + "\(Self.nanoseconds(point.storePicoseconds)) ns in the log; \(point.residentBytes >> 20) MiB resident")
    }
    lines.append("chain \(core.chainHash), book \(core.bookHash)")
    return lines
  }

  var json: JSONLine {
    var line = JSONLine()
    line.add("operations", operations)
    line.add("seed", seed)
    line.add("flow", flow.rawValue)
    line.add("repetitions", repetitions)
    line.add("batches", batches)
    line.add("batch_bytes", bytes)
    line.add("request_bytes", requestBytes)
    line.add("journal_records", journalRecords)
    line.add(
      "stages",
      figures.map { figure -> JSONLine in
        var item = JSONLine()
        item.add("stage", figure.stage.rawValue)
        item.add("what", figure.stage.explanation)
        item.add("floor", figure.stage.floor)
        item.add("times", figure.stage.timesOfThree)
        item.add("order_ps", picoseconds(figure.stage))
        item.add("floor_ps", floorPicoseconds(figure.stage))
        item.add("runs_ns", figure.nanoseconds.map { "\($0)" })
        item.add("floor_runs_ns", figure.floorNanoseconds.map { "\($0)" })
        return item
      })
    line.add("cluster_ps", clusterPicoseconds)
    line.add("cluster_floor_ps", clusterFloorPicoseconds)
    line.add("core_ps", stepPicoseconds)
    line.add("core_kept_ps", core.picoseconds(.replica))
    line.add("log_entries", logEntries)
    line.add("rollback_ps", core.picoseconds(.rollback))
    line.add("book_hash_ps", core.picoseconds(.bookHash))
    line.add(
      "history",
      history.map { point -> JSONLine in
        var item = JSONLine()
        item.add("entries", point.entries)
        item.add("core_ps", point.corePicoseconds)
        item.add("store_ps", point.storePicoseconds)
        item.add("resident_bytes", point.residentBytes)
        return item
      })
    line.add("chain_hash", core.chainHash.description)
    line.add("book_hash", core.bookHash.description)
    return line
  }
}
