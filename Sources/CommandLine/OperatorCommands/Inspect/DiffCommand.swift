import ArgumentParser
import CommandSupport
import RialtoClient

package struct DiffCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "diff",
    abstract: "Compare replicas, and say which one is wrong, since when, why, and what to do.",
    discussion: """
      A replica is a running node, given by its name or address, or the data directory of a stopped one. With fewer \
      than two replicas, or with --cluster, all nodes of the cluster are compared too. A stopped node of a local \
      cluster is compared by its directory.

      The output names the replicas that were compared, shows each first difference, and ends with the cluster's \
      verdict. That lists every incident with its node, cause, period, effect and next step, also if the node has \
      repaired it within the last hour. A replay of the log decides which replica is wrong; the majority decides only \
      if the log cannot be replayed.

      Only final history is compared. A replica that lags, or has tentative entries, has not diverged.

      Examples:
        rialto diff
        rialto diff n1 n2
        rialto diff --to 10.0.0.1:7001 --json
        rialto diff data/n1 backup/n1

      Exit codes: 0 equal; 1 a replica is wrong; 2 undetermined, because a replica could not be compared, or \
      there is only one. Without arguments, any other fault of the cluster gives 2 as well.
      """)

  @Argument(help: ArgumentHelp("Names or addresses of nodes, or data directories.", valueName: "replica"))
  var replicas: [String] = []
  @OptionGroup var nodes: NodeOptions<AllAccounts>
  @Flag(help: "Compare every node of the cluster, even if several replicas are given.") var cluster = false
  @Flag(
    help: """
      Recompute everything from stored data, however large, and compare all exported rows. The time grows with the \
      history.
      """)
  var deep = false
  @Option(help: "Member list of the cluster, if a directory has none and its membership never changed.")
  var genesis: String?
  @Flag(help: "Print one line of JSON for each pair of the first replica and another one.") var json = false

  package init() {}

  private var isWhole: Bool { cluster || replicas.count < 2 }

  package func review(_ options: inout OptionReview) {
    let areDirectories = replicas.allSatisfy(DataDirectory.isDirectory)
    options.ignores("genesis", if: !replicas.contains(where: DataDirectory.isDirectory), "with running nodes")
    options.ignores("cluster-secret", if: areDirectories && !isWhole, "with directories")
    options.ignores("to", if: !areDirectories || !isWhole, "when the replicas are named")
  }

  package func run() async throws {
    var request = ClusterDiff.Request(places: try await places(), isWhole: isWhole)
    (request.isDeep, request.genesis) = (deep, genesis)
    if isWhole, request.addresses.isEmpty, nodes.namesNodes { request.contacts = try await nodes.addresses() }
    let diff = try await ClusterDiff.run(request)
    (json ? diff.json.map(\.text) : diff.lines).forEach(Output.result)
    if diff.verdict.kind == .wrong || diff.hasDifference { throw ExitCode.notGood }
    if !diff.isComplete || replicas.isEmpty && !diff.verdict.isGood { throw ExitCode.couldNot }
  }

  /// A directory goes before a node of the same name.
  private func places() async throws -> [ClusterDiff.Place] {
    let words = replicas.filter { !DataDirectory.isDirectory($0) }
    let advice = "Name a running node by its name or address (host:port), or a stopped one by its data directory."
    if let path = words.first(where: { $0.contains("/") }) {
      throw CommandError("there is no directory \(path)", advice: advice)
    }
    var resolved = (words.isEmpty ? [] : try await NodeNames.resolve(words))[...]
    // A mistyped directory must not look like a node that is down.
    for (word, place) in zip(words, resolved) {
      guard case .address(let address) = place, address.host == word, (try? address.lookUp()) == nil else { continue }
      throw CommandError("'\(word)' is not a directory, a node or a known host", advice: advice)
    }
    return replicas.map { word in
      switch words.contains(word) ? resolved.popFirst() : nil {
      case .address(let address)?: .node(address)
      case .stopped(_, let directory)?: .directory(directory)
      case nil: .directory(word)
      }
    }
  }
}
