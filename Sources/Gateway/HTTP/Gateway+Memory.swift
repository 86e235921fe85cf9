import Resources

/// A gateway near its memory limit takes no new sockets and orders, so that the kernel does not kill it.
extension Gateway {
  /// Called once a second.
  func checkMemory() {
    memoryShortage = configuration.memoryUse().flatMap {
      $0.isShort ? "This gateway is near its memory limit of \($0.limitBytes >> 20) MiB; use another one." : nil
    }
  }

  /// Inside a node, the node decides about orders: it knows whether its book has room.
  var shortageForOrders: String? { configuration.isInNode ? nil : memoryShortage }

  func refuseForMemory(_ operation: Operation) throws(APIError) {
    guard let reason = shortageForOrders, operation == .placeOrder || operation == .cancelReplace else { return }
    throw .unavailable(reason)
  }
}
