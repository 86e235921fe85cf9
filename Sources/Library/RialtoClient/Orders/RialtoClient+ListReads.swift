/// Reads this account's order lists as they are final. A list that the book refused is not among them; its orders are
/// rejected, and `finalOrder` has the cause.
///
/// An answer is whole. Otherwise the node refuses with `busy` or `notFound`, as for `finalOrders`.
extension RialtoClient {
  /// Returns an order list by its id or its client id; nil if no such list is final.
  /// - Throws: `requestRefused` with `notReady` instead of returning nil, unless a majority confirms that the node is
  ///   up to date.
  public func list(_ reference: OrderReference) async throws(ClientError) -> ListDetail? {
    try await lists(.one(reference)).lists.first
  }

  /// Returns the order lists that have an open order, in all instruments, sorted by id.
  public func openLists() async throws(ClientError) -> [ListDetail] {
    var all: [ListDetail] = []
    while true {
      let last = all.last?.dot ?? .none
      let page = try await lists(.open(after: last))
      all += page.lists
      guard page.isTruncated else { return all }
      guard let end = page.lists.last?.dot, last.isNone || last < end else {
        throw .protocolViolation("a page of open lists does not continue the one before")
      }
    }
  }

  /// Returns open and completed order lists in all instruments. They are sorted by `Dot.orderNumber` if the window
  /// starts at a number, and otherwise by time.
  public func finalLists(_ window: HistoryWindow = HistoryWindow()) async throws(ClientError) -> [ListDetail] {
    try await lists(.all(window)).lists
  }

  package func lists(_ query: ListQuery) async throws(ClientError) -> ListPage {
    try await ListPage(received: record(.lists(query)))
  }
}
