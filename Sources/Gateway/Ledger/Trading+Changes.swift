import RialtoClient

extension Trading {
  /// `GET /rialto/v1/changes`: admin entries, newest first.
  func changes(_ call: Call) async throws(APIError) -> JSON {
    let before = try call.parameters.integer("before")
    let count = try call.parameters.limit(default: 100, max: AdminPage.countMax)
    let page = try await ask(try call.signer()) { (client) throws(ClientError) in
      try await client.adminEntries(before: before, count: count)
    }
    return JSON.object { json in
      json.array("changes") { for entry in page.entries { $0.element { entry.write(to: &$0) } } }
      json[orNull: "next"] = page.next
    }
  }
}

extension AdminEntry {
  fileprivate func write(to json: inout JSON) {
    json["number"] = number
    json[time: "time"] = stamp.milliseconds
    json["entry"] = entry.description
    json["author"] = author?.label
    json["authorFingerprint"] = author?.fingerprint
    json["via"] = via?.label
    json["viaFingerprint"] = via?.fingerprint
    json["action"] = action
    json.write(account, as: "account", text: "accountText")
    json.write(toAccount, as: "toAccount", text: "toAccountText")
    json["symbol"] = symbol?.description
    json["asset"] = asset?.description
    json["amount"] = amount?.description
    json["id"] = id?.description
    json["terms"] = terms
    json["status"] = rejectCause == nil ? "DONE" : "REJECTED"
    json["reason"] = rejectCause?.word
  }
}
