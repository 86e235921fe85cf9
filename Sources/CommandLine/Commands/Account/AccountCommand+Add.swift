import ArgumentParser
import CommandSupport
import Formats
import Glibc
import Provisioning
import RialtoClient

extension AccountCommand {
  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "add", abstract: "Create an API key, with a new secret or for a given public key.",
      discussion: """
        Limits apply to the account, and each node enforces them separately. A new key inherits the account's limits \
        unless you give others. In a cluster, limits that you give replace the account's limits. In a key file, the \
        lowest limit among the account's keys applies; to lift a limit, delete it from the file.

        With --public-key, Rialto stores no secret, and the key works only over HTTP and WebSocket. To generate a key \
        pair:
          openssl genpkey -algorithm ed25519 -out private.pem
          openssl pkey -in private.pem -pubout -out bot.pem

        Examples:
          rialto account add bot --account 7 --orders-per-second 100 --data n1
          rialto account add bot --account 7 --public-key bot.pem --data n1
          rialto account add wallet --account 7 --scopes read,trade --data n1
          rialto account add web --account 1-1000 --data n1
        """)

    @Argument(help: "A name for the key's purpose. The key is this label plus random digits.")
    var label: String
    @Option(
      help: """
        The account that the key acts for. A range such as 1-1000 creates one key per account, for up to 10,000 \
        accounts.
        """
    )
    var account: AccountRange
    @Option(
      help: "The key's permissions: any of read, orders, trade (orders and payments) and admin, separated by commas.")
    var scopes = "read,orders"
    @Option(help: ArgumentHelp("A public key in PEM: Ed25519, or RSA with 2048 or 4096 bits.", valueName: "file"))
    var publicKey: String?
    @Option(help: "Rate limit, in new orders per second. (default: the account's limit, if any)")
    var ordersPerSecond: Int?
    @Option(
      help: """
        Maximum number of open orders, as each node estimates it. For an exact limit, prefer `account set \
        --max-open-orders`.
        """
    )
    var openOrders: Int?
    @Option(help: "Maximum number of connections and WebSockets. (default: the account's limit, if any)")
    var sockets: Int?
    @Option(help: "A comment to keep with the key.") var comment: String?
    @Option(help: ArgumentHelp("Write the key to this new file instead of printing its secret.", valueName: "file"))
    var out: String?
    @OptionGroup var common: Common

    func validate() throws {
      guard AccountKey.isLabel(label) else {
        throw ValidationError("The label must be 1 to 64 of the characters A-Z a-z 0-9 - _ .")
      }
      guard [ordersPerSecond, openOrders, sockets].allSatisfy({ (1...LimitChange.valueMax).contains($0 ?? 1) }) else {
        throw ValidationError("A limit must be between 1 and \(LimitChange.valueMax.grouped).")
      }
      guard publicKey == nil || out == nil else {
        throw ValidationError("--public-key makes no secret to write to a file. Leave out --out.")
      }
      guard publicKey == nil || !account.isRange else { throw ValidationError("--public-key takes one --account.") }
      guard comment?.contains(where: \.isNewline) != true else { throw ValidationError("--comment must be one line.") }
      guard common.keys != nil || comment?.utf8.count ?? 0 <= KeyRecord.commentBytesMax else {
        throw ValidationError("--comment may have \(KeyRecord.commentBytesMax) bytes at most.")
      }
    }

    private var limits: AccountLimits {
      AccountLimits(ordersPerSecond: ordersPerSecond, openOrders: openOrders, sockets: sockets)
    }

    func run() async throws {
      guard let granted = AccountKey.Scopes(words: scopes) else {
        throw CommandError("--scopes \(scopes) may contain only read, orders, trade and admin")
      }
      let signer = try publicKey.map(Self.readPublicKey)
      guard let path = common.keys else { return try await addToCluster(granted, signer) }
      var added = account.all.map { AccountKey(label: label, account: $0, scopes: granted, publicKey: signer) }
      for place in added.indices { added[place].limits = limits }
      try AccountKeyFile.edit(path) { lines, keys in
        added = AccountKeyFile.add(added, comment: comment, to: &lines, keys)
        try writeOut(added)
      }
      Output.note("\(path): \(done(added))")
      Output.result(asJSON: common.json, json(added), lines(added))
    }

    private static func readPublicKey(_ path: String) throws -> AccountPublicKey {
      let text = try Files.readText(path)
      do { return try AccountPublicKey(pem: text) } catch {
        throw CommandError("--public-key \(path) \(error.finding)", advice: error.advice)
      }
    }

    private func addToCluster(_ scopes: AccountKey.Scopes, _ signer: AccountPublicKey?) async throws {
      let cluster = try await ClusterKeys(common.member)
      // Find out before the cluster has a key whose secret nobody got.
      try writeOut([])
      if let out { unlink(out) }
      let (outcomes, failure) = await cluster.change(
        account.all.map {
          .add(label: label, $0, scopes, comment: comment ?? "", LimitChange.setting(limits), publicKey: signer)
        })
      let added = outcomes.compactMap(\.key).sorted { $0.account < $1.account }
      guard !added.isEmpty, let worst = outcomes.max(by: { $0.lacking.count < $1.lacking.count }) else {
        throw failure ?? CommandError("the node's answer has no key")
      }
      do { try writeOut(added) } catch {
        _ = await cluster.change(added.map { .remove(key: $0.key) })
        throw error
      }
      do { try worst.report(done(added), asJSON: common.json, json(added), lines(added)) } catch {
        throw failure ?? error
      }
      if let failure { throw failure }
    }

    /// Writes the file of `--out`, if that is given.
    private func writeOut(_ keys: [AccountKey]) throws {
      guard let out, try !SecretFile.create(out, keys.map { AccountKeyFile.line($0) + "\n" }.joined()) else { return }
      throw CommandError("\(out) exists, and may hold another key", advice: "Choose another --out, or remove it.")
    }

    private func done(_ keys: [AccountKey]) -> String {
      guard account.isRange else {
        return "added a key for account \(keys[0].account)" + (out.map { "; its user needs \($0)" } ?? "")
      }
      return "added keys for \(keys.count.grouped) of \(account.all.count.counted("account"))"
        + (out.map { "; each user needs one line of \($0)" } ?? "")
    }

    private func json(_ keys: [AccountKey]) -> JSONLine {
      let objects = keys.map { key in
        var object = ListedKey(key).json
        if out == nil { object.add("secret", key.secretText) }
        return object
      }
      return account.isRange ? JSONLine(["keys": objects]) : objects[0]
    }

    private func lines(_ keys: [AccountKey]) -> [String] {
      if account.isRange { return out == nil ? keys.map(AccountKeyFile.line) : [] }
      guard out == nil, let secret = keys[0].secretText else { return ["key     " + keys[0].key] }
      return ["key     " + keys[0].key, "secret  " + secret]
    }
  }

  /// An argument that is one account number, or a range `FIRST-LAST`.
  struct AccountRange: ExpressibleByArgument {
    static let countMax: UInt64 = 10_000

    let all: [AccountID]
    let isRange: Bool

    init?(argument: String) {
      let ends = argument.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
      guard let first = UInt64(ends[0]), let last = UInt64(ends[ends.count - 1]), first <= last,
        last - first < Self.countMax
      else { return nil }
      (all, isRange) = ((first...last).map { AccountID($0) }, ends.count == 2)
    }
  }
}
