extension JSON {
  func converted(to unit: TimeUnit) -> JSON { unit == .millisecond ? self : inMicroseconds }

  /// When the account's orders are cancelled unless it renews its cancel-after; null if it has none.
  mutating func write(cancelTime milliseconds: UInt64?) {
    if let milliseconds { self[time: "cancelTime"] = milliseconds } else { self["cancelTime"] = nil }
  }

  /// Writes the id of a list; -1 for none.
  mutating func write(list: Dot, as name: StaticString = "orderListId") {
    if list.isNone { self[name] = -1 } else { self[name] = list.orderNumber }
  }

  /// An event of a stream: its type, when it is sent, its instrument if it has one, and then the members of `body`.
  static func event(
    _ type: String, at now: UInt64, _ market: Market? = nil, _ body: (inout JSON) -> Void = { _ in }
  ) -> JSON {
    object { json in
      json["e"] = type
      json[time: "E"] = now
      if let market { json["s"] = market.name }
      body(&json)
    }
  }

  static func shutdown(at now: UInt64) -> JSON { event("serverShutdown", at: now) }
}
