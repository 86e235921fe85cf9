/// Serves clients of version 0.3.0, which dropped every empty value of a query or body, on Rialto's own routes too.
extension Parameters {
  /// No dangerous default takes the place of these.
  private static let harmlessIfEmpty: Set = ["before", "limit", "toAccount"]

  /// Turns the empty values that can do no harm into warnings. `Operation.check` refuses the others.
  func forgiveEmptyValues(in operation: Operation) {
    if emptyNames.isEmpty { return }
    for name in takeEmptyNames(where: { Self.harmlessIfEmpty.contains($0) || !operation.parameters.contains($0) }) {
      warn(ignoring: name, because: "it has no value")
    }
  }
}
