extension [Listing] {
  /// Warns that a deposit's asset may be misspelt; nil if a funded instrument has it.
  ///
  /// Earlier deposits do not count: a job repeats its typo, and a retry must get the same warning as the first attempt.
  package func warning(depositing asset: Asset) -> String? {
    if contains(where: { $0.instrument.funding?.base == asset || $0.instrument.funding?.quote == asset }) { return nil }
    return "no funded instrument trades the asset \(asset); if it is misspelt, withdraw the deposit and book it again"
  }
}
