import RialtoClient

/// The ids of the orders that a trader has placed or changed last. Random orders never push typed ones out.
struct RecentOrders {
  static let randomMax = 10
  static let typedMax = 50

  private var random: [Dot] = []
  private var typed: [Dot] = []

  var all: [Dot] { random + typed }

  mutating func note(_ id: Dot, isRandom: Bool) {
    if isRandom {
      random = Array((random.filter { $0 != id } + [id]).suffix(Self.randomMax))
    } else {
      typed = Array((typed.filter { $0 != id } + [id]).suffix(Self.typedMax))
    }
  }

  /// Adds orders from the history, oldest first, as far as there is room.
  mutating func addEarlier(_ orders: [OrderDetail]) {
    let later = exchange(&self, with: RecentOrders())
    for order in orders { note(order.dot, isRandom: order.isRandom) }
    for id in later.random { note(id, isRandom: true) }
    for id in later.typed { note(id, isRandom: false) }
  }
}
