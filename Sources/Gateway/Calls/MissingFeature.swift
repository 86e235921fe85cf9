/// A feature of the Binance API that Rialto does not implement. A request for it is refused with the feature's name.
struct MissingFeature: Sendable {
  private let name: String
  /// How its paths and its methods of the WebSocket API begin.
  private let prefixes: [String]

  private init(_ name: String, paths: [String], methods: [String] = []) {
    self.name = name
    prefixes = paths.map { $0.hasPrefix("/") ? $0 : "/api/v3/" + $0 } + methods
  }

  private static let all = [
    MissingFeature("OPO or OPOCO lists", paths: ["orderList/opo"], methods: ["orderList.place.opo"]),
    MissingFeature("smart order routing", paths: ["sor/", "myAllocations"], methods: ["sor.", "myAllocations"]),
    MissingFeature("block trades", paths: ["historicalBlockTrades"], methods: ["blockTrades."]),
    MissingFeature(
      "calculated reference price, since it uses the last trade", paths: ["referencePrice/"],
      methods: ["referencePrice."]),
    MissingFeature("list of prevented matches", paths: ["myPreventedMatches"], methods: ["myPreventedMatches"]),
    MissingFeature("list of amendments", paths: ["order/amendments"], methods: ["order.amendments"]),
    MissingFeature("wallet, margin or sub-accounts", paths: ["/sapi/"]),
    MissingFeature("futures or options", paths: ["/fapi/", "/dapi/", "/eapi/", "/papi/"]),
  ]

  /// The refusal of a request that is no operation.
  /// - Parameter request: a path, or a method of the WebSocket API.
  static func refusal(of request: String) -> APIError {
    var error = APIError.unknownPath
    if let feature = all.first(where: { $0.prefixes.contains { request.hasPrefix($0) } }) {
      error.message += " Rialto has no \(feature.name): \(request)"
    }
    return error
  }
}
