extension MatchingEngine {
  /// Before rules 5, a release judges held orders like new ones. If it refuses one, all end.
  func judgeAgain(_ members: inout [ListMember], in book: UInt32, _ tape: inout EventTape) {
    guard let cause = admit(&members[...], to: book) else { return }
    end(exchange(&members, with: []), cause == .insufficientFunds ? .releaseUnfunded : .releaseRefused, &tape)
  }
}
