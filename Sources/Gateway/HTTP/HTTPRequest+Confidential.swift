import NIOHTTP1

extension Operation {
  var managesKeys: Bool { self == .keys || self == .addKey || self == .removeKey }
}

extension HTTPRequest {
  /// Whether it has crossed the network only encrypted, as far as its connection and its proxies tell.
  func isConfidential(hasTLS: Bool, isLocal: Bool) -> Bool {
    guard hasTLS || isLocal else { return false }
    guard isForOtherHost else { return true }
    let pairs = head.headers["Forwarded"].flatMap { $0.lowercased().filter { $0 != "\"" }.split { ",; ".contains($0) } }
    let schemes =
      head.headers[canonicalForm: "X-Forwarded-Proto"].map { $0.lowercased() }
      + pairs.filter { $0.hasPrefix("proto=") }.map { String($0.dropFirst("proto=".count)) }
    return schemes.first.map { $0 == "https" } ?? hasTLS
  }
}

extension APIError {
  static let keysInTheClear = APIError(
    403, withoutTLS.code,
    "Keys need HTTPS. Start the gateway with --tls-cert, or let its proxy send X-Forwarded-Proto: https.")

  package static let noSharedKeys = APIError(
    400, unknownPath.code,
    "Keys can be managed only at a gateway that follows the members of a secure cluster. Start the nodes with "
      + "--cluster-secret or --secure, or keep the keys in a file: rialto account add --keys FILE.")
}
