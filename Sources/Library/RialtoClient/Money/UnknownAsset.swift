extension [Listing] {
  /// Whether a funded instrument has the asset.
  package func isFunded(in asset: Asset) -> Bool {
    contains { $0.instrument.funding?.base == asset || $0.instrument.funding?.quote == asset }
  }

  /// Warns that a deposit's asset may be misspelt; nil if a funded instrument has it. Only an open cluster needs it,
  /// because a secure one refuses the deposit.
  ///
  /// Earlier deposits do not count: a job repeats its typo, and a retry must get the same warning as the first attempt.
  package func warning(depositing asset: Asset) -> String? {
    if isFunded(in: asset) { return nil }
    return "no funded instrument trades the asset \(asset); if it is misspelt, withdraw the deposit and book it again"
  }
}
