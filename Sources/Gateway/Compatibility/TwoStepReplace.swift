// Serves clusters before protocol version 6, whose book has no `Replacement`.

/// Previews the new order, cancels the old one, and then places the new one. A fault in between loses both.
actor TwoStepReplace: LoopActor {
  /// A key allows at least one order a second, so these pauses outlast the wait for one.
  private static let limitPausesMilliseconds = [10, 20, 40, 80, 160, 320, 640]

  private let orders: OrderRoutes
  private let cancels: CancelRoutes
  private let previews: PreviewRoutes
  private let freshness: Freshness
  private let admission: OrderAdmission
  nonisolated var executor: LoopExecutor { admission.sessions.executor }

  init(
    _ orders: OrderRoutes, _ cancels: CancelRoutes, _ previews: PreviewRoutes, _ freshness: Freshness,
    _ admission: OrderAdmission
  ) {
    (self.orders, self.cancels, self.previews) = (orders, cancels, previews)
    (self.freshness, self.admission) = (freshness, admission)
  }

  /// - Parameter count: the account's orders in these ten seconds, which include the new one.
  func replace(_ old: AccountOrder, _ request: ReplaceRequest, count: Int) async throws(APIError) -> CancelReplace {
    try await check(request, replacing: old)
    let cancellation: Cancellation
    do throws(APIError) {
      cancellation = try await cancels.cancel(old, request.cancel, request.market)
    } catch {
      if error == .timeout {
        request.parameters.warn(
          "The cancel of order \(old.dot.orderNumber) may still take effect, even if it is shown as open. "
            + "No new order was placed.")
      }
      guard request.placesAlone(after: error) else { return CancelReplace(cancelled: .failure(error)) }
      let placed = await place(request, count: count, insists: false)
      return CancelReplace(cancelled: .failure(error), placed: request.result(of: placed))
    }
    guard cancellation.isOwn else { throw request.doubt(aboutCancelled: old) }
    let insists = cancellation.orders.contains(where: \.detail.isStopLoss)
    return request.results(of: cancellation, old, placed: await place(request, count: count, insists: insists))
  }

  /// Refuses a replacement that is bound to fail, while the old order is still open.
  func check(_ request: ReplaceRequest, replacing old: AccountOrder) async throws(APIError) {
    let (query, account) = (PreviewQuestion(request.new.order, replacing: old.dot), old.detail.account)
    // A node without a majority would log the cancel, which takes effect later, but could not place the new order.
    if old.mayEndStop { try await freshness.requireMajority(for: account) }
    var verdict = try await previews.verdict(on: query, in: request.market)
    if !old.mayEndStop, verdict.dependsOnOtherOrders || verdict.cancelled.isEmpty {
      // The book may still lack the old order, or a deposit or a cancel that is final at another node.
      try await freshness.requireMajority(for: account)
      verdict = try await previews.verdict(on: query, in: request.market)
    }
    request.parameters.warn(ofTakenID: verdict.rejectCause, by: verdict.other)
    // Nothing can be lost then. This may be a resend, whose answer must say that the old order is gone.
    if verdict.cancelled.isEmpty, verdict.dependsOnOtherOrders { return }
    if let refusal = verdict.refusal { throw refusal }
  }

  /// - Parameter insists: retries at a limit of the account's keys. The node counts later than the gateway, and also
  ///   counts the orders of other connections.
  private func place(_ request: ReplaceRequest, count: Int, insists: Bool) async -> Result<Answer, APIError> {
    var pauses = (insists ? Self.limitPausesMilliseconds : [])[...]
    while true {
      do throws(APIError) {
        return .success(try await orders.place(request.new, request.market, counted: count))
      } catch {
        guard error.status == 429, let pause = pauses.popFirst() else { return .failure(error) }
        try? await Task.sleep(for: .milliseconds(pause))
      }
    }
  }
}
