extension [Listing] {
  /// Says that a deposit's asset may be misspelt; nil if a funded instrument has it.
  ///
  /// Earlier deposits do not count: a job repeats its slip, and a retry must be told as the first attempt was.
  package func warning(depositing asset: Asset) -> String? {
    if contains(where: { $0.instrument.funding?.base == asset || $0.instrument.funding?.quote == asset }) { return nil }
    return "no funded instrument trades the asset \(asset); if it is misspelt, withdraw the deposit and book it again"
  }
}
