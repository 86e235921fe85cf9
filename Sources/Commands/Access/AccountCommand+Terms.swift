import ArgumentParser
import RialtoClient

/// An account's terms. They are state of the book, so they need no keys and hold through any nodes.
extension AccountCommand {
  struct SetTerms: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "set", abstract: "Change an account's shares of what all accounts need.",
      discussion: """
        The change applies to the whole cluster, and the command waits until it is final. A lower number cancels no \
        order. For the limits that each node enforces by itself, see `rialto account limit`.

        Example:
          rialto account set --account 7 --max-unbacked-orders 1000

        Exit codes: 0 changed; 1 refused, or the outcome is not known; 2 error.
        """)

    @Option(help: help("Open stop buys without a limit price, which lock no money.", \.unbackedOrdersMax))
    var maxUnbackedOrders: UInt64?
    @Option(help: help("Transfer ids for all its payments.", \.paymentsMax)) var maxPayments: UInt64?
    @Option(help: help("Transfer ids for payments that the book refuses.", \.refusedPaymentsMax))
    var maxRefusedPayments: UInt64?
    @OptionGroup var final: FinalOptions<NamedAccount>

    private static func help(_ text: String, _ cap: KeyPath<AccountTerms, UInt64>) -> ArgumentHelp {
      ArgumentHelp("\(text) An account begins with \(AccountTerms()[keyPath: cap].grouped).", valueName: "count")
    }

    func validate() throws {
      guard final.nodes.givenAccount != nil else { throw ValidationError("Name the account with --account.") }
      guard maxUnbackedOrders != nil || maxPayments != nil || maxRefusedPayments != nil else {
        throw ValidationError("Give --max-unbacked-orders, --max-payments or --max-refused-payments.")
      }
    }

    func run() async throws {
      let change = AccountChange(
        account: AccountID(final.nodes.account), unbackedOrdersMax: maxUnbackedOrders, paymentsMax: maxPayments,
        refusedPaymentsMax: maxRefusedPayments)
      let client = try await final.nodes.connectToAny()
      let outcome: FinalOutcome
      do throws(ClientError) {
        outcome = try await client.changeTerms(change, timeoutMilliseconds: final.timeout.milliseconds)
      } catch {
        throw final.failure(error, retry: "Look at `rialto account show`, and run the command again if needed.")
      }
      if let reason = outcome.rejectCause {
        throw ExitCode.notGood("rejected: \(reason)", advice: "Nothing has changed.")
      }
      try await AccountCommand.show(change.account, at: client, asJSON: final.json)
    }
  }

  struct Show: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "show", abstract: "Show an account's shares, and how much of them it has used.",
      discussion: """
        Example:
          rialto account show --account 7

        Exit codes: 0 shown; 2 error.
        """)

    @OptionGroup var nodes: NodeOptions<OneAccount>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func review(_ options: inout OptionReview) { options.namesAccount(of: nodes) }

    func run() async throws {
      try await AccountCommand.show(AccountID(nodes.account), at: nodes.connectToRead(), asJSON: json)
    }
  }

  private static func show(_ account: AccountID, at client: RialtoClient, asJSON: Bool) async throws {
    let used = try await client.usage(of: account)
    await client.close()
    let terms = used.terms
    let json = JSONLine([
      "account": account.value, "unbacked_orders": used.unbackedOrders, "unbacked_orders_max": terms.unbackedOrdersMax,
      "payments": used.payments, "payments_max": terms.paymentsMax, "refused_payments": used.refusedPayments,
      "refused_payments_max": terms.refusedPaymentsMax,
    ])
    let lines = [
      "account           \(account)",
      "unbacked orders   \(used.unbackedOrders.grouped) of \(terms.unbackedOrdersMax.grouped)",
      "payments          \(used.payments.grouped) of \(terms.paymentsMax.grouped)",
      "refused payments  \(used.refusedPayments.grouped) of \(terms.refusedPaymentsMax.grouped)",
    ]
    Output.result(asJSON: asJSON, json, lines)
  }
}
