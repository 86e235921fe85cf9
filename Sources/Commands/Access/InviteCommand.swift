import ArgumentParser
import RialtoClient
import Server

/// Which member an administrator asks.
struct MemberOptions: ParsableArguments {
  @Option(help: ArgumentHelp("Data directory of a member that runs on this host.", valueName: "directory"))
  var data: String?
  @Option(
    help: ArgumentHelp(
      "Or the address of a member; RIALTO_KEY_FILE names a key with the scope admin.", valueName: "host:port"))
  var to: AddressList?

  func validate() throws {
    guard (data == nil) != (to == nil) else { throw ValidationError("Name a member, with either --data or --to.") }
  }

  func connect() async throws -> RialtoClient {
    guard let data else {
      return try await NodeConnector.connect(toAny: to?.addresses ?? [], account: NodeConnector.ownAccount)
    }
    let files = NodeDirectory(path: data)
    guard let address = files.running.flatMap({ Address($0.address) }) else {
      throw CommandError("no node runs in \(data)", advice: "Start it, or name another member.")
    }
    let key = try KeyFile.load(files.keyPath)
    return try await RialtoClient.connect(
      to: address, account: AccountID(0), name: "rialto", credential: Credential(node: key, expected: key.publicKey))
  }

  static func check(name: String) throws {
    guard (1...Limits.nameBytesMax).contains(name.utf8.count) else {
      throw ValidationError("A node's name has 1 to \(Limits.nameBytesMax) bytes.")
    }
  }
}

struct InviteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "invite", abstract: "Print the line with which a new node joins.",
    discussion: """
      The line holds the cluster, its members' keys and addresses, and a secret that lets one node join under this \
      name. Any member checks it. Pass it on as you would a password.

      Example:
        rialto invite --name n4 --expires 1h --data n1    # at a member
        rialto node --data n4 --join rialto1:…            # on the new machine
      """)

  @Option(help: "Of the new node.") var name: String
  @Option(help: "For how long it is good, such as 10m, 1h or 7d. The node must have joined by then.") var expires = "1h"
  @OptionGroup var member: MemberOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  func validate() throws { try MemberOptions.check(name: name) }

  func run() async throws {
    guard let time = TimeSpan(argument: expires), time.milliseconds <= MemberRequest.millisecondsMax else {
      throw CommandError("--expires \(expires) is no time such as 10m, 1h or 7d, of at most ten years")
    }
    let invitation = try await Invitation(name: name, milliseconds: time.milliseconds, from: try await member.connect())
    let introduction = invitation.introduction
    Output.note(
      "good for \(expires) and one node; on its machine: rialto node --data \(name.quotedForShell) --join LINE")
    if introduction.addresses.allSatisfy({ HostReach(host: $0.host) == .sameHost }) {
      Output.note("the members listen on loopback: only a node on this host can reach them")
    }
    Output.result(
      asJSON: json,
      JSONLine([
        "invitation": invitation.line, "name": name, "expires_ms": introduction.grant.expiry,
        "secure": introduction.isSecure,
      ]), [invitation.line])
  }
}

struct ExpelCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "expel", abstract: "Throw a node out of a secure cluster, for good.",
    discussion: """
      The members stop talking to it and continue without it. Its key is never let in again, and its \
      invitations are void. What was final stays. A member that is down learns of it when it is back.

      The node had the file of keys: replace those, too.

      Example:
        rialto expel n4 --data n1
      """)

  private static let secondsMax = 20

  @Argument(help: "A name, for all nodes that ever had it; or the id of one former member. `rialto status` shows both.")
  var name: String
  @OptionGroup var member: MemberOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  func validate() throws { try MemberOptions.check(name: name) }

  func run() async throws {
    let client = try await member.connect()
    _ = try await client.inspect(MemberRequest.expel(name: name).bytes)
    let members = try await poll(seconds: Self.secondsMax, everyMilliseconds: 50) { () -> [String]? in
      let members = try await client.status().members
      return members.contains(name) ? nil : members
    }
    guard let members else {
      throw ExitCode.notGood(
        "\(name) is expelled, but after \(Self.secondsMax) s the members have not agreed on a view without it",
        advice: "See whether a majority of them is connected: rialto status --cluster")
    }
    Output.result(
      asJSON: json, JSONLine(["expelled": name, "members": members]),
      ["\(name) is expelled; the members are \(members.joined(separator: ", "))"])
  }
}
