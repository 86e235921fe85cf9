/// A copy of the read model (`ReadModelState`), which any thread may encode.
package struct ReadModelImage: @unchecked Sendable {
  /// Nothing changes it. It has the rows, but none of the indexes that find them.
  fileprivate let state: ReadModelState

  package var entries: UInt64 { state.entries }

  /// - Complexity: O(open orders + accounts + candles).
  package var bytes: [UInt8] { state.bytes }
}

extension ReadModelState {
  /// About the bytes that a copy and its encoding take, apart from the orders.
  package var accountImageBytes: Int { orders.owners.count * 250 + holdings.all.count * 120 }

  /// Begins or continues a copy. The read model may change between calls.
  /// - Parameter bytes: about how much memory this call may copy.
  /// - Returns: nil until the copy is complete. The copy then shows the read model as of this last call.
  package func continueImage(bytes: Int) -> ReadModelImage? {
    var bytes = bytes
    guard orders.continueCopy(bytes: &bytes), holdings.continueCopy(bytes: &bytes) else { return nil }
    let copy = ReadModelState()
    (copy.bounds, copy.position, copy.entries, copy.fills) = (bounds, position, entries, fills)
    (copy.beginning, copy.entriesSeeded, copy.markets) = (beginning, entriesSeeded, markets)
    copy.orders = orders.takeCopy()
    copy.holdings = holdings.takeCopy()
    return ReadModelImage(state: copy)
  }

  /// Frees a copy that is incomplete.
  package func dropImage() {
    _ = orders.takeCopy()
    _ = holdings.takeCopy()
  }
}
