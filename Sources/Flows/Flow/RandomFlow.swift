import OrderBook
import Primitives

/// An endless, seeded order flow that resembles a real market.
///
/// The mid price follows a random walk, with bursts in which it trends one way and takers follow it. Order prices
/// cluster near the mid price. Their distances from it, and order sizes, have heavy tails. Cancels and replacements
/// mostly target recent orders. The generator uses only integer arithmetic, so the same seed and configuration give the
/// same flow on every machine.
///
/// An iterator tracks its own orders in a private book of bounded size. So its memory and the number of resting orders
/// stay bounded however long it runs.
public struct RandomFlow: Sequence, Sendable {
  /// The order types in the flow.
  public enum Mix: String, Hashable, Sendable, CaseIterable {
    /// Limit, market, immediate-or-cancel and fill-or-kill orders, cancels and replacements, all of one account.
    case basic
    /// Also stops, icebergs, post-only and good-till-date orders, from several accounts with self-trade prevention.
    case all
    /// Also take-profits, trailing stops and order lists.
    case protective
  }

  /// The parameters of the flow. Proportions are given per thousand operations.
  public struct Configuration: Hashable, Sendable {
    public var mix: Mix
    /// Id of the first order; later ones count up from it. Flows of one account need ranges that do not overlap.
    public var firstID: UInt64
    /// Where the walk starts; it stays between half and one and a half times this. At least `midPriceTicksMin`.
    public var midPriceTicks: Int64
    /// A typical order has 16 to 32 of these, one in a thousand a thousand times as many.
    public var quantityUnitLots: Int64
    /// The target once the book has filled; above about 475 there are not enough orders to cancel.
    public var cancelPermille: UInt64
    let marketPermille: UInt64 = 10
    let immediateOrCancelPermille: UInt64 = 10
    let fillOrKillPermille: UInt64 = 5
    let replacePermille: UInt64 = 15
    /// The most orders that are open at once, including waiting stops.
    public var restingOrdersMax: Int
    /// The first of `accountCount` accounts; with `Mix.basic` operations name none.
    public var firstAccount: UInt64

    public static let midPriceTicksMin: Int64 = 16
    public static let accountCount: UInt64 = 4

    /// The defaults suit `BTC-USD` with a tick of 0.01 and a lot of 0.00000001.
    /// - Parameter midPriceTicks: nil for 6,000,000. `Mix.protective` takes 5,000: the price moves by ticks, and would
    ///   otherwise never move as far as a stop must trail.
    public init(
      firstID: UInt64 = 1, midPriceTicks: Int64? = nil, quantityUnitLots: Int64 = 50_000,
      cancelPermille: UInt64 = 450, restingOrdersMax: Int = 4_096, mix: Mix = .basic, firstAccount: UInt64 = 1
    ) {
      self.mix = mix
      self.firstAccount = firstAccount
      self.firstID = firstID
      self.midPriceTicks = midPriceTicks ?? (mix == .protective ? 5_000 : 6_000_000)
      self.quantityUnitLots = quantityUnitLots
      self.cancelPermille = cancelPermille
      self.restingOrdersMax = restingOrdersMax
    }

    /// Shares add up to a thousand at most, and every price and size that follows from it is in range.
    public var isValid: Bool {
      let shares = [cancelPermille, marketPermille, immediateOrCancelPermille, fillOrKillPermille, replacePermille]
      return shares.allSatisfy { $0 <= 1_000 } && shares.reduce(0, +) <= 1_000
        && (Self.midPriceTicksMin...Limits.priceTicksMax / 4).contains(midPriceTicks)
        && (1...Int64(1) << 40).contains(quantityUnitLots) && restingOrdersMax >= 16
        && firstID <= UInt64(FlowFile.integerMax) / 2 && firstAccount <= UInt64(FlowFile.integerMax) / 2
    }

    /// The accounts that operations name; empty if they name none.
    public var accounts: [AccountID] {
      switch mix {
      case .basic: []
      case .all, .protective: (0..<Self.accountCount).map { AccountID(firstAccount + $0) }
      }
    }
  }

  public let seed: UInt64
  public let configuration: Configuration

  /// - Precondition: `configuration.isValid`.
  public init(seed: UInt64, configuration: Configuration = Configuration()) {
    precondition(configuration.isValid)
    self.seed = seed
    self.configuration = configuration
  }

  public func makeIterator() -> RandomFlowIterator { RandomFlowIterator(self) }
}
