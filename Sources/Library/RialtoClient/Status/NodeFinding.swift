/// Corruption or disagreement that a node has detected: what it was, where, and what was done about it.
///
/// It is sent as JSON, so that fields can be added.
public struct NodeFinding: Codable, Equatable, Sendable {
  /// An order that differs between the damaged book and the rebuilt one; nil on a side that lacks it.
  public struct Difference: Codable, Equatable, Sendable {
    public var order: String
    public var here: Side?
    public var rebuilt: Side?
    public init(order: String, here: Side?, rebuilt: Side?) {
      self.order = order
      self.here = here
      self.rebuilt = rebuilt
    }
  }

  /// The order's state in one of the two books.
  public struct Side: Codable, Equatable, Sendable {
    public var symbol: String
    /// `buy` or `sell`.
    public var side: String
    /// The price as a decimal number, with the precision of the instrument's tick.
    public var price: String
    public var openLots: Int64
    public var filledLots: Int64
    /// The same quantities as decimal numbers; nil if the node does not report them.
    package var open: String?
    package var filled: String?
    /// A description of the order's list, and of its trailing or take-profit terms. Nil for any other order.
    public var protection: String?
    public init(symbol: String, side: String, price: String, openLots: Int64, filledLots: Int64) {
      self.symbol = symbol
      self.side = side
      self.price = price
      self.openLots = openLots
      self.filledLots = filledLots
    }
  }

  /// A genuine fill that the node had failed to compute.
  public struct Fill: Codable, Equatable, Sendable {
    public var maker: String
    public var taker: String
    public var priceTicks: Int64
    public var quantityLots: Int64
    public init(maker: String, taker: String, priceTicks: Int64, quantityLots: Int64) {
      self.maker = maker
      self.taker = taker
      self.priceTicks = priceTicks
      self.quantityLots = quantityLots
    }
  }

  /// An exported row that a repair has corrected.
  public struct Row: Codable, Equatable, Sendable {
    /// `fills`, `orders`, `transfers` or `admin`.
    public var table: String
    /// The number of a fill or an admin entry; the id of an order or a transfer.
    public var id: String
    /// `changed`, `added` or `removed`.
    public var change: String
    public init(table: String, id: String, change: String) { (self.table, self.id, self.change) = (table, id, change) }
  }

  /// What a fault did to the node's final answers. No ids, a total of 0 and no period mean that none was wrong.
  public struct WrongAnswers: Codable, Equatable, Sendable {
    /// The ids of the first 64 orders whose final answers were wrong. Any other command has the id of its entry.
    public var orders: [String]
    /// The same for transfers.
    public var transfers: [String]
    /// All such orders and transfers, including those that the lists leave out.
    public var total: UInt64
    /// The period in which further answers may have been wrong, in milliseconds since 1970; nil if there is none.
    public var uncertainFrom: UInt64?
    public var uncertainUntil: UInt64?

    public init(
      orders: [String] = [], transfers: [String] = [], total: UInt64 = 0, uncertainFrom: UInt64? = nil,
      uncertainUntil: UInt64? = nil
    ) {
      self.orders = orders
      self.transfers = transfers
      self.total = total
      self.uncertainFrom = uncertainFrom
      self.uncertainUntil = uncertainUntil
    }
  }

  public var number: UInt64
  /// `book_damage`, `contradicted`, `replay_differs`, `wrong_attestation`, `wrong_digest`, `log_damage`,
  /// `equivocation` or `lost_data`.
  public var cause: String
  /// `noticed`, `rebuilding`, `repaired`, `unreconciled`, `outlived`, or `accused` if another member is at fault. That
  /// becomes `repaired` once this node sees the member's hash agree again.
  public var state: String
  /// When the finding was noticed, in milliseconds since 1970.
  public var noticedAt: UInt64
  public var changedAt: UInt64
  /// The last time at which the node's own check found this part clean; the fault began after it. Nil if unknown.
  public var cleanAt: UInt64?
  /// Nil while the node rebuilds its book, and if it does not report them.
  public var wrongAnswers: WrongAnswers?
  /// The member that is accused, or that disagreed; nil if the node noticed it by itself.
  public var origin: UInt32?
  /// The name of the member in `origin`.
  public var member: String?
  /// The number of the checkpoint that differs; 0 if none does.
  public var checkpoint: UInt64 = 0
  /// That checkpoint's hash at this node (`mine`) and at the other node (`theirs`); empty if no checkpoint differs.
  public var mine = ""
  public var theirs = ""
  /// The corrupted part of the book. The following fields give its location; all are empty or 0 if it is not known.
  public var damage = ""
  public var symbol = ""
  public var side = ""
  public var price = ""
  public var orders: [String] = []
  /// The entry that proves the finding, or at which the log's corruption begins; empty if there is none.
  public var entry = ""
  public var attempts: UInt64 = 0
  public var differences: [Difference] = []
  public var differencesTotal: UInt64 = 0
  /// A fill that the rebuilt book showed to be missing; nil if none is known.
  public var fill: Fill?
  /// That fill's quantity, symbol and price, for people; nil if they are not known.
  package var fillText: String?
  /// The damaged part of the state, for people, if it is no order: a balance, for example. For `lost_data`, the
  /// evidence.
  package var item: String?
  /// The oldest corrected rows of each table.
  public var correctedRows: [Row]?
  /// The total number of corrected rows.
  public var correctedRowsTotal: UInt64?
  /// A human-readable description of the whole finding.
  public var text: String
  /// True if this is only a summary, because the cluster is secure and the client is no admin. The fields that describe
  /// the book, the log and the corrected rows are then empty, except for their totals. Nil for a whole finding.
  public var areDetailsWithheld: Bool?

  public init(number: UInt64, cause: String, state: String, noticedAt: UInt64, changedAt: UInt64, text: String) {
    self.number = number
    self.cause = cause
    self.state = state
    self.noticedAt = noticedAt
    self.changedAt = changedAt
    self.text = text
  }

  /// `state`, for people.
  package var stateText: String { state == "accused" ? "nothing to repair here" : state }

  /// Whether the fault has not been repaired yet.
  public var isOpen: Bool { state == "noticed" || state == "rebuilding" || state == "unreconciled" }
}
