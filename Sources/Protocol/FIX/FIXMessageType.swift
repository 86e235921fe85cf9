/// The values of MsgType (35) that Rialto reads or writes.
package enum FIXMessageType: String, Sendable {
  // The most frequent ones come first, since `init(rawValue:)` searches in this order.
  case newOrder = "D"
  case cancel = "F"
  case replace = "G"
  case executionReport = "8"
  case heartbeat = "0"
  case testRequest = "1"
  case resendRequest = "2"
  case reject = "3"
  case sequenceReset = "4"
  case logout = "5"
  case logon = "A"
  case businessReject = "j"
  case cancelReject = "9"
  case massCancel = "q"
  case massCancelReport = "r"
  case orderStatus = "H"
  case massStatus = "AF"
  case tradeRequest = "AD"
  case tradeRequestAck = "AQ"
  case tradeReport = "AE"
  case marketDataRequest = "V"
  case marketDataSnapshot = "W"
  case marketDataIncrement = "X"
  case marketDataReject = "Y"

  var belongsToSession: Bool {
    switch self {
    case .heartbeat, .testRequest, .resendRequest, .reject, .sequenceReset, .logout, .logon: true
    default: false
    }
  }

  /// Whether a ResendRequest resends this type of message. Old market data would be mistaken for current data.
  var isResent: Bool { !belongsToSession && self != .marketDataSnapshot && self != .marketDataIncrement }
}
