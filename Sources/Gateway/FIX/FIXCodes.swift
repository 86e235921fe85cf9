import FIX

/// An attribute of an order whose values have numeric codes in FIX.
protocol FIXCoded: CaseIterable {
  var fixCode: Int { get }
}

extension Side: FIXCoded {
  var fixCode: Int { self == .buy ? 1 : 2 }
}

extension OrderType: FIXCoded {
  var fixCode: Int {
    switch self {
    case .market: 1
    case .limit: 2
    case .stop: 3
    case .stopLimit: 4
    }
  }
}

extension TimeInForce: FIXCoded {
  var fixCode: Int {
    switch self {
    case .goodTillCancel: 1
    case .immediateOrCancel: 3
    case .fillOrKill: 4
    case .goodTillDate: 6
    }
  }
}

extension OrderDetail {
  /// OrdStatus (39).
  var fixStatus: String {
    switch status {
    case .pending, .open: "0"
    case .partiallyFilled: "1"
    case .filled: "2"
    case .cancelled: "4"
    case .rejected: "8"
    case .expired: "C"
    }
  }
}

extension FIXTime {
  init(_ stamp: Stamp) { self.init(milliseconds: stamp.milliseconds) }
}
