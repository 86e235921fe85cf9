/// A request whose key and signature have been checked.
struct Call: Sendable {
  var operation: Operation
  var parameters: Parameters
  /// Nil if the operation needs no key.
  var account: AccountKey?
  /// Set while later requests of its socket wait until its id was looked up in the history.
  var onLookedUp: (@Sendable () -> Void)?

  /// The account whose key signed the call.
  func signer() throws(APIError) -> AccountID {
    guard let account else { throw .noKey }
    return account.account
  }

  var isAdmin: Bool { account?.scopes.contains(.admin) == true }

  /// Only an admin could have meant another account.
  func warnOfDefaultAccount() {
    guard isAdmin, let own = account?.account, parameters["account"] == nil else { return }
    parameters.warn("Parameter 'account' was not sent, so the key's own account \(own) was assumed.")
  }

  /// The account that the parameter `account` names, or else the signer's.
  /// - Throws: -2015 if it is another one, and the key is no admin's.
  func subject() throws(APIError) -> AccountID {
    let own = try signer()
    guard let named = try parameters.account("account"), named != own else { return own }
    guard isAdmin else { throw .permission }
    return named
  }

  /// The name of its key, if that is an admin's. The node logs it with the command.
  var caller: KeyName? { isAdmin ? account?.name : nil }
}

/// Receives the result of a call, on the gateway's event loop.
typealias AnswerHandler = @Sendable (Result<Answer, APIError>) -> Void

/// The order or list that a response reports as placed. `FaultInjector` judges resends by it.
struct PlacedOrder: Hashable, Sendable {
  /// The `orderId`; of a list, that of its first order.
  let id: UInt64
  /// Whether the order has ended. A list has ended once all its orders have.
  let isClosed: Bool
  /// An earlier request has placed it.
  let isRepeat: Bool
}

extension PlacedOrder {
  init(_ order: OrderDetail, isRepeat: Bool) {
    self.init(id: order.dot.orderNumber, isClosed: order.status.isTerminal, isRepeat: isRepeat)
  }
}

/// An operation's result: JSON text, the same over HTTP and over a socket.
struct Answer: Sendable {
  var json: JSON
  /// New orders of the account in these ten seconds, after one was taken.
  var orderCount: Int?
  /// The stop that a request for one order asked for, if it is missing. Its route turns that into a warning.
  var missingStops: [MissingStop] = []
  /// Likewise: the order has ended before it was filled.
  var hasEndedUnfilled = false
  var placed: PlacedOrder?

  init(_ json: JSON, orderCount: Int? = nil, placed: PlacedOrder? = nil) {
    self.json = json
    self.placed = placed
    self.orderCount = orderCount
  }
}
