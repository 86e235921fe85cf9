import ArgumentParser
import RialtoClient
import Server

struct AccountCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "account", abstract: "Add, list and remove account keys.",
    discussion: """
      All keys are in one file, which nodes and gateways load with --keys. They reload it within a second of a change \
      and close the connections of removed keys. Every host needs a copy.

      Each line has a key, its secret, an account, scopes and limits. `#` begins a comment.

        bot-3f9a1c… 5c1e07… 7 read trade orders=100 open=1000 sockets=4

      `read` shows the account's orders; `trade` places and cancels them. `admin` does both for every account, and may \
      also define instruments, read the log, invite and expel.

      Commands connect with the key in the file that RIALTO_KEY_FILE names. It holds one such line, or a node's own \
      key.

      Examples:
        rialto account add bot --account 7 --keys keys --out bot.key
        RIALTO_KEY_FILE=bot.key rialto book --to 10.0.0.1:7001
      """,
    subcommands: [Add.self, List.self, Remove.self])

  struct Common: ParsableArguments {
    @Option(help: ArgumentHelp("The account key file.", valueName: "file")) var keys: String
    @Flag(help: "Print the result as one JSON object on one line.") var json = false
  }

  struct Add: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "add", abstract: "Create a key and its secret, and add them to the file.",
      discussion: """
        Limits apply to the account, and each node enforces them separately. If the account's keys have different \
        limits, the lowest applies. A new key inherits the account's limits unless you give others. To lift a limit, \
        delete it from the file.

        Example:
          rialto account add bot --account 7 --orders-per-second 100 --keys keys
        """)

    @Argument(help: "A name for the key's purpose. The key is this label plus random digits.")
    var label: String
    @Option(help: "The account that the key acts for.") var account: UInt64
    @Option(help: "Any of read, trade and admin, separated by commas.") var scopes = "read,trade"
    @Option(help: "New orders per second. (default: the account's limit, if any)") var ordersPerSecond: Int?
    @Option(help: "Orders that rest in the book. (default: the account's limit, if any)") var openOrders: Int?
    @Option(help: "Connections and WebSockets. (default: the account's limit, if any)") var sockets: Int?
    @Option(help: "A comment for the key's line in the file.") var comment: String?
    @Option(help: ArgumentHelp("Write the key to this new file instead of printing its secret.", valueName: "file"))
    var out: String?
    @OptionGroup var common: Common

    func validate() throws {
      guard (1...64).contains(label.count),
        label.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) })
      else { throw ValidationError("The label must be 1 to 64 of the characters A-Z a-z 0-9 - _ .") }
      guard [ordersPerSecond, openOrders, sockets].allSatisfy({ (1...AccountKeyFile.limitMax).contains($0 ?? 1) })
      else {
        throw ValidationError("A limit must be between 1 and \(AccountKeyFile.limitMax.grouped).")
      }
      guard comment?.contains(where: \.isNewline) != true else { throw ValidationError("--comment must be one line.") }
    }

    func run() throws {
      func digits(_ bytes: Int) -> String { (0..<bytes).map { _ in UInt8.random(in: .min ... .max) }.hex }
      let secret = digits(32)
      var key = AccountKey(
        key: label + "-" + digits(AccountKey.randomByteCount), secret: Array(secret.utf8), account: AccountID(account),
        scopes: [],
        limits: AccountLimits(ordersPerSecond: ordersPerSecond, openOrders: openOrders, sockets: sockets))
      for word in scopes.lowercased().split(separator: ",", omittingEmptySubsequences: false) {
        guard let scope = AccountKey.Scopes(word: word) else {
          throw CommandError("--scopes \(scopes) may contain only read, trade and admin")
        }
        key.scopes.formUnion(scope)
      }
      try AccountKeyFile.edit(common.keys) { lines, keys in
        key = AccountKeyFile.add(key, comment: comment, to: &lines, keys)
        if let out, try !SecretFile.create(out, AccountKeyFile.line(key) + "\n") {
          throw CommandError("\(out) exists, and may hold another key", advice: "Choose another --out, or remove it.")
        }
      }
      var line = key.json
      if out == nil { line.add("secret", secret) }
      Output.note(
        "\(common.keys): added a key for account \(account)" + (out.map { "; its user needs \($0)" } ?? ""))
      Output.result(asJSON: common.json, line, ["key     " + key.key] + (out == nil ? ["secret  " + secret] : []))
    }
  }

  struct List: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "list", abstract: "List the keys in the file, without their secrets.",
      discussion: """
        Example:
          rialto account list --keys keys
        """)

    @OptionGroup var common: Common

    func run() throws {
      var keys = try AccountKeyFile.load(common.keys)
      let limits = AccountLimits.of(keys)
      for place in keys.indices { keys[place].limits = limits[keys[place].account] ?? AccountLimits() }
      var table = TextTable([("key", .left), ("account", .right), ("scopes", .left), ("limits", .left)])
      for key in keys {
        let limits = key.limits.words.joined(separator: " ")
        table.add([key.key, "\(key.account)", key.scopes.words.joined(separator: " "), limits.isEmpty ? "-" : limits])
      }
      Output.result(asJSON: common.json, JSONLine(["keys": keys.map(\.json)]), keys.isEmpty ? ["no keys"] : table.lines)
    }
  }

  struct Remove: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove", abstract: "Remove a key from the file. The account's orders and limits stay.",
      discussion: """
        Example:
          rialto account remove bot --keys keys
        """)

    @Argument(help: "The key, or its label if that is unique.") var key: String
    @OptionGroup var common: Common

    func run() throws {
      // Fail here, so that `edit` does not create the file.
      _ = try AccountKeyFile.load(common.keys)
      try AccountKeyFile.edit(common.keys) { lines, keys in
        let found = keys.first { $0.key == key }.map { [$0] } ?? keys.filter { $0.label == key }
        guard found.count == 1 else {
          throw CommandError(
            "\(common.keys) has \(found.isEmpty ? "no such key" : "\(found.count) keys with that label")",
            advice: "Give a key that `rialto account list` shows.")
        }
        AccountKeyFile.remove(found[0], from: &lines, keys)
      }
      Output.result(asJSON: common.json, JSONLine(["removed": true]), ["removed the key from \(common.keys)"])
    }
  }
}

extension AccountKey {
  /// A key alone is enough for a listen key, so nobody must be able to guess it.
  fileprivate static let randomByteCount = 12

  /// Nil if the key was not made by `account add`.
  fileprivate var label: String? {
    let end = key.suffix(2 * Self.randomByteCount + 1)
    return end.first == "-" && end.dropFirst().allSatisfy(\.isHexDigit) ? String(key.dropLast(end.count)) : nil
  }

  fileprivate var json: JSONLine {
    JSONLine([
      "key": key, "account": account.value, "scopes": scopes.words, "orders_per_second": limits.ordersPerSecond,
      "open_orders": limits.openOrders, "sockets": limits.sockets,
    ])
  }
}
