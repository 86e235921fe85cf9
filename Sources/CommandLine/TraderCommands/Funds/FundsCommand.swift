import ArgumentParser
import CommandSupport
import Inspect
import RialtoClient

package struct FundsCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "funds", abstract: "Move money, show balances and audit the ledger.",
    subcommands: [
      Deposit.self, Withdraw.self, Pay.self, Show.self, History.self, Statement.self, Audit.self, Reconcile.self,
      Retention.self,
    ])

  package init() {}

  struct Show: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "show", abstract: "Show the balances of an account.",
      discussion: """
        The locked balance is the most that the account's open orders may cost. Balances are final unless you give \
        --tentative. Account 0 receives the fees.

        Example:
          rialto funds show --account 7

        Exit codes: 0 shown; 2 error, or a stale node without --tentative or --at-least.
        """)
    @OptionGroup var read: ReadOptions
    @OptionGroup var nodes: NodeOptions<OneAccount>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      try nodes.accountCheck.requireNamed()
      let client = try await nodes.connectToCurrent(unless: read.acceptsOld)
      let funds = try await client.funds(level: read.level(usual: .final))
      let conditions = try? await client.conditions(of: funds.account, in: .none, level: read.level(usual: .final))
      if conditions?.usage.terms.isFrozen == true {
        Output.note("account \(funds.account) is frozen: it cannot trade, pay or withdraw")
      }
      await client.close()
      let deadline = funds.deadline.map(EntryText.time)
      if json {
        return Output.result(json: [
          "account": funds.account, "stamp": funds.stamp.description, "final": !read.tentative,
          "balances": funds.balances.map(\.json), "cancel_at": deadline,
        ])
      }
      if funds.balances.isEmpty {
        Output.note("account \(funds.account) has no money; see `rialto funds deposit --help`")
      } else {
        LedgerText.lines(funds.balances, namesAccounts: false).forEach(Output.result)
      }
      if let deadline { Output.result("cancel-after: all orders are cancelled at \(deadline)") }
    }
  }

  struct History: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "history", abstract: "List the transfers of an account, newest first.",
      discussion: """
        It shows final deposits, withdrawals and payments, rejected ones too. Trades are not transfers.

        Examples:
          rialto funds history --account 7
          rialto funds history --account 7 --id d1 --json

        Exit codes: 0 shown; 1 no final transfer has this --id; 2 error.
        """)
    @Option(help: "Show only the account's transfers with this id; without --account, anybody's deposit or withdrawal.")
    var id: String?
    @Option(help: "Maximum number of transfers to show.") var count = 100
    @Option(
      help: ArgumentHelp("Show the next page: give the number that the previous page printed.", valueName: "number"))
    var before: UInt64?
    @OptionGroup var nodes: NodeOptions<OneAccount>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      guard (1...TransferPage.countMax).contains(count) else {
        throw ValidationError("--count must be 1 to \(TransferPage.countMax).")
      }
      guard id == nil || before == nil else { throw ValidationError("Give --id or --before, not both.") }
    }

    func review(_ options: inout OptionReview) {
      options.ignores("count", if: id != nil, "with --id")
    }

    func run() async throws {
      let id = try id.map(parseTransferID)
      if id == nil { try nodes.accountCheck.requireNamed() }
      let client = try await nodes.connectToCurrent()
      let account = try nodes.accountCheck.isNamed ? client.account : nil
      var page = TransferPage(records: [], next: nil)
      if let id {
        var doubt: RequestRefusal?
        for owner in account == nil ? [nil] : [nil, account] {
          do {
            let record =
              if let named = nodes.givenAccount {
                try await client.transfer(id: id, owner: owner, of: AccountID(named))
              } else {
                try await client.transfer(id: id, owner: owner)
              }
            if let record { page.records.append(record) }
          } catch {
            guard case .requestRefused(let refusal) = error, refusal.cause == .notReady else { throw error }
            doubt = refusal
          }
        }
        if let doubt {
          if page.records.isEmpty { throw ClientError.requestRefused(doubt) }
          Output.warning("this node cannot rule out a second transfer with the id \(id); ask another node with --to")
        }
        page.records.sort { $0.stamp > $1.stamp }
      } else {
        page = try await client.transfers(before: before, count: count)
      }
      await client.close()
      if json {
        Output.result(json: [
          "account": client.account, "transfers": page.records.map(\.json), "next": page.next,
        ])
      } else if !page.records.isEmpty {
        LedgerText.lines(page.records).forEach(Output.result)
        if let next = page.next { Output.note("there may be older ones: add --before \(next)") }
      } else if id == nil {
        Output.note("account \(client.account) has no \(before == nil ? "" : "older ")transfers")
      }
      if let id, page.records.isEmpty {
        throw ExitCode.notGood(
          "no final transfer\(nodes.givenAccount.map { " of account \($0)" } ?? "") has the id \(id)",
          advice: "A payment is found with the --account that paid. Sending a transfer again with its id is safe, "
            + "unless it is older than `rialto funds retention`.")
      }
    }
  }

  struct Audit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "audit", abstract: "Check that no money was created or lost.",
      discussion: """
        For each asset, the supply (deposits less withdrawals) must equal free plus locked, locked must equal what the \
        open orders need, and no balance may be below 0. One node adds up its final ledger; `rialto hash --cluster` \
        shows whether all nodes have the same one. A secure cluster requires an admin key.

        Exit codes: 0 every asset is conserved; 1 an asset is not conserved; 2 error.
        """)
    @OptionGroup var nodes: NodeOptions<AllAccounts>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      let client = try await nodes.connectToCurrent()
      let audit = try await client.auditFunds()
      await client.close()
      let node = client.welcome.nodeName
      if json {
        Output.result(json: [
          "node": node, "stamp": audit.stamp.description, "conserved": audit.isConserved,
          "assets": audit.assets.map(\.json),
        ])
      } else if audit.assets.isEmpty {
        Output.note("the ledger of \(node) is empty; see `rialto funds deposit --help`")
      } else {
        LedgerText.lines(audit.assets).forEach(Output.result)
      }
      guard audit.isConserved else {
        let names = audit.assets.filter { !$0.isConserved }.map(\.asset.description).joined(separator: ", ")
        throw ExitCode.notGood(
          "the ledger of \(node) does not add up for \(names)",
          advice: "Stop withdrawals. Audit another node with --to, and see `rialto findings --cluster`.")
      }
    }
  }
}
