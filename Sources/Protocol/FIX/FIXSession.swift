/// The acceptor's side of one FIX 4.4 connection, as a state machine without I/O.
///
/// The owner passes in received bytes and the time, processes the session's steps one by one, and writes its output. So
/// the owner controls how much work it does for one client at a stretch. Sequence numbers start at 1 on every
/// connection.
///
/// Resuming a session at another node would require replicating its sequence numbers and messages. QuickFIX is not
/// used, because it owns its threads, sockets and clock, and stores sessions on one host.
/// - Source: FIX 4.4, volume 2; docs/reference/fix.md#session.
package struct FIXSession: Sendable {
  static let compID = "RIALTO"

  package struct Moment: Sendable {
    /// For SendingTime.
    let time: FIXTime
    /// For timeouts. It MUST NOT go back.
    let uptimeMilliseconds: Int64

    package init(_ time: FIXTime, uptimeMilliseconds: Int64) {
      (self.time, self.uptimeMilliseconds) = (time, uptimeMilliseconds)
    }
  }

  package enum Phase: Equatable, Sendable {
    /// Can transition to: `authenticating`, `ended`.
    case awaitingLogon
    /// The owner checks the Logon, and later messages wait. Can transition to: `active`, `ended`.
    case authenticating
    /// Can transition to: `ended`.
    case active
    /// The owner MUST write the remaining output, and then close the connection.
    case ended
  }

  package enum Step: Equatable, Sendable {
    /// The session has dealt with some input itself.
    case handled
    /// The owner MUST answer with `accept`, `logOut` or `close`.
    case logon(FIXMessage)
    /// A well-formed request, in sequence and only once.
    case request(FIXMessage)
    /// The client wants to leave. The owner MUST call `logOut` when it has sent its last answer.
    case logout
  }

  package private(set) var phase = Phase.awaitingLogon
  /// Why it has refused a Logon, or got none. It quotes no value.
  package private(set) var refusal: String?
  private var decoder = FIXDecoder()
  private var sequence = FIXSequence()
  private var sender = FIXSender()
  private var heartbeatSeconds = 0
  private var heardAtMilliseconds: Int64
  private var isProbing = false
  /// Whether the first Logon declared a test session. The owner sees no later Logon.
  private var isTest = false
  /// The input since the last message that arrived in sequence.
  private var bytesWithoutProgress = (garbled: 0, outOfSequence: 0)
  private var resendRequests: (minute: Int64, count: Int) = (0, 0)

  package init(_ now: Moment) { heardAtMilliseconds = now.uptimeMilliseconds }

  // MARK: Sending

  package var outputBytes: Int { sender.output.count }
  package mutating func takeOutput() -> [UInt8] { sender.takeOutput() }

  /// Has no effect unless the session is active.
  package mutating func send(_ body: FIXBody, _ now: Moment) { if phase == .active { sender.send(body, now) } }

  /// Frees the reports that it keeps for a ResendRequest.
  package mutating func forgetReports() { sender.forget(beyondBytes: 0) }

  /// Has no effect if the session has ended meanwhile.
  package mutating func accept(_ logon: FIXMessage, _ now: Moment) {
    guard phase == .authenticating else { return }
    phase = .active
    answer(logon, now)
  }

  private mutating func answer(_ logon: FIXMessage, _ now: Moment) {
    sequence = FIXSequence()
    sequence.expected = 2
    sender.restartNumbers()
    noteAlive(now)
    var answer = FIXBody(.logon)
    answer.add(.encryptMethod, 0)
    answer.add(.heartBtInt, heartbeatSeconds)
    if logon.isSet(.resetSeqNumFlag) { answer.add(.resetSeqNumFlag, true) }
    send(answer, now)
  }

  /// Ends the session, with a Logout if the client has named itself.
  package mutating func logOut(_ text: String?, _ now: Moment) {
    if phase == .authenticating { refusal = text }
    if phase == .authenticating || phase == .active { sender.send(FIXBody(.logout) { $0.add(.text, text) }, now) }
    close()
  }

  /// Ends the session without a word.
  package mutating func close(refusing cause: String? = nil) {
    refusal = refusal ?? cause
    (phase, decoder, sequence) = (.ended, FIXDecoder(), FIXSequence())
    forgetReports()
  }

  // MARK: Time

  /// Restarts the wait for the client. The owner calls this while it leaves the client's messages unread.
  package mutating func noteAlive(_ now: Moment) {
    if phase == .active { (heardAtMilliseconds, isProbing) = (now.uptimeMilliseconds, false) }
  }

  /// Sends what is due.
  /// - Returns: the uptime at which to call it again; nil if the session has ended.
  package mutating func tick(_ now: Moment) -> Int64? {
    let silence = now.uptimeMilliseconds - heardAtMilliseconds
    switch phase {
    case .ended: return nil
    case .awaitingLogon where silence >= FIXLimits.logonMillisecondsMax:
      close(refusing: "No whole Logon has arrived within \(FIXLimits.logonMillisecondsMax / 1_000) seconds.")
      return nil
    // The first heartbeat is due at least a second after the Logon's answer.
    case .awaitingLogon, .authenticating: return now.uptimeMilliseconds + 1_000
    case .active: break
    }
    let interval = Int64(heartbeatSeconds) * 1_000
    let patience = interval * 12 / 10
    if silence >= 2 * patience {
      let lack = sequence.hasGap ? "Message \(sequence.expected) was not resent" : "No message has arrived"
      logOut("\(lack) within 2.4 heartbeat intervals.", now)
      return nil
    }
    if silence >= patience, !exchange(&isProbing, with: true) {
      send(FIXBody(.testRequest) { $0.add(.testReqID, "TEST") }, now)
    }
    if now.uptimeMilliseconds - sender.sentAtMilliseconds >= interval { send(FIXBody(.heartbeat), now) }
    return min(sender.sentAtMilliseconds + interval, heardAtMilliseconds + (isProbing ? 2 : 1) * patience)
  }

  // MARK: Receiving

  package mutating func receive(_ bytes: some Sequence<UInt8>) { if phase != .ended { decoder.append(bytes) } }

  /// Deals with at most one message.
  /// - Returns: nil if there is nothing to do.
  package mutating func step(_ now: Moment) -> Step? {
    switch phase {
    case .authenticating, .ended: return nil
    case .awaitingLogon: return decoder.next().map { takeFirst($0, now) }
    case .active: break
    }
    if let due = sequence.takeDue() { return takeInSequence(due, flaw: due.flaw ?? due.flawAsDuplicate, now) }
    if sequence.takeNewGap() {
      var request = FIXBody(.resendRequest)
      request.add(.beginSeqNo, sequence.expected)
      request.add(.endSeqNo, 0)
      send(request, now)
    }
    let unreadBytes = decoder.unreadBytes
    switch decoder.next() {
    case nil: return nil
    case .garbled:
      bytesWithoutProgress.garbled += unreadBytes - decoder.unreadBytes
      if bytesWithoutProgress.garbled <= FIXLimits.garbledBytesMax { return .handled }
      return end("More than \(FIXLimits.garbledBytesMax) bytes were garbled, or were not FIX.", now)
    case .tooLong: return end("A message's body may have at most \(FIXLimits.bodyBytesMax) bytes.", now)
    case .message(let message):
      bytesWithoutProgress.outOfSequence += unreadBytes - decoder.unreadBytes
      if bytesWithoutProgress.outOfSequence <= FIXLimits.outOfSequenceBytesMax { return handle(message, now) }
      return end("Too many messages have arrived in place of message \(sequence.expected).", now)
    }
  }

  private mutating func takeFirst(_ item: FIXDecoder.Item, _ now: Moment) -> Step {
    guard case .message(let logon) = item else {
      return drop(item == .tooLong ? "The first message is too long." : "The first bytes are garbled, or are not FIX.")
    }
    guard logon.isVersion44 else { return drop("BeginString (8) must be FIX.4.4.") }
    guard logon.type == .logon else { return drop("The first message must be a Logon.") }
    guard logon.text(.targetCompID) == Self.compID else { return drop("TargetCompID (56) must be \(Self.compID).") }
    guard let name = logon.text(.senderCompID), (1...FIXLimits.idBytesMax).contains(name.utf8.count) else {
      return drop("SenderCompID (49) must have 1 to \(FIXLimits.idBytesMax) bytes.")
    }
    (sender.target, phase) = (name, .authenticating)
    if let flaw = logon.flaw ?? flaw(inHeaderOf: logon, now) { return end(flaw.text, now) }
    let number = logon.integer(.msgSeqNum)
    heartbeatSeconds = logon.integer(.heartBtInt) ?? 0
    guard number == 1 else { return end("MsgSeqNum (34) starts at 1 on every connection; set ResetOnLogon=Y.", now) }
    guard logon.integer(.encryptMethod) == 0 else { return end("EncryptMethod (98) must be 0.", now) }
    let range = FIXLimits.heartbeatSecondsRange
    guard range.contains(heartbeatSeconds) else {
      return end("HeartBtInt (108) must be \(range.lowerBound) to \(range.upperBound).", now)
    }
    isTest = logon.isSet(.testMessageIndicator)
    return .logon(logon)
  }

  private mutating func handle(_ message: FIXMessage, _ now: Moment) -> Step {
    guard message.isVersion44 else { return end("BeginString (8) must be FIX.4.4.", now) }
    guard let number = message.integer(.msgSeqNum) else { return end("MsgSeqNum (34) is missing or malformed.", now) }
    let flaw = message.flaw ?? flaw(inHeaderOf: message, now) ?? message.flawAsDuplicate
    if let flaw, flaw.endsSession { return reject(message, for: flaw, now) }
    // These do not wait for their turn: both sides may have a gap at once.
    switch flaw == nil ? message.type : nil {
    case .logout: return .logout
    case .sequenceReset where !message.isSet(.gapFillFlag): return skip(by: message, now)
    case .logon where number == 1 && message.isSet(.resetSeqNumFlag):
      guard isTest || !message.isSet(.testMessageIndicator) else {
        return end("TestMessageIndicator (464) cannot turn a session into a test session.", now)
      }
      answer(message, now)
      return .handled
    case .resendRequest:
      resend(for: message, now)
      if number < sequence.expected || phase == .ended { return .handled }
    default: break
    }
    if number == sequence.expected { return takeInSequence(message, flaw: flaw, now) }
    if number > sequence.expected {
      if sequence.keep(message, number: number) { return .handled }
      return end("Too many messages wait for message \(sequence.expected) to be resent.", now)
    }
    guard message.isSet(.possDupFlag) else {
      // Some initiators read the numbers from this text.
      return end("MsgSeqNum too low, expecting \(sequence.expected) but received \(number)", now)
    }
    return flaw.map { reject(message, for: $0, now) } ?? .handled
  }

  private mutating func takeInSequence(_ message: FIXMessage, flaw: FIXFlaw?, _ now: Moment) -> Step {
    sequence.expected += 1
    // Only progress counts as a sign of life, so a gap that is never closed ends the session.
    noteAlive(now)
    bytesWithoutProgress = (0, 0)
    if let flaw { return reject(message, for: flaw, now) }
    switch message.type {
    case .heartbeat, .reject, .businessReject, .resendRequest: break
    case .testRequest: send(FIXBody(.heartbeat) { $0.echo(.testReqID, of: message) }, now)
    case .sequenceReset: return skip(by: message, now)
    case .logon:
      refusal = "This session is already logged on."
      logOut(refusal, now)
    case _ where message.layout != nil: return .request(message)
    default: send(FIXBody(rejecting: message, .unsupportedType, "This message type is not supported."), now)
    }
    return .handled
  }

  private func flaw(inHeaderOf message: FIXMessage, _ now: Moment) -> FIXFlaw? {
    if message.text(.senderCompID) != sender.target { return FIXFlaw(.compID, .senderCompID) }
    if message.text(.targetCompID) != Self.compID { return FIXFlaw(.compID, .targetCompID) }
    let (sent, current) = (message.time(.sendingTime)?.milliseconds ?? 0, now.time.milliseconds)
    let isOff = max(sent, current) - min(sent, current) > FIXLimits.clockErrorMillisecondsMax
    return isOff ? FIXFlaw(.sendingTime, .sendingTime) : nil
  }

  private mutating func skip(by reset: FIXMessage, _ now: Moment) -> Step {
    guard let next = reset.integer(.newSeqNo), next >= sequence.expected else {
      return reject(reset, for: FIXFlaw(.wrongValue, .newSeqNo), now)
    }
    sequence.expected = next
    return .handled
  }

  private mutating func resend(for request: FIXMessage, _ now: Moment) {
    let minute = now.uptimeMilliseconds / 60_000
    resendRequests = (minute, minute == resendRequests.minute ? resendRequests.count + 1 : 1)
    guard resendRequests.count <= FIXLimits.resendRequestsPerMinuteMax else {
      return logOut("At most \(FIXLimits.resendRequestsPerMinuteMax) ResendRequests are served in a minute.", now)
    }
    let (first, asked) = (request.integer(.beginSeqNo) ?? 0, request.integer(.endSeqNo) ?? 0)
    let last = asked == 0 ? sender.lastNumber : min(asked, sender.lastNumber)
    guard first >= 1, first <= last else {
      return send(FIXBody(rejecting: request, for: FIXFlaw(.wrongValue, .beginSeqNo)), now)
    }
    if !sender.resend(first...last, now) {
      logOut("Those reports are no longer kept. Log on again, and ask for your orders and trades.", now)
    }
  }

  private mutating func reject(_ message: FIXMessage, for flaw: FIXFlaw, _ now: Moment) -> Step {
    send(FIXBody(rejecting: message, for: flaw), now)
    return flaw.endsSession ? end(flaw.text, now) : .handled
  }

  /// For a client to which no Logout can be addressed.
  private mutating func drop(_ cause: String) -> Step {
    close(refusing: cause)
    return .handled
  }

  private mutating func end(_ text: String, _ now: Moment) -> Step {
    logOut(text, now)
    return .handled
  }
}

extension FIXMessage {
  /// A possible duplicate must say when it was first sent. A gap fill was never sent before.
  fileprivate var flawAsDuplicate: FIXFlaw? {
    guard isSet(.possDupFlag), type != .sequenceReset else { return nil }
    guard let first = time(.origSendingTime) else { return FIXFlaw(.missingTag, .origSendingTime) }
    return first.milliseconds > time(.sendingTime)?.milliseconds ?? 0 ? FIXFlaw(.sendingTime, .origSendingTime) : nil
  }
}
