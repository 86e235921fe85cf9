import ArgumentParser
import CommandSupport
import Formats
import Inspect
import RialtoClient

extension FundsCommand {
  private static let rules = """
    Transfers are idempotent: an --id takes effect only once, for ever unless `rialto funds retention` says otherwise. \
    Its first outcome stands, even if that is a rejection. So if you are unsure of the outcome, run the same command \
    again, on any node. The command waits until the outcome is final.
    """
  private static let exitCodes = """
    Exit codes: 0 the money has moved, now or in an earlier attempt; 1 rejected, refused, or the outcome is not known; \
    2 error, and nothing was sent.
    """

  struct Deposit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "deposit", abstract: "Credit money from outside to an account.",
      discussion: """
        \(rules) All deposits and withdrawals share one set of ids. A secure cluster requires an admin key. Here \
        --account is required: it has no default.

        Example:
          rialto funds deposit 1000 USD --account 7 --id d1

        \(exitCodes)
        """)
    @OptionGroup var options: TransferOptions
    @Flag(help: "Deposit an asset that no funded instrument trades and nobody holds. A secure cluster requires this.")
    var force = false

    func validate() throws { try options.requireAccount() }

    func run() async throws { try await options.send(.deposit, force: force) }
  }

  struct Withdraw: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "withdraw", abstract: "Withdraw from an account's free balance.",
      discussion: """
        \(rules) All deposits and withdrawals share one set of ids. A secure cluster requires an admin key. Here \
        --account is required: it has no default.

        Example:
          rialto funds withdraw 250 USD --account 7 --id w1

        \(exitCodes)
        """)
    @OptionGroup var options: TransferOptions
    @Flag(help: "Record a withdrawal that was paid out, but that the ledger has lost; see `rialto funds reconcile`.")
    var paidOut = false

    func validate() throws { try options.requireAccount() }

    func run() async throws { try await options.send(.withdrawal, isPaidOut: paidOut) }
  }

  struct Pay: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "transfer", abstract: "Pay from an account's free balance to another account.",
      discussion: """
        \(rules) Each paying account has its own set of ids. --account is required, except with a customer's key.

        Example:
          rialto funds transfer 50 USD --account 7 --to-account 8 --id t1

        \(exitCodes)
        """)
    @Option(help: ArgumentHelp("Account that receives the money.", valueName: "account")) var toAccount: UInt64
    @OptionGroup var options: TransferOptions

    func run() async throws {
      try options.nodes.accountCheck.requirePayer()
      guard toAccount != options.nodes.account else {
        throw CommandError("account \(toAccount) cannot pay itself: --account pays, and --to-account receives")
      }
      try await options.send(.payment(to: AccountID(toAccount)))
    }
  }
}

struct TransferOptions: ParsableArguments {
  @Argument(help: "The amount: a decimal above 0, with at most 18 decimals.") var amount: String
  @Argument(help: "The asset, such as USD.") var asset: String
  @Option(help: "Your own id for the transfer: 1 to \(Limits.clientOrderIDBytesMax) bytes.") var id: String
  @OptionGroup var final: FinalOptions<OneAccount>

  var nodes: NodeOptions<OneAccount> { final.nodes }

  /// An admin moves the money of others, so its own account is no sensible default.
  func requireAccount() throws {
    guard nodes.givenAccount != nil else { throw ValidationError("Name the account with --account.") }
  }

  func send(_ kind: Transfer.Kind, isPaidOut: Bool = false, force: Bool = false) async throws {
    let transfer = Transfer(
      kind, try parseAmount(amount, "amount", mayBeZero: false), try parseAsset(asset),
      account: AccountID(nodes.account), id: try parseTransferID(id))
    let client = try await nodes.connectToAny()
    if !force { await Instruments.warnOfUntradedAssets(in: [transfer], at: client) }
    let outcome: TransferOutcome
    do throws(ClientError) {
      let wait = final.timeout.milliseconds
      outcome =
        isPaidOut
        ? try await client.record(paidOut: transfer, timeoutMilliseconds: wait)
        : try await client.transfer(transfer, force: force, timeoutMilliseconds: wait)
    } catch {
      if final.json { Output.result(json(transfer, nil, state: error.isRefusal ? "refused" : "unknown").text) }
      throw final.failure(
        error,
        retry: "Run the same command again, with the same --id \(id.quotedForShell): an id takes effect only once.")
    }
    await client.close()
    Output.result(
      asJSON: final.json, json(transfer, outcome, state: outcome.rejectCause == nil ? "done" : "rejected"),
      [line(transfer, outcome)])
    guard let reason = outcome.rejectCause else { return }
    guard !outcome.isRepeat else {
      throw ExitCode.notGood(
        "the first attempt was rejected, and that outcome is permanent", advice: "Try again with a new --id.")
    }
    throw explained(reason, transfer, first: outcome.record)
  }

  private func json(_ transfer: Transfer, _ outcome: TransferOutcome?, state: String) -> JSONLine {
    let record = outcome?.record
    let own = record?.transfer == transfer ? record : nil
    var line = transfer.json(state: state, reason: outcome?.rejectCause, record: own)
    line.add("repeated", outcome?.isRepeat ?? false)
    line.add("id_taken_by", own == nil ? record?.json : nil)
    return line
  }

  private func line(_ transfer: Transfer, _ outcome: TransferOutcome) -> String {
    let state = LedgerText.state(outcome.rejectCause)
    guard outcome.isRepeat, let first = outcome.record else {
      return "\(transfer.id)  \(transfer.text): \(state), final"
    }
    return
      "\(transfer.id)  \(transfer.text): a repeat, which changed nothing; \(state) at \(EntryText.time(first.stamp))"
  }

  private func explained(_ reason: RejectCause, _ transfer: Transfer, first: TransferRecord?) -> ExitCode {
    if reason == .duplicateID, let first {
      return .notGood(
        "the id \(transfer.id) belongs to another transfer: \(first.transfer.text), at \(EntryText.time(first.stamp))",
        advice: "Nothing has moved. Give this transfer a new --id.")
    }
    let why = reason.explanation(account: transfer.account)
    let advice = [why?.advice, first == nil ? nil : "This id stays rejected: try again with a new --id."]
    return .notGood(why?.message ?? "rejected: \(reason)", advice: advice.compactMap { $0 }.joined(separator: " "))
  }
}

func parseTransferID(_ text: String) throws -> TransferID {
  guard let id = TransferID(text), !id.isNone else {
    throw CommandError(
      "'\(text)' is not a valid transfer id",
      advice: "use 1 to \(Limits.clientOrderIDBytesMax) bytes. Do not cut a longer id, since two could become one; "
        + "hash it: printf %s ID | sha256sum | cut -c1-32")
  }
  return id
}
