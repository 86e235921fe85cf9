/// Serves `cancelReplace` by one `Replacement`, which the book applies atomically.
actor ReplaceRoutes: LoopActor {
  private let orders: OrderRoutes
  private let cancels: CancelRoutes
  private let previews: PreviewRoutes
  private let freshness: Freshness
  private let admission: OrderAdmission
  private let repeats: RepeatFinder
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { marketData.executor }
  private var now: UInt64 { admission.catalog.milliseconds }

  init(
    _ orders: OrderRoutes, _ cancels: CancelRoutes, _ previews: PreviewRoutes, _ freshness: Freshness,
    _ admission: OrderAdmission, _ repeats: RepeatFinder, _ marketData: MarketData
  ) {
    (self.orders, self.cancels, self.previews, self.freshness) = (orders, cancels, previews, freshness)
    (self.admission, self.repeats, self.marketData) = (admission, repeats, marketData)
  }

  func cancelReplace(_ call: Call) async throws(APIError) -> Answer {
    let (market, account) = (try await marketData.market(call), try call.signer())
    var request = try ReplaceRequest(call, market, admission)
    if repeats.mayHaveForgotten(request.new) { request.forgotten = try await repeats.forgottenOrder(request.new) }
    call.onLookedUp?()
    if let first = request.forgotten { request.parameters.warn(ofTakenID: .repeated, by: first.order.dot) }
    let old: AccountOrder
    do throws(APIError) {
      old = try await cancels.target(of: request.cancel, market, account)
    } catch {
      guard error == .unknownToCancel || error == .cancelRestricted else { throw error }
      if request.forgotten == nil { try await previews.checkAlone(request.new.order, request.parameters) }
      let count = Result { () throws(APIError) in try admission.countReplacement(of: account) }
      if !request.cancelsAtLimit { _ = try count.get() }
      return try await withoutOldOrder(request, because: error, count: count).answer(now: now)
    }
    guard request.forgotten == nil else { throw .duplicate }
    if old.mayEndStop {
      try await freshness.requireCurrent()
      request.cancel.finalWithinMilliseconds = max(
        request.cancel.finalWithinMilliseconds, Parameters.finalWithinMillisecondsDefault)
    }
    return try await replace(old, request).answer(now: now)
  }

  private func replace(_ old: AccountOrder, _ request: ReplaceRequest) async throws(APIError) -> CancelReplace {
    let (market, account) = (request.market, old.detail.account)
    if !old.detail.list.isNone { _ = try await admission.sessions.sessionWithLists(account) }
    let session = try await admission.credit.session(account, forOrder: request.new.order.type, in: market)
    var order = request.new.order
    let hold: Hold
    let count: Int
    do throws(APIError) {
      hold = try admission.checkReplacement(order, market, session, without: old.cancelledTogether)
      count = try admission.countReplacement(of: account)
    } catch {
      guard error.status == 429 else { throw error }
      return try await cancelOnly(old, request, because: error)
    }
    // With an id it can be sent again.
    if order.clientOrderID.isNone { order.clientOrderID = admission.sessions.makeClientOrderID() }
    let submission = InFlightCommand(
      .order(order), market.instrument.symbol, name: request.cancel.name,
      withinMilliseconds: request.cancel.finalWithinMilliseconds, hold: hold)
    submission.replacement = Replacement(Cancel(of: old))
    let placement = Placement(
      submission: submission, market: market, givenID: request.new.order.clientOrderID,
      responseType: request.new.responseType, orderCount: count)
    let completion = await session.submit(submission)
    switch completion {
    case .final(let entry, let lists, let wasSentBefore):
      if let cause = entry.rejectCause {
        return try await explain(cause, other: entry.target, old, request, placement, wasSentBefore: wasSentBefore)
      }
      let name = request.cancel.name ?? APINames.name(of: entry.entry)
      guard
        let cancellation = Cancellation(of: old.cancelledTogether, in: old.detail.list, by: entry, lists, name: name),
        let answer = placement.answer(ifTakenBy: completion)
      else { throw .timeout }
      return request.results(of: cancellation, old, placed: .success(answer))
    case .failed(RejectCause.sealed.apiError):
      return try await explain(.sealed, other: .none, old, request, placement, wasSentBefore: false)
    case .taken, .failed(.timeout):
      throw request.doubt(about: old)
    case .failed(let error):
      guard error.status == 429 || error.message.contains(NodeStatus.memoryWords) else { throw error }
      return try await cancelOnly(old, request, because: error)
    }
  }

  /// Answers a replacement that the book has rejected.
  /// - Parameter other: the order to which the rejection refers.
  private func explain(
    _ cause: RejectCause, other: Dot, _ old: AccountOrder, _ request: ReplaceRequest, _ placement: Placement,
    wasSentBefore: Bool
  ) async throws(APIError) -> CancelReplace {
    let (account, count) = (old.detail.account, placement.orderCount)
    var earlier: Cancellation?
    if wasSentBefore || cause == .sealed || cause == .repeated {
      let name = request.cancel.name ?? APINames.name(of: placement.submission.acceptance?.dot ?? old.dot)
      earlier = try await cancels.earlierCancellation(
        of: old.cancelledTogether, in: old.detail.list, account, name: name)
    }
    if let earlier, cause == .repeated, wasSentBefore {
      let (first, trades) = try await repeats.original(other, account)
      return request.results(of: earlier, old, placed: .success(placement.answer(first, trades, isRepeat: false)))
    }
    if earlier != nil, cause != .repeated, !old.mayEndStop {
      // A void copy may have cancelled the old order, but so may a request that has replaced it.
      let results = await withoutOldOrder(request, because: .unknownToCancel, count: .success(count))
      if case .success = results.placed { return results }
      if case .failure(.timeout) = results.placed { throw .timeout }
      throw request.doubt(aboutCancelled: old)
    }
    request.parameters.warn(ofTakenID: cause, by: other)
    // The old order is void, and its node may resubmit it. Only a cancel waits for that.
    if cause == .unknownOrder, !old.mayEndStop {
      var failure: APIError?
      do throws(APIError) { _ = try await cancels.cancel(old, request.cancel, request.market) } catch {
        failure = error
      }
      guard failure == .unknownToCancel else { throw failure == nil ? request.doubt(aboutCancelled: old) : .timeout }
    }
    var isMissing = [.notOpen, .unknownOrder, .notOwner].contains(cause)
    // The book judges the new order first, which may have failed only because the old one has just been filled.
    if cause.dependsOnOtherOrders {
      do throws(APIError) { isMissing = try await !cancels.isOpen(old) } catch {
        throw wasSentBefore ? request.doubt(about: old) : error
      }
    }
    // The client's own earlier request may have replaced the order.
    if isMissing || earlier != nil && cause == .repeated {
      return await withoutOldOrder(request, because: .unknownToCancel, count: .success(count))
    }
    // The report of a void replacement may overtake that of its cancel, and a rejected copy uses up no id.
    if cause == .sealed && !old.mayEndStop || wasSentBefore && other.isNone { throw request.doubt(about: old) }
    let asked = AccountOrder(
      tentative: placement.order, Acceptance(dot: .none, stamp: .zero), request.market.instrument.symbol)
    throw await repeats.error(for: cause, of: asked.detail, without: old.cancelledTogether.count)
  }

  /// - Parameter reason: why the old order cannot be cancelled.
  private func withoutOldOrder(
    _ request: ReplaceRequest, because reason: APIError, count: Result<Int, APIError>
  ) async -> CancelReplace {
    guard request.placesAlone(after: reason) else {
      return CancelReplace(cancelled: .failure(reason), limit: request.limit(in: count))
    }
    let placed = await place(request, count: count)
    return CancelReplace(cancelled: .failure(reason), placed: request.result(of: placed))
  }

  /// - Throws: the refusal of the new order, unless the request says `CANCEL_ONLY`.
  private func cancelOnly(
    _ old: AccountOrder, _ request: ReplaceRequest, because refusal: APIError
  ) async throws(APIError) -> CancelReplace {
    guard request.cancelsAtLimit else { throw refusal }
    // A new order that the book would reject cancels nothing in this mode either.
    try await previews.checkBeforeCancel(request, replacing: old)
    do throws(APIError) {
      return request.results(
        of: try await cancels.cancel(old, request.cancel, request.market), old, placed: .failure(refusal))
    } catch {
      return await withoutOldOrder(request, because: error, count: .failure(refusal))
    }
  }

  private func place(_ request: ReplaceRequest, count: Result<Int, APIError>) async -> Result<Answer, APIError> {
    let (new, market) = (request.new, request.market)
    do throws(APIError) {
      if let first = request.forgotten { return .success(try new.answer(repeating: first, in: market)) }
      return .success(try await orders.place(new, market, counted: try count.get()))
    } catch {
      return .failure(error)
    }
  }
}
