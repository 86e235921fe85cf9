import FIX

extension APIError {
  static func value(of tag: FIXTag, mustBe rule: String) -> APIError { .rejected("\(tag.label) must be \(rule).") }
  static func missing(tag: FIXTag) -> APIError { .rejected("\(tag.label) is missing.") }
  static func superfluous(tag: FIXTag) -> APIError { .rejected("\(tag.label) does not apply to this request.") }

  static func lacking(_ scopes: AccountKey.Scopes) -> APIError {
    APIError(permission.status, permission.code, "The key lacks the scope \(scopes.words.joined(separator: ",")).")
  }

  /// OrdRejReason (103).
  var orderRejectReason: Int {
    switch self {
    case .symbol: 1
    case .marketClosed: 2
    case .funds: 3
    default: message.hasPrefix(Self.duplicate.message) ? 6 : 99
    }
  }
}

/// The answers that say that a request has had no effect.
extension FIXRequest {
  /// - Parameter number: one that no other refusal of any gateway has.
  func refusal(_ error: APIError, number: @autoclosure () -> ClientOrderID) -> FIXBody {
    let isForbidden = error.code == APIError.permission.code
    // The usual refusals have an OrdStatus, which would call an order rejected that may be open or filled.
    if isInDoubt || changesOrder && order == nil && error.status >= 500 {
      return FIXBody(rejecting: message, id: message.text(.clOrdID), .unavailable, error.message)
    }
    switch kind {
    case .newOrder:
      var report = FIXBody(reportWithoutOrder: message, execType: "8", id: "R-\(number())")
      report.echo(.orderQty, .ordType, .price, of: message)
      report.add(.ordRejReason, error.orderRejectReason)
      report.add(.text, error.message)
      report.add(.transactTime, FIXTime(milliseconds: NodeClock.machineMilliseconds))
      return report
    case .cancel, .replace: return cancelReject(error)
    case .massCancel:
      return FIXBody(.massCancelReport) { report in
        report.echo(.clOrdID, .massCancelRequestType, .symbol, of: message)
        report.add(.orderID, "NONE")
        report.add(.massCancelResponse, 0)
        // The standard gives this tag one character, so a client that validates rejects its 99 for "other".
        if error == .symbol { report.add(.massCancelRejectReason, 1) }
        report.add(.text, error.message)
      }
    case .orderStatus, .massStatus:
      let reason: FIXBody.BusinessReason =
        isForbidden ? .notAllowed : error == .symbol ? .unknownSymbol : error.status >= 429 ? .unavailable : .other
      let id = message.text(kind == .massStatus ? .massStatusReqID : .clOrdID)
      return FIXBody(rejecting: message, id: id, reason, error.message)
    case .trades:
      var ack = FIXBody(acknowledging: message, result: isForbidden ? 9 : error == .symbol ? 1 : 99)
      ack.add(.text, error.message)
      return ack
    case .marketData:
      return FIXBody(endingMarketData: message.text(.mdReqID), error.marketDataRejectReason, error.message)
    }
  }

  private func cancelReject(_ error: APIError) -> FIXBody {
    let isUnknown = order == nil && (error == .unknownToCancel || error.code == APIError.unknownOrder.code)
    let isLate = order != nil && error == .unknownToCancel
    return FIXBody(.cancelReject) { reject in
      reject.echo(.clOrdID, of: message)
      // The standard asks for the last ClOrdID that was accepted.
      reject.add(.origClOrdID, order?.name ?? message.text(.origClOrdID))
      reject.add(.orderID, order.map { "\($0.dot.orderNumber)" } ?? "NONE")
      reject.add(.ordStatus, order?.detail.fixStatus ?? "8")
      reject.add(.cxlRejResponseTo, kind == .cancel ? 1 : 2)
      reject.add(.cxlRejReason, isLate ? 0 : isUnknown ? 1 : error == .duplicate ? 6 : 99)
      reject.add(.text, isLate ? "The order has ended." : error.message)
    }
  }
}
