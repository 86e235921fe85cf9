import EventLog

/// Decides when a node marks its file as one with money: before the first such batch enters the journal.
struct MoneyMark {
  var isSet = false
  /// Stays true while another program's lock keeps the mark out. No commit waits for that lock.
  private var isNeeded = false

  mutating func isDue(before batches: [Batch]) -> Bool {
    if isSet { return false }
    isNeeded = isNeeded || !batches.allSatisfy(\.entries.isOfFirstRules)
    return isNeeded
  }
}
