import OrderBook

/// The code paths that protocol version 6 adds. The oracle counts them, so a test can require that each is covered.
enum Version6Branch: CaseIterable, Sendable {
  // The upgrade
  case adoptedWithQueued, adoptedWithStalled

  // Replacements that succeed
  case replacesPlainOrder, replacesStop, replacesList, replacesQueued, replacesStalled
  case newOrderTrades, newOrderTriggersOthers, newStopTriggersAtOnce, newOrderNeedsOldFunds, newOrderInOtherBook

  // Replacements that change nothing
  case rejectedOrderKeepsOld, cancelledByOrderID, cancelledByClientID, oldNotOpen, oldOfOthers, oldUnknown, oldIsPending
  case stopWouldEndUnfilled, stopWouldEndPartlyFilled, rejectedStopWouldTriggerOthers

  // Copies of replacements, and their pending entries
  case repeated, duplicateID, voidRepeated, voidExpires, voidCancelsOld, voidKeepsStop, voidKeepsList
  case voidLaysTombstone, voidLaysNoTombstone, interleaved, strayOfOwnOrigin, strayAfterASecond

  // Turns
  case turnContinues, turnUsedUp, turnYieldsToOlder, noRoomForTurn

  // Bands
  case restsWithinTakersBand, overflowsAtEdge, stallsBlocked, staysStalledWhileHalted, severalUnblocked
  case wokenByAdoption, wokenByChange, wokenByCancel, wokenByOtherCommand, unblockedJoinsQueue

  static func waking(after command: EngineCommand) -> Self {
    switch command {
    case .adoptRules: .wokenByAdoption
    case .change: .wokenByChange
    case .cancel: .wokenByCancel
    default: .wokenByOtherCommand
    }
  }
}

extension Oracle {
  mutating func count(_ branch: Version6Branch, if isTaken: Bool = true) {
    if isTaken { tally.version6Branches[branch, default: 0] += 1 }
  }
}
