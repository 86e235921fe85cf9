/// Over HTTP, Rialto's own routes drop an empty value, unless its absence would choose an account or a setting.
extension Parameters {
  /// Turns harmless empty values into warnings, before `Operation.check` would refuse them.
  func forgiveEmptyValues(in operation: Operation) {
    if emptyNames.isEmpty { return }
    for name in takeEmptyNames(where: { !operation.needsValue(of: $0) }) {
      if let assumption = operation.assumption(without: name), self[name] == nil {
        warn(ignoring: name, because: "it has no value, so \(assumption)")
      } else {
        warn(ignoring: name, because: "it has no value")
      }
    }
  }
}

extension Operation {
  /// An empty value is usually a script's unset variable, and half a change must not pass for the whole.
  func needsValue(of name: String) -> Bool {
    if self == .changeCustomer { return true }
    if Self.commonParameters.contains(name) { return false }
    guard parameters.contains(name) else {
      // A bare name may be a switch, such as `dryRun`. Binance's strategy and peg parameters are none.
      let lowered = name.lowercased()
      return isStrict && refuses(unknown: name) && !lowered.contains("strategy") && !lowered.contains("peg")
    }
    if self == .defineInstrument { return assumption(without: name) == nil }
    if self == .transfers, name == "id" { return true }
    return ["account", "txId", "withdrawOrderId"].contains(name) || self == .changeInstrument
  }

  fileprivate func assumption(without name: String) -> String? {
    self == .defineInstrument && (name == "base" || name == "quote") ? "it was taken from the symbol" : nil
  }
}
