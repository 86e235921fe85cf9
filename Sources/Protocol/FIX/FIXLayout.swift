/// The body of a message that Rialto takes: the part of FIX 4.4 that docs/reference/fix.md describes.
struct FIXLayout: Sendable {
  /// Tags that only describe a request.
  private static let descriptive: [Int32] = [
    1, 21, 58, 100, 167, 207, 354, 355, 376, 460, 526, 528, 581, 582, 453, 448, 447, 452, 802, 523, 803,
  ]
  private static let terms: [Int32] = [38, 44, 59, 99, 126, 18, 111, 2964]

  let required: [Int32]
  /// With the required ones.
  let allowed: [Int32]

  private init(_ required: [Int32], may optional: [Int32] = []) {
    (self.required, allowed) = (required, required + optional)
  }

  /// A type without a layout is unsupported.
  static let byType: [FIXMessageType: FIXLayout] = [
    .heartbeat: FIXLayout([], may: [112]),
    .testRequest: FIXLayout([112]),
    .resendRequest: FIXLayout([7, 16]),
    .reject: FIXLayout([45], may: [371, 372, 373, 58, 354, 355]),
    .sequenceReset: FIXLayout([36], may: [123]),
    .logout: FIXLayout([], may: [58, 354, 355]),
    .logon: FIXLayout([98, 108], may: [141, 553, 554, 8013, 95, 96, 789, 383, 384, 372, 385, 464]),
    .businessReject: FIXLayout([372, 380], may: [45, 379, 58, 354, 355]),
    .newOrder: FIXLayout([11, 55, 54, 60, 40], may: terms + [152] + descriptive),
    .cancel: FIXLayout([11, 41, 55, 54, 60], may: [37, 38] + descriptive),
    .replace: FIXLayout([11, 41, 55, 54, 60, 40], may: [37] + terms + descriptive),
    .massCancel: FIXLayout([11, 530, 60], may: [55] + descriptive),
    .orderStatus: FIXLayout([11, 55, 54], may: [37, 790] + descriptive),
    .massStatus: FIXLayout([584, 585], may: [55, 54] + descriptive),
    .tradeRequest: FIXLayout([568, 569], may: [55, 263, 580, 75, 60] + descriptive),
    .marketDataRequest: FIXLayout([262, 263, 264], may: [265, 266, 267, 269, 146, 55] + descriptive),
  ]

  static let requiredInHeader: [Int32] = [49, 56, 52]

  enum Part: Comparable { case header, body, trailer }

  static func part(of tag: Int32) -> Part {
    switch tag {
    case 34, 35, 43, 49, 50, 52, 56, 57, 90, 91, 97, 115, 116, 122, 128, 129, 142...145, 212, 213, 347, 369, 627...630:
      .header
    case 89, 93: .trailer
    default: .body
    }
  }

  /// Whether the tag belongs to a repeating group.
  static func mayRepeat(_ tag: Int32, in type: FIXMessageType) -> Bool {
    switch tag {
    case 448, 447, 452, 802, 523, 803, 269, 628...630: true
    case 55, 167, 207, 460: type == .marketDataRequest
    case 60, 75: type == .tradeRequest
    case 372, 385: type == .logon
    default: false
    }
  }

  /// If the tag counts the entries of a group: each entry has one of these tags.
  static func entryTags(countedBy tag: FIXTag) -> [FIXTag]? {
    switch tag {
    case .noPartyIDs: [.partyID]
    case .noMDEntryTypes: [.mdEntryType]
    case .noRelatedSym: [.symbol]
    case .noDates: [.tradeDate, .transactTime]
    default: nil
    }
  }
}
