import OrderBook
import Primitives

extension RejectCause {
  private static let seeListing = "See `rialto instrument list`."

  /// Whether an instrument's steps or bands have caused it.
  package var isOfTradingTerms: Bool { self == .offPriceStep || self == .offQuantityStep || self == .outsidePriceBand }

  /// The cause and the next step, for the rejections that have to do with money, terms or lists; nil for the others.
  package func explanation(account: AccountID) -> CommandError? {
    switch self {
    case .insufficientFunds:
      CommandError(
        "account \(account) does not have enough free money",
        advice: "See `rialto funds show --account \(account)`; open orders lock money.")
    case .belowMinimum:
      CommandError(
        "the order is worth less than the instrument's minimum, or than one lot",
        advice: "Order more, or cancel instead of reducing; `rialto instrument list` shows the minimum.")
    case .notTrading:
      CommandError(
        "the instrument is cancel-only or delisted", advice: "See its status with `rialto instrument list --all`.")
    case .invalidAmount:
      CommandError(
        "the amount is 0, or all accounts together would hold more than 10^20 of the asset",
        advice: "See the supply with `rialto funds audit`.")
    case .invalidTransfer: CommandError("a transfer needs an id, and an account cannot pay itself")
    case .invalidInstrument:
      CommandError(
        "a funded instrument needs two different assets, and a tick × lot of at most 10^20 and 18 decimals",
        advice: "Choose another --base, --quote, --tick or --lot.")
    case .notFunded:
      CommandError(
        "only a funded instrument has fees and a minimum",
        advice: "Define one with `rialto instrument define --funded`; delist this one first to keep its symbol.")
    case .tooManyAssets:
      CommandError(
        "the ledger holds its limit of \(Limits.assetsMax.grouped) assets",
        advice: "Use one that `rialto funds audit` lists.")
    case .tooManyTransfers:
      CommandError(
        "the ledger has no id left for it: payments stop at \(Limits.transfersForPaymentsMax.grouped) ids, "
          + "deposits at \(Limits.transfersMax.grouped), and withdrawals at "
          + Limits.transfersForWithdrawalsMax.grouped,
        advice: "Trading continues. An admin can free old ids with `rialto funds retention`.")
    case .tooManyOrders:
      CommandError(
        "the account has reached its cap on open orders, or on orders that lock no money",
        advice: "Cancel one, or ask an admin for `rialto account set`.")
    case .frozen:
      CommandError(
        "account \(account) is frozen",
        advice: "An admin ends that with `rialto account set --account \(account) --frozen no`.")
    case .offPriceStep: CommandError("a price is not a multiple of the price step", advice: Self.seeListing)
    case .offQuantityStep: CommandError("a quantity is not a multiple of the quantity step", advice: Self.seeListing)
    case .outsidePriceBand: CommandError("the limit price is outside the price band", advice: Self.seeListing)
    case .invalidTerms: CommandError("a step, a band's factor or a fee rate is out of range")
    case .tooManyAccounts:
      CommandError("no further account can get its own fees and caps", advice: "The account keeps the defaults.")
    case .tooManyCancelAfters:
      CommandError(
        "\(Limits.cancelAftersMax.grouped) accounts have a cancel-after, which is the limit",
        advice: "Try again later, or give the orders an --expire.")
    case .invalidTrail:
      CommandError("the trailing distance is out of range", advice: "Give a --trail from 0.1% to 20%.")
    case .invalidList:
      CommandError(
        "the orders do not make a list of their kind, or a part of the list is missing",
        advice: "None of them was placed. `rialto order oco --help` describes the legs.")
    case .legPrices:
      CommandError(
        "the last trade is not strictly between the prices of the two legs",
        advice: "A sell needs its target above the last trade and its stop below; a buy needs the reverse.")
    case .onlyReducible:
      CommandError(
        "an amend may only reduce the quantity of a queued order, an order of a list, or a trailing stop that waits",
        advice: "For any other change, cancel it and place it again.")
    default: nil
    }
  }
}

extension CancelCause {
  /// Whether the book refused a held order after its working order was filled.
  package var isOfRelease: Bool { self == .releaseUnfunded || self == .releaseRefused }

  /// Nil for a reason that the order's own terms explain.
  package var explanation: String? {
    switch self {
    case .insufficientFunds: "the account's free money did not pay for the rest"
    case .delisted: "the instrument was delisted"
    case .cancelAfter: "the account did not renew its cancel-after in time"
    case .frozen: "an admin froze the account"
    case .priceBand: "its next fill would have been outside the price band"
    case .tooManySteps:
      "one order may meet at most \(StepBudget.standard.stepsMax.grouped) resting orders; place the rest again, or "
        + "use smaller orders"
    case .stopsWaiting:
      "triggered stops of this and another account were queued, and trade first; place it again in a moment"
    case .otherLeg: "the other leg of its OCO traded, triggered or ended"
    case .workingOrderEnded: "the working order of its list ended before it was completely filled"
    case .releaseUnfunded: "the account's free money did not cover the held orders when they were released"
    case .releaseRefused:
      """
      a held post-only order could not rest at its release; before protocol version 5, the price band or minimum can \
      also refuse held orders
      """
    default: nil
    }
  }
}
