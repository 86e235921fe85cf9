/// A client's command that is in flight: the command, its progress through the log, and the caller that waits for it.
/// The gateway keeps no other record of the request.
///
/// Belongs to the gateway's event loop.
final class InFlightCommand: FinalityWaiter, @unchecked Sendable {
  enum Completion: Sendable {
    /// Its entry is final. If it was sent before, an earlier entry may have done it.
    /// - Parameter lists: those that the entry has started or ended.
    case final(AccountEntry, lists: [ListDetail], wasSentBefore: Bool)
    /// It is in the log, and was not final in time.
    case taken(Acceptance)
    case failed(APIError)

    var lists: [ListDetail] { if case .final(_, let lists, _) = self { lists } else { [] } }

    /// - Throws: -1007 if the entry was not final in time; otherwise the reason of the failure.
    func finalEntry() throws(APIError) -> (AccountEntry, wasSentBefore: Bool) {
      switch self {
      case .final(let entry, _, let wasSentBefore): (entry, wasSentBefore)
      case .taken: throw .timeout
      case .failed(let error): throw error
      }
    }
  }

  let command: EngineCommand
  /// If it places a list, `command` is the list's own entry.
  var list: OrderList?
  /// If it replaces an order, `command` is the new order.
  var replacement: Replacement?
  /// The instrument that it concerns; nil for a cancel in all of them.
  let symbol: Symbol?
  /// The client's name for a cancel, if it gave one.
  let name: String?
  /// By `Uptime.milliseconds`.
  let deadlineMilliseconds: Int64
  /// The funds that an order reserves until it is final, if funds are checked.
  let hold: Hold
  /// A late one is answered `NEW`. So it waits its whole time even while nothing becomes final: a node that returns
  /// from a partition may learn in that time that an earlier copy has filled.
  var acceptsTentative = false
  /// Called once, in the middle of the session's work. It must not call the session.
  var waiter: ((Completion) -> Void)?
  var acceptance: Acceptance?
  /// A connection was lost before it was final.
  private(set) var wasSentBefore = false
  /// The monitor's tick in which it was sent.
  var tick: UInt64 = 0
  /// The events received so far, if its entry arrives in parts.
  var events: [AccountEvent] = []
  /// The lists that those events have started or ended.
  var changedLists: [ListDetail] = []
  /// False for a cancel-all whose answer cannot list many orders. Its completion then has only the entry's last part.
  var keepsEvents = true
  /// How many orders it has cancelled in the earlier parts; nil if no part is omitted.
  private(set) var omittedCancels: Int?
  /// Its index in the `InFlightCommandSet` that has it.
  fileprivate var place: Int?

  init(
    _ command: EngineCommand, _ symbol: Symbol?, name: String? = nil, withinMilliseconds: UInt64, hold: Hold = (0, 0)
  ) {
    (self.command, self.symbol, self.name, self.hold) = (command, symbol, name, hold)
    deadlineMilliseconds = Uptime.milliseconds + Int64(withinMilliseconds)
  }

  var isAwaited: Bool { waiter != nil }

  /// The entries that the node logs for it.
  var commands: [EngineCommand] { list?.commands ?? replacement.map { [.replace($0), command] } ?? [command] }

  func noteRepeat() { wasSentBefore = true }

  /// Keeps the events of a part of its entry, as far as its answer needs them.
  /// - Parameter openOrders: how many the account has left.
  func keep(_ part: AccountEntry, openOrders: Int) {
    guard keepsEvents else {
      omittedCancels = (omittedCancels ?? 0) + part.cancelledByCancelAll
      return
    }
    if case .order = command, replacement == nil {
      return events += part.events.lazy.filter { $0.order.dot == part.entry }
    }
    // Growing would copy them all.
    if case .cancelAll = command, events.isEmpty { events.reserveCapacity(part.events.count + openOrders) }
    events += part.events
  }

  /// Only the first call has an effect.
  func end(_ completion: Completion) { waiter.take()?(completion) }

  /// Ends it with its final entry. A sealed one leaves its id free, so an earlier copy may still take effect.
  func end(with entry: AccountEntry) {
    let isUnknown =
      wasSentBefore && (entry.rejectCause ?? entry.state(of: entry.entry)?.detail.rejectCause) == .sealed
    end(isUnknown ? .failed(.timeout) : .final(entry, lists: changedLists, wasSentBefore: wasSentBefore))
  }

  /// Ends it with an error that says that nothing has happened, unless an earlier node may have taken it.
  func refuse(_ error: APIError) { end(.failed(wasSentBefore ? .timeout : error)) }

  /// The client id of its order or list; nil if it places neither.
  var clientOrderID: ClientOrderID? {
    if case .order(let order) = command { order.clientOrderID } else { list?.clientID }
  }

  /// The client order ids that a list's orders have.
  var memberIDs: [ClientOrderID] { list?.orders.map(\.clientOrderID).filter { !$0.isNone } ?? [] }

  /// The orders that it places; none while it is in no log. The order of a replacement is shown only once it is final,
  /// together with the cancel.
  var orders: [AccountOrder] {
    guard let acceptance, let symbol, replacement == nil else { return [] }
    if case .order(let order) = command { return [AccountOrder(tentative: order, acceptance, symbol)] }
    return list?.tentativeOrders(acceptance, symbol) ?? []
  }
}

extension AccountEntry {
  var cancelledByCancelAll: Int { events.count { $0.order.detail.cancelCause == .cancelAll } }
}

/// An unordered set of in-flight commands that needs no hashing: each command stores its own index. So a command can be
/// in at most one such set.
struct InFlightCommandSet {
  private(set) var all: [InFlightCommand] = []

  mutating func insert(_ submission: InFlightCommand) {
    guard submission.place == nil else { return }
    submission.place = all.count
    all.append(submission)
  }

  mutating func remove(_ submission: InFlightCommand) {
    guard let place = submission.place.take() else { return }
    let last = all.removeLast()
    if last !== submission { (all[place], last.place) = (last, place) }
  }
}
