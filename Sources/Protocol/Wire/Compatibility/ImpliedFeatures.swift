// Serves 0.1.0 and 0.3.0. They name no features, and end a connection at a frame that they do not know. Their hello has
// no room for another field, so marks stand at the start of its nonce.

extension Hello {
  /// 0.3.0 sends it, and looks for it.
  static let moneyMark = Array("rialto.2".utf8)
  fileprivate static let featuresMark = moneyMark + "features".utf8
  /// A node of 0.3.0 recognises `Features.reroutes` by this client name.
  package static let reroutingName = "rerouting gateway"

  /// Both marks, then 16 bytes that nobody can foretell.
  package static func newNonce() -> [UInt8] {
    featuresMark + (featuresMark.count..<nonceByteCount).map { _ in UInt8.random(in: .min ... .max) }
  }

  /// The sender's features, unless it names them.
  var impliedFeatures: Features {
    var features: Features = nonce.starts(with: Self.featuresMark) ? .namesFeatures : []
    if case .client(_, Self.reroutingName) = sender { features.insert(.reroutes) }
    guard nonce.starts(with: Self.moneyMark) else { return features }
    let ofNode: Features = [.money, .rejections, .accounts, .briefStatus, .ordersByTime, .candles, .sharedKeys]
    return features.union(sender.role == .member ? ofNode : .money)
  }
}
