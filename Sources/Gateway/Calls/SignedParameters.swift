/// The `params` of a WebSocket request, and the payload that their signature covers.
struct SignedParameters {
  let parameters: Parameters
  /// All but the signature, ascending by name, as `name=value` joined by `&`, not percent-encoded.
  let payload: [UInt8]

  init(_ value: JSONValue?) {
    guard case .object(let members)? = value?.content else {
      (parameters, payload) = (Parameters(), [])
      return
    }
    parameters = Parameters(members.map { ($0.name, $0.value.content == .null ? "" : $0.value.text) })
    var payload: [UInt8] = []
    for member in members.sorted(by: { $0.name < $1.name }) where member.name != "signature" {
      if !payload.isEmpty { payload.append(UInt8(ascii: "&")) }
      payload += member.name.utf8
      payload.append(UInt8(ascii: "="))
      payload += member.value.text.utf8
    }
    self.payload = payload
  }
}
