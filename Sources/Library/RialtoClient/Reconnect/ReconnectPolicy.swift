/// Makes a client fail over to another node of its cluster when its current node stops, does not respond, is
/// partitioned or is not ready.
///
/// The client resolves its host names again for each attempt. It never uses a node of another cluster. It stays
/// with a node until that node fails.
///
/// | in flight | after the failover |
/// |---|---|
/// | a read | retried |
/// | a command that was refused or not sent yet | sent to the new node, in order |
/// | an unanswered order with a client order id | sent again; it takes effect once while the book remembers its id |
/// | an unanswered list with a client id | sent again, whole; it takes effect once, like such an order |
/// | an unanswered transfer | sent again; it takes effect once, and `isRepeat` may be true |
/// | any other unanswered command | fails with `connectionLost` or `goodbye`: its outcome is unknown |
/// | `subscribe`, `accountUpdates`, `catalogUpdates` | continue with a new snapshot |
/// | `tape`, `fundsUpdates` | continue without a gap or a duplicate, or throw |
/// | `updates` | ends; the property then has a new stream |
///
/// The client order id makes an order idempotent: if the first copy did arrive, the second is rejected as `repeated`.
/// `order` and `Cancel` accept the order id of either copy. No call is sent after its request timeout; a command that
/// no node has accepted by then is refused. Calls that address one particular node, such as `leaveCluster`, are refused
/// as `unsupported`.
///
/// The book remembers the client order id of a closed order for 10 minutes, provided that the id is among the newest
/// 1,000,000 ids of all accounts or, from protocol version 4, among the newest 100 of its own account. A copy that
/// arrives later is a new order. At 100,000 orders with ids per second, a million ids cover only 10 seconds: if your
/// account is busy, keep the request timeout below that span.
public struct ReconnectPolicy: Sendable {
  public enum Event: Equatable, Sendable {
    /// The connection has ended, or the client has left it. No further updates of its entries come.
    case disconnected(Address, ClientError)
    case reconnected(Address)
    /// No node was reached in time. The client is closed, and all calls and streams fail with this error.
    case gaveUp(ClientError)
  }

  /// After this long without a connection the client gives up; nil tries for ever.
  public var giveUpAfterMilliseconds: Int64?
  /// The client pings its node every second, and looks for another node if the reply takes longer than this.
  public var silenceMilliseconds: Int64
  /// Called on the event loop, in order with `onUpdates`; must not block.
  public var onEvent: (@Sendable (Event) -> Void)?

  public init(
    giveUpAfterMilliseconds: Int64? = 60_000, silenceMilliseconds: Int64 = 2_000,
    onEvent: (@Sendable (Event) -> Void)? = nil
  ) {
    precondition(silenceMilliseconds > 0)
    self.giveUpAfterMilliseconds = giveUpAfterMilliseconds
    self.silenceMilliseconds = silenceMilliseconds
    self.onEvent = onEvent
  }

  private static let pauseMillisecondsMin = 20
  private static let pauseMillisecondsMax = 2_000

  /// How long to wait before the next attempt: twice as long each time, up to two seconds. Up to half of it is random,
  /// so that many clients do not come back at once.
  package static func pause(afterAttempts attempts: Int) -> Duration {
    let whole = min(pauseMillisecondsMin << min(attempts, 10), pauseMillisecondsMax)
    return .milliseconds(Int.random(in: whole / 2...whole))
  }
}

extension EngineCommand {
  /// Whether the book applies it once, however often it is sent. A group's last command answers for all of them.
  var isIdempotent: Bool {
    switch self {
    case .order(let order): !order.clientOrderID.isNone
    case .list(let list): !list.clientID.isNone
    case .transfer(let transfer): !transfer.id.isNone
    case .amend(let amend): amend.renames
    case .instrument, .cancel, .cancelAll, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers, .lockPayouts,
      .reconcile,
      .adoptRules, .account, .replace:
      false
    }
  }
}

extension Query {
  /// Whether it is known to change nothing.
  var isRead: Bool {
    switch self {
    case .book, .order, .openOrders, .trades, .status, .instruments, .peers, .finality, .log, .findings, .preview: true
    case .briefStatus, .history, .money, .readModel, .comparison, .freshness, .progress, .adminEntries, .lists: true
    case .fault, .leave, .damage, .flip, .slowSyncs, .paidOut, .backup, .candidate, .olderHistory, .export, .keys,
      .members,
      .unreadable:
      false
    }
  }
}
