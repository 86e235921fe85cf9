import ArgumentParser
import CommandSupport
import Formats
import RialtoClient
import Storage
import Synchronization

extension ClusterCommand {
  struct Up: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "up",
      abstract: "Start a cluster in the background, or restart the one in its directory.",
      discussion: """
        Each node also serves a live page, metrics, and HTTP and WebSocket with demo keys, on a second local port. \
        With --fix it serves FIX 4.4 on a third, and a QuickFIX settings file lists all nodes.

        If a node fails to start, it is reported and the others keep running. Only one command at a time changes a \
        cluster; the next one waits. The options for slow and unreachable nodes are stored, and apply to each node \
        from its next start.

        Examples:
          rialto cluster up --nodes 3
          rialto cluster status
          rialto cluster down

        Exit codes: 0 all nodes are running; 1 some are not, or the command was interrupted and stopped the nodes it \
        had started; 2 error.
        """)
    @Option(help: "Nodes of a new cluster. (default: 3)") var nodes: Int?
    @Option(help: "In a new cluster, a node gossips with twice this many random peers. (default: 3)")
    var fanout: Int?
    @Option(help: "In a new cluster, lowest level that nodes log to their files. (default: info)") var logLevel: String?
    @Flag(name: .customLong("no-http"), help: "Start the nodes without HTTP and WebSocket.")
    var isWithoutHTTP = false
    @Flag(inversion: .prefixedNo, help: "Start the nodes with FIX. (default: the last choice, else without)")
    var fix: Bool?
    @OptionGroup(title: "Slow and unreachable nodes") var writers: WriterOptions
    @OptionGroup var place: DirectoryOption
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      guard (1...ClusterDirectory.nodesMax).contains(nodes ?? 3), fanout ?? 3 >= 1 else {
        throw ValidationError("--nodes must be between 1 and \(ClusterDirectory.nodesMax), --fanout at least 1.")
      }
    }

    func run() async throws {
      let directory = place.directoryWithoutDemo
      try directory.claim(making: true)
      let idle = Mutex<[String]>([])
      let failed = try await StopSignals.cancelling {
        let names = try settle(directory).filter { directory.node($0).running == nil }
        idle.withLock { $0 = names }
        try directory.set(http: !isWithoutHTTP)
        try directory.set(fix: fix)
        try directory.set(writers)
        ScratchLocation.warnIfInMemory(directory.path)
        return try await Self.start(names, directory)
      } cleanUp: { isInterrupted in
        guard isInterrupted else { return }
        let ended = try await directory.stop(idle.withLock { $0 })
        Output.note("interrupted; stopped \(ended.count.counted("node")) that it had started")
      }
      let running = try directory.running()
      try show(running, failed, directory)
      if !failed.isEmpty { throw running.isEmpty ? ExitCode.couldNot : ExitCode.notGood }
    }

    private func settle(_ directory: ClusterDirectory) throws -> [String] {
      guard let there = try directory.recover() else {
        try directory.create(.init(nodes: nodes ?? 3, fanout: fanout ?? 3, seed: 0, logLevel: logLevel ?? "info"))
        return try directory.settings().names
      }
      if nodes ?? there.nodes != there.nodes || fanout ?? there.fanout != there.fanout {
        throw CommandError(
          "\(directory.path) holds a cluster of \(there.nodes) nodes with fanout \(there.fanout)",
          advice: "Leave the options out to start it again, or name another --dir.")
      }
      if let logLevel, logLevel != there.logLevel {
        Output.warning("--log-level has no effect on an existing cluster, which keeps the level \(there.logLevel)")
      }
      let running = try directory.running()
      if !running.isEmpty {
        var options = writers.given.keys.sorted() + (isWithoutHTTP && there.http == true ? ["--no-http"] : [])
        if let fix, running.contains(where: { ($0.fix != nil) != fix }) { options.append(fix ? "--fix" : "--no-fix") }
        for option in options {
          Output.warning("\(option) has no effect on the running nodes until they restart")
        }
      }
      if there.names.isEmpty { throw directory.noNodeLeft }
      return there.names.sorted(byName: \.self)
    }

    private typealias Failure = (name: String, error: String)

    /// - Returns: those that do not start.
    private static func start(_ names: [String], _ directory: ClusterDirectory) async throws -> [Failure] {
      let failed = Mutex<[Failure]>([])
      try await ClusterStart.run(names) { name in
        do {
          let process = try await directory.start(name, attached: false)
          Output.note("\(name) listens on \(process.places)")
          return true
        } catch is CancellationError {
          throw CancellationError()
        } catch {
          // The lock keeps the lines of one error together.
          failed.withLock { list in
            Output.explain(error)
            list.append((name, "\(error)"))
          }
          return false
        }
      }
      return failed.withLock { $0 }.sorted(byName: \.name)
    }

    private func show(_ running: [RunningNode], _ failed: [Failure], _ directory: ClusterDirectory) throws {
      if let http = running.lazy.compactMap(\.http).first {
        Output.note("watch it live: http://\(http)/, or `rialto top\(directory.option)`")
      }
      let initiator = directory.initiator(for: try directory.settings())
      let ports = running.compactMap(\.fix)
      if let initiator, !ports.isEmpty {
        Output.note("FIX 4.4: \(ports.joined(separator: ", "))")
        Output.note("QuickFIX settings: \(initiator.path)")
        for remark in initiator.remarks { Output.note(remark) }
      }
      if json {
        return Output.result(json: [
          "directory": directory.path, "nodes": running.map(\.json), "fix_settings": initiator?.path,
          "failed": failed.map { failure in JSONLine(["name": failure.name, "error": failure.error]) },
        ])
      }
      guard !running.isEmpty else { return Output.result("no node of \(directory.path) is running") }
      let verb = running.count == 1 ? "runs" : "run"
      let lacking = failed.isEmpty ? "" : "; not running: \(failed.map(\.name).joined(separator: ", "))"
      let addresses = running.map(\.address).joined(separator: ",")
      Output.result(
        "\(running.count.counted("node")) \(verb) in \(directory.path)\(lacking). "
          + "Next: rialto flow random --to \(addresses)")
    }
  }
}
