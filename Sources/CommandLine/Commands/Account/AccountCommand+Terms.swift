import ArgumentParser
import CommandSupport
import Formats
import RialtoClient
import TraderCommands

/// An account's terms. They are state of the book, so they need no keys and hold through any nodes.
extension AccountCommand {
  enum YesOrNo: String, CaseIterable, ExpressibleByArgument {
    case yes, no
  }

  struct SetTerms: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "set", abstract: "Freeze an account, or set its own fees and caps.",
      discussion: """
        The change applies to the whole cluster, and the command waits until it is final. Settings that you do not \
        give stay unchanged. A secure cluster requires an admin key.

        Freezing cancels the account's orders. The book then rejects its orders, payments and withdrawals; it can \
        still receive money.

        An account's own fee rates replace the rates of every funded instrument, for its open orders too. A negative \
        maker rate is a rebate. The rebate is paid out of the taker's fee, in the asset of that fee, and never exceeds \
        that fee. Lowering a cap cancels no order.

        Examples:
          rialto account set --account 7 --frozen yes
          rialto account set --account 8 --maker-fee -0.0001 --taker-fee 0.001
          rialto account set --account 8 --maker-fee none --max-open-orders 500

        Exit codes: 0 changed; 1 refused, or the outcome is not known; 2 error.
        """)

    @Option(help: "Freeze or unfreeze the account.") var frozen: YesOrNo?
    @Option(
      help: ArgumentHelp(
        "The account's maker fee rate: -1 to 1, or none to use each instrument's rate.", valueName: "rate"))
    var makerFee: String?
    @Option(help: ArgumentHelp("The account's taker fee rate: 0 to 1, or none.", valueName: "rate"))
    var takerFee: String?
    @Option(
      help: ArgumentHelp(
        "Maximum number of resting orders and untriggered stops over all instruments, or none.", valueName: "count"))
    var maxOpenOrders: String?
    @Option(
      help: help(
        "Maximum number of open stop buys without a limit price; these orders lock no funds.", \.unbackedOrdersMax))
    var maxUnbackedOrders: UInt64?
    @Option(help: help("Maximum number of transfer ids that the account's payments may use in total.", \.paymentsMax))
    var maxPayments: UInt64?
    @Option(
      help: help("Maximum number of transfer ids that the account's rejected payments may use.", \.refusedPaymentsMax))
    var maxRefusedPayments: UInt64?
    @OptionGroup var final: FinalOptions<NamedAccount>

    private static func help(_ text: String, _ cap: KeyPath<AccountTerms, UInt64>) -> ArgumentHelp {
      ArgumentHelp("\(text) A new account has \(AccountTerms()[keyPath: cap].grouped).", valueName: "count")
    }

    func validate() throws {
      guard final.nodes.givenAccount != nil else { throw ValidationError("Name the account with --account.") }
    }

    func change() throws -> AccountChange {
      var change = AccountChange(
        account: AccountID(final.nodes.account), isFrozen: frozen.map { $0 == .yes },
        unbackedOrdersMax: maxUnbackedOrders, paymentsMax: maxPayments, refusedPaymentsMax: maxRefusedPayments)
      change.makerFee = try TermChange(option: makerFee) { try parseSignedFeeRate($0, "--maker-fee") }
      change.takerFee = try TermChange(option: takerFee) { try parseFeeRate($0, "--taker-fee") }
      change.openOrdersMax = try TermChange(option: maxOpenOrders) { text in
        if let count = UInt64(text) { return count }
        throw CommandError("--max-open-orders: '\(text)' is not a count", advice: "give a whole number, or none")
      }
      guard change != AccountChange(account: change.account) else {
        throw CommandError("no term was named", advice: "give --frozen, --maker-fee, --taker-fee or a --max-… option")
      }
      return change
    }

    func run() async throws {
      let change = try change()
      let client = try await final.nodes.connectToAny()
      let outcome = try await final.outcome(check: "account show") {
        try await client.changeTerms(change, timeoutMilliseconds: $0)
      }
      if let reason = outcome.rejectCause {
        let why = reason.explanation(account: change.account)?.message ?? "\(reason)"
        throw ExitCode.notGood("rejected: \(why)", advice: "Nothing has changed.")
      }
      if [change.makerFee, change.takerFee].contains(where: { $0.applied(to: nil) ?? .zero > .zero }) {
        await warnOfRounding(at: client)
      }
      try await AccountCommand.show(change.account, at: client, asJSON: final.json)
    }

    /// `status` does not name an instrument that rounds fees if its own rates are 0.
    private func warnOfRounding(at client: RialtoClient) async {
      let symbols = ((try? await client.listings(level: .tentative)) ?? [])
        .filter { $0.tradingStatus != .delisted && $0.instrument.funding?.hasExactFees == false }.map(
          \.instrument.symbol)
      for symbol in symbols {
        Output.warning("\(symbol) rounds these fees up; run `rialto instrument set \(symbol) --fees exact`")
      }
    }
  }

  struct Show: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "show", abstract: "Show an account's fees, freeze status and caps, and its usage of each cap.",
      discussion: """
        Example:
          rialto account show --account 7

        Exit codes: 0 shown; 2 error.
        """)

    @OptionGroup var nodes: NodeOptions<OneAccount>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      try nodes.accountCheck.requireNamed()
      try await AccountCommand.show(AccountID(nodes.account), at: nodes.connectToCurrent(), asJSON: json)
    }
  }

  private static func show(_ account: AccountID, at client: RialtoClient, asJSON: Bool) async throws {
    let used = try await client.usage(of: account)
    await client.close()
    let terms = used.terms
    let json = JSONLine([
      "account": account, "frozen": terms.isFrozen, "maker_fee": terms.makerFee?.description,
      "taker_fee": terms.takerFee?.description, "open_orders": used.openOrders, "open_orders_max": terms.openOrdersMax,
      "unbacked_orders": used.unbackedOrders, "unbacked_orders_max": terms.unbackedOrdersMax,
      "payments": used.payments, "payments_max": terms.paymentsMax, "refused_payments": used.refusedPayments,
      "refused_payments_max": terms.refusedPaymentsMax,
    ])
    func text(_ rate: FeeRate?) -> String {
      rate.map { $0.isNegative ? "\($0), a rebate" : "\($0)" } ?? "each instrument's"
    }
    let cap = terms.openOrdersMax.map { " of \($0.grouped)" } ?? ", no cap"
    let lines = [
      "account           \(account)",
      "frozen            \(terms.isFrozen ? "yes" : "no")",
      "maker fee         \(text(terms.makerFee))",
      "taker fee         \(text(terms.takerFee))",
      "open orders       \(used.openOrders.grouped)\(cap)",
      "unbacked orders   \(used.unbackedOrders.grouped) of \(terms.unbackedOrdersMax.grouped)",
      "payments          \(used.payments.grouped) of \(terms.paymentsMax.grouped)",
      "refused payments  \(used.refusedPayments.grouped) of \(terms.refusedPaymentsMax.grouped)",
    ]
    Output.result(asJSON: asJSON, json, lines)
  }
}
