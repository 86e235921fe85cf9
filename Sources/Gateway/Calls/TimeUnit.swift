/// The unit in which a client wants the timestamps of responses and events.
enum TimeUnit: Sendable {
  case millisecond, microsecond

  static let header = "X-MBX-TIME-UNIT"

  /// - Parameters:
  ///   - text: nil for the default.
  ///   - name: the header or parameter that had the text.
  /// - Throws: -1130 for an unknown unit.
  init(_ text: String?, _ name: String) throws(APIError) {
    switch text?.lowercased() {
    case nil, "", "millisecond": self = .millisecond
    case "microsecond": self = .microsecond
    default: throw .invalid(name)
    }
  }
}

/// How a client wants its answers written. The only encoding is JSON.
extension HTTPRequest {
  /// - Throws: -1020 if the client takes only the binary encoding; -1130 for an unknown unit.
  func timeUnit() throws(APIError) -> TimeUnit {
    if self["Accept"] == "application/sbe" { throw .binaryEncoding }
    return try TimeUnit(self[TimeUnit.header], TimeUnit.header)
  }

  /// The same for a WebSocket, whose address says it.
  /// - Throws: also -1106 for a parameter that no address of a socket has.
  func timeUnit(ofSocket query: Parameters) throws(APIError) -> TimeUnit {
    guard query["responseFormat"]?.lowercased() ?? "json" == "json" else { throw .binaryEncoding }
    try query.refuseOthers(than: ["streams", "timeUnit", "returnRateLimits", "responseFormat"])
    guard let text = query["timeUnit"] else { return try timeUnit() }
    if self[TimeUnit.header] != nil { query.warn(ignoring: TimeUnit.header, because: "'timeUnit' counts") }
    return try TimeUnit(text, "timeUnit")
  }
}

extension APIError {
  fileprivate static let binaryEncoding = APIError(
    406, unknownPath.code, "\(unknownPath.message) Rialto has no binary encoding (SBE); ask for JSON.")
}
