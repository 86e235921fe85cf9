/// Fee rates as the API shows them. Rialto has only standard commissions.
extension Market {
  /// The most decimals that a fee can have, on an amount with this many decimals.
  func commissionDecimals(_ decimals: Int) -> Int {
    instrument.hasExactFees ? max(decimals, min(decimals + FeeRate.decimals, Amount.decimals)) : decimals
  }

  /// Nil if it is not funded.
  var feeRounding: String? { instrument.funding.map { $0.hasExactFees ? "EXACT" : "ROUNDED" } }

  /// The rates of an account's next fill here. Past fills carry their own.
  func fees(under terms: AccountTerms) -> FillFees { instrument.funding?.fees(under: terms) ?? .none }

  /// The answer of `account/commission`.
  func commissions(under terms: AccountTerms) -> JSON {
    JSON.object { json in
      json["symbol"] = name
      json.member("standardCommission", .rates(fees(under: terms)))
      json.member("specialCommission", .rates())
      json.member("taxCommission", .rates())
      json.member("discount", .noDiscount)
    }
  }

  /// The answer of `order/test` with `computeCommissionRates`.
  func commissionsOfOrder(under terms: AccountTerms) -> JSON {
    JSON.object { json in
      json.member("standardCommissionForOrder", .rates(fees(under: terms), hasSides: false))
      json.member("specialCommissionForOrder", .rates(hasSides: false))
      json.member("taxCommissionForOrder", .rates(hasSides: false))
      json.member("discount", .noDiscount)
    }
  }
}

extension Markets {
  /// The API gives an account one pair of rates. With the highest of all instruments, no client expects too low a fee.
  func writeHighestCommissions(under terms: AccountTerms, to json: inout JSON) {
    let maker = terms.makerFee ?? all.map(\.makerFee).max() ?? .zero
    let taker = terms.takerFee ?? all.map(\.takerFee).max() ?? .zero
    // In basis points, rounded up.
    json["makerCommission"] = maker.isNegative ? Int(maker.signedBillionths) / 100_000 : Int(maker.fee(on: 10_000))
    json["takerCommission"] = Int(taker.fee(on: 10_000))
    json["buyerCommission"] = 0
    json["sellerCommission"] = 0
    json.member("commissionRates", .rates(FillFees(maker: maker, taker: taker)))
  }
}

extension JSON {
  fileprivate static let noDiscount = raw(
    #"{"enabledForAccount":false,"enabledForSymbol":false,"discountAsset":null,"discount":"0.00000000"}"#)

  fileprivate static func rates(_ fees: FillFees = .none, hasSides: Bool = true) -> JSON {
    func text(_ rate: FeeRate) -> String { Decimal.padded(rate.description, to: 8) }
    return JSON.object { json in
      json["maker"] = text(fees.maker)
      json["taker"] = text(fees.taker)
      guard hasSides else { return }
      json["buyer"] = text(.zero)
      json["seller"] = text(.zero)
    }
  }
}
