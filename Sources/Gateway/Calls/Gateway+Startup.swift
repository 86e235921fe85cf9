import RialtoClient

/// Answers to what bots ask before they trade: fees, the state of the exchange, the rights of their key.
extension Gateway {
  func tradeFees(_ call: Call) async throws(APIError) -> JSON {
    let (asked, _) = try await markets(call)
    return JSON.array { json in
      for one in asked {
        json.element {
          $0["symbol"] = one.name
          $0["makerCommission"] = one.makerFee.description
          $0["takerCommission"] = one.takerFee.description
        }
      }
    }
  }

  /// Reports maintenance whenever the gateway is not ready for orders.
  func systemStatus() async -> JSON {
    do throws(APIError) {
      _ = try await readiness()
      return .raw(#"{"status":0,"msg":"normal"}"#)
    } catch {
      return JSON.object { json in
        json["status"] = 1
        json["msg"] = "system_maintenance"
        json.object("rialto") { $0["reason"] = error.message }
      }
    }
  }

  func keyRestrictions(_ call: Call) -> JSON {
    let lacking: [StaticString] = [
      "ipRestrict", "permitsUniversalTransfer", "enableMargin", "enableFutures", "enableVanillaOptions",
      "enablePortfolioMarginTrading", "enableFixApiTrade", "enableFixReadOnly",
    ]
    let scopes = call.account?.scopes ?? []
    return JSON.object { json in
      json["enableReading"] = true
      json["enableSpotAndMarginTrading"] = scopes.contains(.trade)
      json["enableInternalTransfer"] = scopes.contains(.trade)
      json["enableWithdrawals"] = scopes.contains(.admin)
      for name in lacking { json[name] = false }
    }
  }
}
