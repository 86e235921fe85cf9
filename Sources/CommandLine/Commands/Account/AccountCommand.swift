import ArgumentParser
import CommandSupport
import Formats
import OperatorCommands
import RialtoClient

struct AccountCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "account", abstract: "Manage accounts: keys, limits, fees and freezes.",
    discussion: """
      A secure cluster stores and replicates its account keys. An admin can change them at any member. The other \
      members and all gateways apply the change within two seconds, and close the connections of removed keys.

      With --keys, these commands edit a file instead. Nodes and gateways load the file with --keys, in addition to \
      the cluster's keys, and reload it within a second of a change. Every host needs a copy. If a key is both in the \
      file and in the cluster, the cluster's record wins, even if the key was removed there. If both set a limit, the \
      lower limit applies.

      Each line of the file has a key, its secret, an account, scopes and limits. `#` begins a comment. Instead of the \
      secret, a line may have `ed25519` or `rsa`, followed by a public key in base64.

        bot-3f9a1c… 5c1e07… 7 read trade orders=100 open=1000 sockets=4
        web-70b2e4… ed25519 MCowBQ… 7 read orders

      Scopes: `read` shows the account's orders; `orders` places and cancels them; `trade` may also pay other \
      accounts. `admin` does all this for every account, and may also define instruments, read the log, invite, expel, \
      and read and change the cluster's keys.

      Commands connect with the key in the file that RIALTO_KEY_FILE names. That file holds one such line, or a node's \
      own key.

      Examples:
        rialto account add bot --account 7 --out bot.key --data n1
        rialto account add bot --account 7 --out bot.key --keys keys
        RIALTO_KEY_FILE=bot.key rialto book --to 10.0.0.1:7001

      Exit codes: 0 done (in a cluster: a majority of the members has the change on disk); 1 done, but at fewer \
      members than a majority; 2 error.
      """,
    subcommands: [Add.self, List.self, Remove.self, Confirm.self, Limit.self, SetTerms.self, Show.self])

  struct Common: ParsableArguments, ReviewsOptions {
    @OptionGroup var member: MemberOptions
    @Option(help: ArgumentHelp("Use this key file instead of a cluster's keys.", valueName: "file")) var keys: String?
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      guard keys == nil || member.data == nil && member.to == nil else {
        throw ValidationError("Name either a file with --keys, or a member with --data or --to.")
      }
    }

    func review(_ options: inout OptionReview) { options.ignores("cluster-secret", if: keys != nil, "with --keys") }
  }

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "list", abstract: "List the keys of a cluster or of a file, without their secrets.",
      discussion: """
        The list of a cluster omits the keys and limits that its nodes load from a file with --keys.

        Example:
          rialto account list --data n1
        """)

    @OptionGroup var common: Common
    @Flag(help: "Also show each key's kind and fingerprint, as --json always does.") var long = false

    func run() async throws {
      let file = try common.keys.map(AccountKeyFile.load)
      let keys: [ListedKey] =
        if let file { SharedKeys().keys(andOfFile: file).map { ListedKey($0) } } else {
          try await ClusterKeys(common.member).read().listed
        }
      let hasComments = keys.contains { $0.comment != nil }
      let further: [String] = (long ? ["kind", "fingerprint"] : []) + (hasComments ? ["comment"] : [])
      var table = TextTable(
        [("key", .left), ("account", .right), ("scopes", .left), ("limits", .left)] + further.map { ($0, .left) })
      var objects: [JSONLine] = []
      for key in keys {
        let scopes = key.scopes.words.joined(separator: " ") + (key.isConfirmed ? "" : " (unconfirmed)")
        var cells = [key.key, "\(key.account)", scopes, key.limits.text ?? "-"]
        if long { cells += [key.kind, key.fingerprint] }
        table.add(cells + (hasComments ? [key.comment ?? ""] : []))
        var object = key.json
        if file == nil {
          object.add("comment", key.comment)
          object.add("confirmed", key.isConfirmed)
        }
        objects.append(object)
      }
      Output.result(asJSON: common.json, JSONLine(["keys": objects]), keys.isEmpty ? ["no keys"] : table.lines)
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove", abstract: "Remove a key. The account's orders and limits stay.",
      discussion: """
        Example:
          rialto account remove bot --data n1
        """)

    @Argument(help: "The key, or its label if that is unique.") var key: String
    @OptionGroup var common: Common

    func run() async throws {
      guard let path = common.keys else { return try await removeFromCluster() }
      // Fail here, so that `edit` does not create the file.
      _ = try AccountKeyFile.load(path)
      try AccountKeyFile.edit(path) { lines, keys in
        AccountKeyFile.remove(try find(among: keys), from: &lines, keys)
      }
      Output.result(asJSON: common.json, JSONLine(["removed": true]), ["removed the key from \(path)"])
    }

    private func removeFromCluster() async throws {
      let cluster = try await ClusterKeys(common.member)
      let shared = try await cluster.read()
      let keys = shared.keys(andOfFile: []) + shared.unconfirmed
      let outcome: KeyOutcome
      do {
        // The list lacks removed keys. Removing such a key again shows how far the removal has spread.
        let isListed = keys.contains { $0.key == key || $0.label == key }
        let isName = KeyRequest.remove(key: key).flaw == nil
        outcome = try await cluster.change(.remove(key: !isListed && isName ? key : find(among: keys).key))
      } catch ClientError.requestRefused(let refusal) where refusal.cause == .notFound {
        throw mismatch(count: 0)
      }
      try outcome.report("removed the key", asJSON: common.json, JSONLine(["removed": true]), [])
    }

    private func find(among keys: [AccountKey]) throws -> AccountKey {
      let found = keys.first { $0.key == key }.map { [$0] } ?? keys.filter { $0.label == key }
      guard found.count == 1 else { throw mismatch(count: found.count) }
      return found[0]
    }

    /// The error for an argument that matches no key, or several.
    private func mismatch(count: Int) -> CommandError {
      let file = count == 0 && common.keys == nil ? " For a key in a file, give --keys FILE." : ""
      return CommandError(
        "\(common.keys ?? "the cluster") has \(count == 0 ? "no such key" : "\(count) keys with that label")",
        advice: "Give a key that `rialto account list` shows." + file)
    }
  }

  struct Confirm: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "confirm", abstract: "Give an admin key its rights back after a restore.",
      discussion: """
        A copy cannot know which keys were removed after it was taken. So its admin keys do nothing in the restored \
        cluster, until you confirm each one. This command needs a node's key or the cluster secret.

        Example:
          rialto account confirm treasury --data n1
        """)

    @Argument(help: "The key, or its label if that is unique.") var key: String
    @OptionGroup var member: MemberOptions
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      let cluster = try await ClusterKeys(member)
      let found = try await cluster.read().listed.filter { $0.scopes == .admin && ($0.key == key || $0.label == key) }
      guard found.count == 1 else {
        throw CommandError(
          "the cluster has \(found.isEmpty ? "no such admin key" : "\(found.count) admin keys with that label")",
          advice: "Give a key that `rialto account list` shows.")
      }
      let outcome = try await cluster.change(.confirm(key: found[0].key))
      try outcome.report("confirmed the key", asJSON: json, JSONLine(["confirmed": true]), [])
    }
  }

  struct Limit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "limit", abstract: "Set or lift an account's limits in a secure cluster.",
      discussion: """
        Limits that you do not give stay unchanged. The limits apply to all keys of the account, including keys in a \
        file.

        Each node enforces the limits separately. To cap open orders exactly, use `rialto account set \
        --max-open-orders`.

        Example:
          rialto account limit --account 7 --orders-per-second 100 --data n1
        """)

    struct Value: ExpressibleByArgument {
      let number: Int?

      init?(argument: String) {
        number = Int(argument)
        guard argument == "none" || (1...LimitChange.valueMax).contains(number ?? 0) else { return nil }
      }
    }

    @Option(help: "The account.") var account: UInt64
    @Option(help: "Rate limit, in new orders per second: 1 to 1000000000, or none.") var ordersPerSecond: Value?
    @Option(help: "Maximum number of open orders, as each node estimates it: 1 to 1000000000, or none.")
    var openOrders: Value?
    @Option(help: "Maximum number of connections and WebSockets: 1 to 1000000000, or none.") var sockets: Value?
    @OptionGroup var member: MemberOptions
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    private var changes: [LimitChange] {
      let given: [(LimitChange.Kind, Value?)] = [
        (.ordersPerSecond, ordersPerSecond), (.openOrders, openOrders), (.sockets, sockets),
      ]
      return given.compactMap { kind, value in value.map { LimitChange(kind, $0.number) } }
    }

    func validate() throws {
      if changes.isEmpty { throw ValidationError("Give --orders-per-second, --open-orders or --sockets.") }
    }

    func run() async throws {
      let outcome = try await ClusterKeys(member).change(.limit(AccountID(account), changes))
      let done = "account \(account) has " + (outcome.limits.text.map { "the limits \($0)" } ?? "no limits")
      try outcome.report(done, asJSON: json, outcome.limits.json(after: JSONLine(["account": AccountID(account)])), [])
    }
  }
}

extension ListedKey {
  var json: JSONLine {
    var line = limits.json(after: JSONLine(["key": key, "account": account, "scopes": scopes.words]))
    line.add("kind", kind)
    line.add("fingerprint", fingerprint)
    return line
  }
}

extension AccountLimits {
  fileprivate var text: String? { words.isEmpty ? nil : words.joined(separator: " ") }

  fileprivate func json(after start: JSONLine) -> JSONLine {
    var line = start
    line.add("orders_per_second", ordersPerSecond)
    line.add("open_orders", openOrders)
    line.add("sockets", sockets)
    return line
  }
}
