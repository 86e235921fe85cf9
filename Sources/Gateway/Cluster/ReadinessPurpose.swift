/// The kind of command for which a readiness probe checks the node.
///
/// All members hold the same book, so they run low on memory at the same time. A load balancer that probes readiness
/// for orders then removes all of them, and no client can send the cancels that would help.
enum ReadinessPurpose {
  case orders
  case cancels

  init(_ parameters: Parameters) {
    let asked = parameters["for"] ?? "orders"
    self = asked == "cancels" ? .cancels : .orders
    if self == .orders, asked != "orders" { parameters.warn(ignoring: "for", because: "it must be orders or cancels") }
  }

  /// Whether a node that is not ready for orders is still good enough.
  func tolerates(_ status: NodeStatus?) -> Bool { self == .cancels && status?.takesOnlyCancels == true }
}
