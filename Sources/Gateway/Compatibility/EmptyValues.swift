/// Serves clients of version 0.3.0, which dropped every empty value of a query or body, on Rialto's own routes too.
extension Parameters {
  /// Turns empty values into warnings, before `Operation.check` would refuse them.
  func forgiveEmptyValues(in operation: Operation) {
    // That version lacked the route, and half a change of terms must not pass for the whole.
    if emptyNames.isEmpty || operation == .changeCustomer { return }
    for name in takeEmptyNames(where: { _ in true }) {
      if operation.parameters.contains(name), let assumption = operation.assumption(without: name), self[name] == nil {
        warn(ignoring: name, because: "it has no value, so \(assumption)")
      } else {
        warn(ignoring: name, because: "it has no value")
      }
    }
  }
}

extension Operation {
  fileprivate func assumption(without name: String) -> String? {
    switch (self, name) {
    case (.defineInstrument, "makerFee"), (.defineInstrument, "takerFee"), (.defineInstrument, "minNotional"):
      "0 was assumed"
    case (.defineInstrument, "base"), (.defineInstrument, "quote"): "it was taken from the symbol"
    case (.changeInstrument, _) where name != "symbol" && !Self.commonParameters.contains(name): "it stays as it was"
    case (.transfers, "id"): "the account's transfers are listed"
    case (_, "account"): "the key's own account was assumed"
    default: nil
    }
  }
}
