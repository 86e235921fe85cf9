import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

package struct LeaveCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "leave", abstract: "Remove a node from its cluster and stop it; its files stay.",
    discussion: """
      A node that is only stopped stays a member, and resumes when it is started again. This command ends the \
      membership. The node's orders become final first; then the other nodes continue without it. The node refuses to \
      start again, unless `rialto node --rejoin` lets it join as a new member. In a secure cluster its key loses all \
      rights, so it then needs the cluster secret or a new invitation.

      A node that is down cannot leave by itself. It stays a member and counts towards the quorum, and `rialto status` \
      lists it as missing. If it will never return, give its name and the address of any member. A majority of the \
      members must be running.

      Before you scale a StatefulSet down, --from removes the nodes that the scale-down will delete, whether they are \
      running or not. Give --to the addresses of members that stay, separated by commas. If no node matches --from, \
      the command does nothing and succeeds.

      Examples:
        rialto leave --to 127.0.0.1:7003
        rialto leave n3 --to 127.0.0.1:7001
        rialto leave --from rialto-3 --to rialto-0.rialto-peers:7001

      Exit codes: 0 the node has left; 1 the cluster did not release it, so it stays a member; 2 error.
      """)

  @Argument(help: "Name of a node that is permanently down. (default: the node at --to leaves)") var name: String?
  @Option(
    help: ArgumentHelp(
      "Name or host:port of the leaving node or, with NAME, of any member. (default: this host's node)",
      valueName: "node"))
  var to: AddressList?
  @Option(
    help: ArgumentHelp(
      "Remove this node, such as rialto-3, and all nodes with the same name prefix and a higher number.",
      valueName: "name"))
  var from: ScaleDown?
  @OptionGroup var secret: ClusterSecretOption
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  package init() {}

  package func validate() throws {
    try name.map(MemberOptions.check)
    guard name == nil || from == nil else { throw ValidationError("give a name or --from, not both") }
  }

  package func run() async throws {
    let client = try await connect()
    if let from { return try await from.run(at: client, report: report) }
    let asked = try await client.briefStatus().name
    let name = name ?? asked
    let refusal =
      name == asked ? try await LeaveRequest.leave(client) : try await LeaveRequest.leave(for: name, at: client)
    try report(name, refusal)
  }

  private func report(_ name: String, _ refusal: RequestRefusal?) throws {
    if json {
      var line = JSONLine(["node": name, "left": refusal == nil])
      if let refusal { line.add("reason", refusal.text) }
      Output.result(line.text)
    } else if refusal == nil {
      Output.result("\(name) has left the cluster")
    }
    guard let refusal else { return }
    if !json { Output.errorLine(CommandError("\(name) has not left: \(refusal.text)")) }
    throw ExitCode.notGood
  }

  private func connect() async throws -> RialtoClient {
    let addresses = try await to.addressesOrLocal()
    if name == nil, from == nil, try await leadToSeveralNodes(addresses) {
      throw CommandError("it is not clear which node should leave", advice: "Give --to the address of that node only.")
    }
    return try await NodeConnector.connect(toAny: addresses, account: AccountID(1))
  }

  /// A single name may stand for a whole cluster, as that of a Kubernetes service does.
  private func leadToSeveralNodes(_ addresses: [Address]) async throws -> Bool {
    guard addresses.count == 1 else { return true }
    let places = await NodeSearch.addresses(of: addresses[0])
    guard places.count > 1 else { return false }
    let keys = try await places.mapAtOnce { try? await NodeConnector.connect(to: $0).nodeKey }
    return Set(keys.compactMap(\.self)).count > 1
  }
}
