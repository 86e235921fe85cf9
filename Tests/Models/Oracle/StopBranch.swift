/// The code paths by which protocol version 5 keeps a stop order open. The oracle counts them, so a test can require
/// that each is covered.
enum StopBranch: CaseIterable, Sendable {
  // Reductions that a release takes into account
  case workingAmended, heldAmended, workingMakerDecremented, workingTakerDecremented

  // Releases
  case heldBeforeAdoption, releasedBelowMinimum, releasedOutsideBand, releasedOffStep
  case targetCrosses, targetBlocks, loneLeg
  case shrunkInProportion, shrunkToOneLot, shrunkAfterOwnReduction, sellShrunkToBalance, buyShrunkToBalance
  case exitsUnfunded, stopLossUnfunded, otherMemberUnfunded

  // Bands
  case restsWithoutLimit, restsWithLimit, restsInsteadOfBlocking, restsAfterFills, buyCut, buyCutToNothing
  case stallsCrossing, stallsBlocking, stallsOverflowing, immediateStopEnds

  // Stalled stops
  case woken, severalWoken, leftStalled, wokenJoinsQueue, stalledReduced, stalledCancelled

  // Amends of a resting stop, and the share of unbacked orders
  case amendEnters, amendOfEdgePrice, amendJoinsQueue, amendInterrupted, noRoomToStall
}

extension Oracle {
  mutating func count(_ branch: StopBranch, if isTaken: Bool = true) {
    if isTaken { tally.branches[branch, default: 0] += 1 }
  }
}
