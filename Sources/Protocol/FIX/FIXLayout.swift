/// The layout of a message body that Rialto accepts: the subset of FIX 4.4 that docs/reference/fix.md describes.
struct FIXLayout: Sendable {
  /// Parties, other ids and events of an instrument, allocations with their parties, sessions, and attributes.
  private static let groupMembers: [Int32] = [
    448, 447, 452, 802, 523, 803, 455, 456, 865, 866, 867, 868, 79, 661, 736, 467, 80, 539, 524, 525, 538, 804, 545,
    805,
    336, 625, 871, 872,
  ]
  /// Tags besides Symbol (55) that fit a spot instrument. The tags of derivatives, bonds and repos would describe a
  /// different instrument.
  private static let instrument: [Int32] = [
    48, 22, 65, 454, 460, 461, 167, 762, 225, 228, 231, 255, 543, 470, 471, 472, 207, 106, 348, 349, 107, 350, 351, 864,
    711, 555,
  ]
  /// Tags that only describe a request.
  private static let descriptive: [Int32] =
    [1, 21, 58, 60, 100, 354, 355, 376, 386, 453, 526, 528, 581, 582, 583, 660, 668, 869, 870, 913, 914, 915]
    + instrument + groupMembers
  /// Tags for a broker's records.
  private static let booking: [Int32] = [
    13, 23, 70, 75, 77, 78, 117, 140, 203, 229, 377, 427, 479, 480, 481, 494, 497, 513, 529, 589, 590, 591, 635,
  ]
  /// Terms that must have their `neutralValues`, or follow from the other terms.
  private static let implied: [Int32] = [
    12, 15, 63, 64, 81, 110, 114, 120, 121, 168, 210, 211, 232, 388, 389, 423, 432, 468, 469, 544, 775, 854,
  ]
  private static let terms: [Int32] = [38, 44, 59, 99, 126, 18, 111, 2964] + implied + booking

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
    .cancel: FIXLayout([11, 41, 55, 54, 60], may: [37, 40, 66, 152, 516, 586] + terms + descriptive),
    .replace: FIXLayout([11, 41, 55, 54, 60, 40], may: [37, 66, 586] + terms + descriptive),
    .massCancel: FIXLayout([11, 530, 60], may: [55] + descriptive),
    .orderStatus: FIXLayout([11, 55, 54], may: [37, 790, 40, 66, 152] + terms + descriptive),
    .massStatus: FIXLayout([584, 585], may: [55, 54] + descriptive),
    .tradeRequest: FIXLayout([568, 569], may: [55, 263, 580, 75, 150, 442, 573, 725, 828] + descriptive),
    .marketDataRequest: FIXLayout(
      [262, 263, 264], may: [265, 266, 267, 269, 146, 55, 286, 546, 547, 812, 815] + descriptive),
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
    case 269, 628...630: true
    case 55: type == .marketDataRequest
    case 60, 75: type == .tradeRequest
    case 372, 385: type == .logon
    default: groupMembers.contains(tag) || type == .marketDataRequest && instrument.contains(tag)
    }
  }

  /// The values with which a tag asks for what Rialto does anyway; nil if the tag has no such rule.
  static func neutralValues(of tag: Int32) -> [String]? {
    switch tag {
    case 12, 81, 211, 232, 388, 389, 555, 573, 711, 725, 775, 815, 828, 854: ["0"]
    case 228, 231, 336, 442, 544: ["1"]
    case 114, 121, 547: ["N"]
    case 63: ["0", "1"]
    case 65: ["[N/A]"]
    case 150: ["F"]
    case 423: ["2"]
    case 625: ["3"]
    default: nil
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
