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
  fileprivate func needsValue(of name: String) -> Bool {
    if self == .changeCustomer { return true }
    guard parameters.contains(name), !Self.commonParameters.contains(name) else { return false }
    if self == .defineInstrument { return assumption(without: name) == nil }
    return name == "account" || self == .changeInstrument
  }

  fileprivate func assumption(without name: String) -> String? {
    switch (self, name) {
    case (.defineInstrument, "base"), (.defineInstrument, "quote"): "it was taken from the symbol"
    case (.transfers, "id"): "the account's transfers are listed"
    default: nil
    }
  }
}
