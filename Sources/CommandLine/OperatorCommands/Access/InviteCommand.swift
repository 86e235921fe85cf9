import ArgumentParser
import CommandSupport
import Formats
import Provisioning
import RialtoClient

/// The options that select the member to which an admin command connects; by default a local member.
package struct MemberOptions: ParsableArguments, ReviewsOptions {
  @Option(help: ArgumentHelp("Data directory of a member that runs on this host.", valueName: "directory"))
  package var data: String?
  @Option(
    help: ArgumentHelp(
      "Name or host:port of a member, instead of --data; needs --cluster-secret, or an admin key in RIALTO_KEY_FILE.",
      valueName: "node"))
  package var to: AddressList?
  @OptionGroup var secret: ClusterSecretOption

  package init() {}

  package func validate() throws {
    guard data == nil || to == nil else { throw ValidationError("Name a member with either --data or --to.") }
  }

  package func connect(about subject: String? = nil) async throws -> RialtoClient {
    guard let data else {
      let addresses = try await to.addressesOrLocal()
      return try await NodeConnector.connect(toAny: addresses, account: NodeConnector.ownAccount, about: subject)
    }
    let files = NodeDirectory(path: data)
    guard let address = files.running.flatMap({ Address($0.address) }) else {
      throw CommandError("no node is running in \(data)", advice: "Start it, or name another member.")
    }
    let key = try KeyFile.load(files.runningKeyPath)
    return try await RialtoClient.connect(
      to: address, account: AccountID(0), name: "rialto", credential: Credential(node: key, expected: key.publicKey))
  }

  static func check(name: String) throws {
    guard (1...Limits.nameBytesMax).contains(name.utf8.count) else {
      throw ValidationError("A node's name has 1 to \(Limits.nameBytesMax) bytes.")
    }
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("cluster-secret", if: data != nil, "with --data")
  }
}

package struct InviteCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "invite", abstract: "Print an invitation that lets a new node join.",
    discussion: """
      The invitation is one line. It holds the cluster id, the members' keys and addresses, and a secret that admits \
      one node under this name. Any member can check it. Treat it like a password.

      If a member with this name is down, the command removes that member, as `rialto leave NAME` does.

      Example:
        rialto invite --name n4 --expires 1h --data n1    # at a member
        rialto node --data n4 --join rialto1:…            # on the new machine
      """)

  @Option(help: "Name of the new node.") var name: String
  @Option(help: "Time within which the node must join, such as 10m, 1h or 7d.") var expires = "1h"
  @OptionGroup var member: MemberOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  package init() {}

  package func validate() throws { try MemberOptions.check(name: name) }

  package func run() async throws {
    guard let time = TimeSpan(argument: expires), time.milliseconds <= MemberRequest.millisecondsMax else {
      throw CommandError("--expires \(expires) must be a duration of at most ten years", advice: TimeSpan.advice)
    }
    let invitation = try await Invitation(name: name, milliseconds: time.milliseconds, from: try await member.connect())
    let introduction = invitation.introduction
    Output.note(
      "valid for \(time.words) and one node; on its machine, run: "
        + "rialto node --data \(name.quotedForShell) --join LINE" + (introduction.isSecure ? "" : " --insecure"))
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

package struct ExpelCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "expel", abstract: "Ban a node from a secure cluster permanently.",
    discussion: """
      The members disconnect the node and continue without it. Its key is never admitted again, and its invitations \
      become invalid. Its final entries stay in effect. A member that is down learns of the ban when it returns.

      The node had a copy of the account keys, and of the cluster secret if there is one. Replace those too.

      Example:
        rialto expel n4 --data n1
      """)

  private static let secondsMax = 20

  @Argument(help: "A name (bans every node that ever had it), or a former member's id. See `rialto status`.")
  var name: String
  @OptionGroup var member: MemberOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  package init() {}

  package func validate() throws { try MemberOptions.check(name: name) }

  package func run() async throws {
    let client = try await member.connect(about: name)
    let hasSecret = try await client.administer(.expel(name: name)) == [1]
    if hasSecret {
      Output.note(
        "warning: the machine of \(name) still has the cluster secret, with which it can join again and act as an "
          + "admin. Replace the secret on all other machines now")
    }
    guard let members = try await client.members(without: name, seconds: Self.secondsMax) else {
      throw ExitCode.notGood(
        "\(name) is expelled, but after \(Self.secondsMax) s the members have not agreed on a view without it",
        advice: "Check that a majority is connected: rialto status --cluster")
    }
    Output.result(
      asJSON: json, JSONLine(["expelled": name, "members": members, "has_cluster_secret": hasSecret]),
      ["\(name) is expelled; the members are \(members.joined(separator: ", "))"])
  }
}
