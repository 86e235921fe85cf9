extension MatchingEngine {
  /// Before protocol version 5, held orders are validated like new ones on release. If one is refused, all are
  /// cancelled.
  func judgeAgain(_ members: inout [ListMember], in book: UInt32, _ tape: inout EventTape) {
    guard let cause = admit(&members[...], to: book) else { return }
    end(exchange(&members, with: []), cause == .insufficientFunds ? .releaseUnfunded : .releaseRefused, &tape)
  }
}
