extension FIXMessage {
  var layout: FIXLayout? { type.flatMap { FIXLayout.byType[$0] } }

  /// Names the first field that Rialto would have to ignore. Such a request is refused, but is not malformed.
  package var unsupportedPart: String? {
    let allowed = layout?.allowed ?? []
    for field in fields where FIXLayout.part(of: field.tag) == .body {
      guard allowed.contains(field.tag) else { return "Tag \(field.tag) is not supported in this message." }
      if let values = FIXLayout.neutralValues(of: field.tag), !values.contains(self[field].withoutZeroDecimals) {
        return "Tag \(field.tag) is supported only with the value \(values.joined(separator: " or "))."
      }
    }
    return nil
  }

  package func isZero(_ tag: FIXTag) -> Bool {
    self[tag]?.allSatisfy { $0.digit == 0 || $0 == UInt8(ascii: ".") } ?? false
  }

  /// The first reason why it is malformed. The body of an unsupported type is not checked.
  var flaw: FIXFlaw? {
    guard type != nil || hasPlausibleType else { return FIXFlaw(.invalidType, .msgType) }
    let layout = layout
    var reached = FIXLayout.Part.header
    for (index, field) in fields.enumerated() {
      let (tag, part, value) = (field.tag, FIXLayout.part(of: field.tag), self[field])
      if tag <= 0 { return FIXFlaw(.invalidTag, tag) }
      if value.isEmpty { return FIXFlaw(.emptyValue, tag) }
      if part < exchange(&reached, with: part) { return FIXFlaw(.misplacedTag, tag) }
      if part == .body, layout?.allowed.contains(tag) != true {
        guard type?.belongsToSession == true else { continue }
        return FIXFlaw(tag > FIXTag.standardMax ? .invalidTag : .foreignTag, tag)
      }
      // Few tags come here, and each at most twice, so the search is not quadratic.
      if !FIXLayout.mayRepeat(tag, in: type ?? .heartbeat), fields.firstIndex(where: { $0.tag == tag }) != index {
        return FIXFlaw(.repeatedTag, tag)
      }
      guard let known = FIXTag(rawValue: tag) else { continue }
      if let reason = known.flaw(of: value) { return FIXFlaw(reason, tag) }
      if let tags = FIXLayout.entryTags(countedBy: known), tags.map({ all($0).count }).max() != Int(digits: value) {
        return FIXFlaw(.groupCount, tag)
      }
    }
    func isMissing(_ tag: Int32) -> Bool { !fields.contains { $0.tag == tag } }
    let missing = FIXLayout.requiredInHeader.first(where: isMissing) ?? layout?.required.first(where: isMissing)
    return missing.map { FIXFlaw(.missingTag, $0) }
  }

  /// Venues define types of their own, so any short word may be one.
  private var hasPlausibleType: Bool {
    let word = text(.msgType) ?? ""
    return (1...4).contains(word.utf8.count) && word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) }
  }
}

extension FIXTag {
  /// Checks a value against the standard. It may still be one that Rialto refuses, and an answer may repeat it.
  fileprivate func flaw(of value: ArraySlice<UInt8>) -> FIXFlaw.Reason? {
    func format(_ isRight: Bool) -> FIXFlaw.Reason? { isRight ? nil : .wrongFormat }
    func oneOf(_ letters: StaticString) -> FIXFlaw.Reason? {
      value.count == 1 && letters.withUTF8Buffer { $0.contains(value[value.startIndex]) } ? nil : .wrongValue
    }
    return switch self {
    case .beginSeqNo, .endSeqNo, .newSeqNo, .refSeqNum: format(Int(digits: value) != nil)
    case .encryptMethod, .heartBtInt, .marketDepth: format(Int(digits: value.withoutSign) != nil)
    case .orderQty, .cashOrderQty, .price, .stopPx, .maxFloor, .minQty, .maxShow: format(value.isDecimal)
    case .sendingTime, .origSendingTime, .transactTime, .expireTime, .effectiveTime, .origOrdModTime:
      format(FIXTime(value) != nil)
    case .tradeDate: format(FIXTime(date: value) != nil)
    case .clOrdID, .origClOrdID, .testReqID: format(value.isUTF8)
    case .senderCompID, .mdReqID, .tradeRequestID, .massStatusReqID, .ordStatusReqID:
      value.count > FIXLimits.idBytesMax ? .wrongValue : format(value.isUTF8)
    case .possDupFlag, .gapFillFlag, .resetSeqNumFlag, .aggregatedBook, .testMessageIndicator: oneOf("YN")
    case .side: oneOf("123456789ABCDEFG")
    case .ordType: oneOf("12346789DEGIJKLMP")
    case .timeInForce: oneOf("01234567")
    case .subscriptionRequestType: oneOf("012")
    case .mdUpdateType: oneOf("01")
    case .mdEntryType: oneOf("0123456789ABC")
    case .massCancelRequestType: oneOf("1234567")
    case .massStatusReqType: oneOf("12345678")
    case .tradeRequestType: oneOf("01234")
    default: nil
    }
  }
}

extension ArraySlice<UInt8> {
  fileprivate var isUTF8: Bool { allSatisfy { $0 < 0x80 } || String(validating: self, as: UTF8.self) != nil }

  fileprivate var withoutSign: Self { first == UInt8(ascii: "-") ? dropFirst() : self }

  /// `1.00` gives `1`.
  fileprivate var withoutZeroDecimals: String {
    let whole = prefix { $0 != UInt8(ascii: ".") }
    return String(decoding: dropFirst(whole.count + 1).allSatisfy { $0.digit == 0 } ? whole : self, as: UTF8.self)
  }

  /// Digits, with at most one point and perhaps a minus sign.
  fileprivate var isDecimal: Bool {
    let number = withoutSign
    let digits = number.count { $0.digit != nil }
    return digits > 0 && number.count - digits == (number.contains(UInt8(ascii: ".")) ? 1 : 0)
  }
}
