/// Why a message gets a session-level Reject. It never quotes a value, which might be a secret.
struct FIXFlaw: Equatable, Sendable {
  /// SessionRejectReason (373).
  enum Reason: Int, Sendable {
    case invalidTag = 0
    case missingTag = 1
    case foreignTag = 2
    case emptyValue = 4
    case wrongValue = 5
    case wrongFormat = 6
    case compID = 9
    case sendingTime = 10
    case invalidType = 11
    case repeatedTag = 13
    case misplacedTag = 14
    case groupCount = 16
  }

  let reason: Reason
  let tag: Int32

  init(_ reason: Reason, _ tag: Int32) { (self.reason, self.tag) = (reason, tag) }
  init(_ reason: Reason, _ tag: FIXTag) { self.init(reason, tag.rawValue) }

  var endsSession: Bool { reason == .compID || reason == .sendingTime }

  var text: String {
    let name = FIXTag(rawValue: tag)?.label ?? "Tag \(tag)"
    return switch reason {
    case .invalidTag: "\(name) is not a tag of FIX 4.4."
    case .missingTag: "\(name) is missing."
    case .foreignTag: "\(name) does not belong in this message."
    case .emptyValue: "\(name) has no value."
    case .wrongValue: "\(name) is out of range, or too long."
    case .wrongFormat: "\(name) has the wrong format."
    case .compID: "\(name) differs from that of the Logon."
    case .sendingTime: "\(name) does not fit the present time; check your clock."
    case .invalidType: "\(name) is not valid."
    case .repeatedTag: "\(name) appears more than once."
    case .misplacedTag: "\(name) is out of order: the header comes first, and the trailer last."
    case .groupCount: "\(name) is not the number of its group's entries."
    }
  }
}

extension FIXBody {
  /// BusinessRejectReason (380).
  package enum BusinessReason: Int, Sendable {
    case other = 0
    case unknownSymbol = 2
    case unsupportedType = 3
    case unavailable = 4
    case notAllowed = 6
  }

  private static let routes: [(FIXTag, FIXTag)] = [
    (.onBehalfOfCompID, .deliverToCompID), (.onBehalfOfSubID, .deliverToSubID),
    (.onBehalfOfLocationID, .deliverToLocationID),
  ]

  init(rejecting message: FIXMessage, for flaw: FIXFlaw) {
    self.init(.reject) { body in
      // These continue the header.
      for (origin, destination) in Self.routes {
        body.add(destination, message.text(origin))
        body.add(origin, message.text(destination))
      }
      body.add(.refSeqNum, message.integer(.msgSeqNum) ?? 0)
      body.add(.refTagID, "\(flaw.tag)")
      body.add(.refMsgType, message.text(.msgType))
      body.add(.sessionRejectReason, flaw.reason.rawValue)
      body.add(.text, flaw.text)
    }
  }

  /// - Parameter id: the request's own id.
  package init(rejecting message: FIXMessage, id: String? = nil, _ reason: BusinessReason, _ text: String) {
    self.init(.businessReject) { body in
      body.add(.refSeqNum, message.integer(.msgSeqNum) ?? 0)
      body.add(.refMsgType, message.text(.msgType))
      body.add(.businessRejectRefID, id)
      body.add(.businessRejectReason, reason.rawValue)
      body.add(.text, text)
    }
  }
}
