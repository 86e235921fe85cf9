import RialtoClient

extension Address {
  /// The port of `--peer NAME`, and of a node with a cluster secret.
  package static let nodePort: UInt16 = 7001

  /// Reads where to listen.
  /// - Parameter option: the one that `text` was given to, for the message.
  package static func listening(_ text: String, option: String) throws -> Address {
    if let address = Address(text) { return address }
    let isBare = text.count { $0 == ":" } > 1 && !text.contains("[")
    throw CommandError(
      "\(option) \(text) is not of the form host:port",
      advice: isBare ? "Put an IPv6 address in brackets: [::1]:7001." : nil)
  }

  /// Reads the address of a node, which needs a port.
  static func dialable(_ text: String, option: String) throws -> Address {
    let address = try listening(text, option: option)
    guard address.port > 0 else {
      throw CommandError("\(option) \(text) has no port", advice: "Give the port that the node listens on.")
    }
    return address
  }

  /// Reads `--peer`, whose port may be left out.
  package static func peer(_ text: String) throws -> Address {
    // Digits alone are a port without a host.
    if !text.allSatisfy(\.isNumber), let address = Address("\(text):\(nodePort)") { return address }
    return try dialable(text, option: "--peer")
  }
}
