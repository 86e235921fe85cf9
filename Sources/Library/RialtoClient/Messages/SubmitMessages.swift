/// A request to append commands to the node's log. Frame `0x20`, or `0x29` for a block; client to node.
///
/// ```
/// first request number · after-timestamp · count (1 … Limits.requestsPerFrameMax) · that many commands ·
/// the caller's key name, if there is one
/// ```
///
/// Commands use the log's codec, with one `CommandContext` for the whole frame. Command n (from 0) has the request
/// number first + n. The node assigns timestamps later than the after-timestamp, which is the newest that the client
/// had seen before sending; 0 imposes no constraint.
///
/// The node answers every command exactly once, as accepted (`AcceptedRun`) or refused (`RefusedRun`), but not
/// necessarily in order. The commands of an order list must be in one frame, and get one answer.
///
/// An accepted command is durable on the node's disk, under an order id that does not change. An `OrderUpdate` then
/// reports its outcome in the book. A refused command is in no log. If the connection is lost before the answer, the
/// outcome is unknown: submit the command again, to any node, with the same client order id.
package struct SubmitRequest: Equatable, Sendable {
  package var firstRequest: UInt64
  package var after: Stamp
  package var engineCommands: [EngineCommand]
  /// The admin for whom a gateway sends the commands.
  package var caller: KeyName?
  /// The node logs the commands in their order, and none after one that exceeds a limit of its account. An admin's
  /// block may hold the commands of any accounts.
  package var isBlock = false

  package init(firstRequest: UInt64, after: Stamp = .zero, commands: [EngineCommand]) {
    self.firstRequest = firstRequest
    self.after = after
    engineCommands = commands
  }

  func write(to writer: inout ByteWriter) {
    precondition((1...Limits.requestsPerFrameMax).contains(engineCommands.count))
    writer.writeVarint(firstRequest)
    writer.writeVarint(after.value)
    writer.writeVarint(UInt64(engineCommands.count))
    var context = CommandContext()
    for command in engineCommands { writer.write(command: command, &context) }
    caller?.write(to: &writer)
  }

  init(_ reader: inout ByteReader, isBlock: Bool) throws(CodecError) {
    self.isBlock = isBlock
    firstRequest = try reader.readVarint("first request number")
    after = Stamp(try reader.readVarint("after-stamp"))
    let count = try reader.readCount("command count", max: Limits.requestsPerFrameMax)
    guard count > 0, firstRequest <= UInt64.max - UInt64(count) else { throw .invalid(field: "command count") }
    engineCommands = []
    engineCommands.reserveCapacity(count)
    var context = CommandContext()
    for _ in 0..<count {
      let head = try reader.readByte("command")
      guard let command = try reader.readCommand(head: head, &context) else { throw .invalid(field: "command kind") }
      // Only a node that resubmits an order may set an original order id.
      if case .order(let order) = command, !order.firstDot.isNone { throw .invalid(field: "first dot") }
      if case .list(let list) = command, !list.firstDot.isNone { throw .invalid(field: "first dot") }
      if case .replace(let replacement) = command, !replacement.firstDot.isNone { throw .invalid(field: "first dot") }
      if case .cancelAll(let all) = command, all.firstStamp != .zero { throw .invalid(field: "cancel-all flags") }
      engineCommands.append(command)
    }
    if reader.remaining > 0, engineCommands.allSatisfy(\.takesAuthor) { caller = try KeyName(from: &reader) }
  }
}

/// Builds submit frames command by command, so that many small submissions share a frame.
struct SubmitFrameBuilder {
  /// Longest encoding of one command: every field of an order at its widest.
  static let commandBytesMax = 160
  /// The numbers before the commands, and the caller after them.
  private static let otherBytesMax = 160

  let firstRequest: UInt64
  let after: Stamp
  let caller: KeyName?
  let isBlock: Bool
  private(set) var count = 0
  var commands = ByteWriter()
  private var context = CommandContext()

  init(firstRequest: UInt64, after: Stamp, caller: KeyName?, isBlock: Bool) {
    self.caller = caller
    self.isBlock = isBlock
    self.firstRequest = firstRequest
    self.after = after
  }

  var isEmpty: Bool { count == 0 }

  func canTake(_ more: Int) -> Bool {
    count + more <= Limits.requestsPerFrameMax
      && commands.count + more * Self.commandBytesMax <= Limits.clientFrameBytesMax - Self.otherBytesMax
  }

  /// - Precondition: `canTake(1)`.
  mutating func add(_ command: EngineCommand) {
    precondition(canTake(1))
    commands.write(command: command, &context)
    count += 1
  }

  func write(to writer: inout ByteWriter) {
    writer.writeFrame(type: (isBlock ? Request.Kind.block : .submit).rawValue) { writer in
      writer.writeVarint(firstRequest)
      writer.writeVarint(after.value)
      writer.writeVarint(UInt64(count))
      writer.write(commands.bytes)
      caller?.write(to: &writer)
    }
  }
}

/// Consecutive requests that the node has accepted into its log as consecutive entries.
///
/// Frame `0x40`, node to client, is a list of at most `Limits.requestsPerFrameMax` runs:
///
/// ```
/// first request number · count (≥ 1) · first entry id · first timestamp · count − 1 timestamp deltas (≥ 1)
/// ```
///
/// The node sends it once the entries are on its disk. Request `first + n` has the entry id `first entry id + n`, which
/// is also the order id of an order, and the n-th timestamp. The entries are tentative until the node reports
/// otherwise.
@usableFromInline package struct AcceptedRun: Equatable, Sendable {
  public var firstRequest: UInt64
  public var firstDot: Dot
  /// One timestamp per request, ascending.
  public var stamps: [Stamp]

  public init(firstRequest: UInt64, firstDot: Dot, stamps: [Stamp]) {
    self.firstRequest = firstRequest
    self.firstDot = firstDot
    self.stamps = stamps
  }

  /// The n-th request's entry.
  @inlinable public func acceptance(_ index: Int) -> Acceptance {
    Acceptance(
      dot: Dot(origin: firstDot.origin, sequence: firstDot.sequence + UInt64(index)), stamp: stamps[index])
  }

  func write(to writer: inout ByteWriter) {
    precondition(!stamps.isEmpty)
    writer.writeVarint(firstRequest)
    writer.writeVarint(UInt64(stamps.count))
    writer.write(firstDot)
    var last = stamps[0].value
    writer.writeVarint(last)
    for stamp in stamps.dropFirst() {
      writer.writeVarint(stamp.value - last)
      last = stamp.value
    }
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    firstRequest = try reader.readVarint("first request number")
    let count = try reader.readCount("run length", max: Limits.clientRequestsInFlightMax)
    firstDot = try reader.readSomeEntry("first dot")
    guard count > 0, firstRequest <= UInt64.max - UInt64(count), firstDot.sequence <= UInt64.max - UInt64(count) else {
      throw .invalid(field: "run length")
    }
    var last = try reader.readVarint("first stamp")
    guard count - 1 <= reader.remaining else { throw .truncated(field: "stamps") }
    stamps = []
    stamps.reserveCapacity(count)
    stamps.append(Stamp(last))
    for _ in 1..<count {
      let delta = try reader.readVarint("stamp delta")
      let (sum, overflow) = last.addingReportingOverflow(delta)
      guard delta > 0, !overflow else { throw .invalid(field: "stamp delta") }
      last = sum
      stamps.append(Stamp(last))
    }
  }
}

extension ByteWriter {
  /// As `Response.accepted` with one run.
  package mutating func write(accepted run: AcceptedRun) {
    writeFrame(type: Response.Kind.accepted.rawValue) { $0.writeList(CollectionOfOne(run)) { $1.write(to: &$0) } }
  }
}

/// Why a node refused a request. The raw value is part of the wire format.
public struct RefusalCause: OpenEnum {
  public let rawValue: UInt8
  @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// The node is recovering, or is not a member. Retry later, or at another node.
  public static let notReady = Self(rawValue: 1)
  /// Too many entries are tentative; without a majority they cannot become final.
  public static let tailFull = Self(rawValue: 2)
  /// The `after` timestamp is more than `Limits.stampAheadMillisecondsMax` ahead of the node's time.
  public static let stampAhead = Self(rawValue: 3)
  /// The request was decoded but is invalid, for example because its request number does not increase.
  public static let malformed = Self(rawValue: 4)
  /// Too many requests are queued, at the node or in this library.
  public static let busy = Self(rawValue: 5)
  public static let shuttingDown = Self(rawValue: 6)
  public static let unknownSymbol = Self(rawValue: 7)
  /// The order does not exist, or belongs to another account. Or a transfer's asset or payee does not exist.
  public static let notFound = Self(rawValue: 8)
  /// The request asks for more than one answer can hold, or for more subscriptions than a connection may have.
  public static let tooMany = Self(rawValue: 9)
  /// The request is not supported, for example by this node's version or by a reconnecting client.
  public static let unsupported = Self(rawValue: 10)
  /// The command's account is not the connection's account.
  public static let wrongAccount = Self(rawValue: 11)
  /// The node's disk is full or has failed.
  public static let storage = Self(rawValue: 12)
  /// The awaited timestamp did not become final in time.
  public static let timedOut = Self(rawValue: 13)
  /// Fault injection is disabled: only nodes of a demo cluster accept it.
  public static let notADemo = Self(rawValue: 14)
  /// The node's book is corrupted or disagrees with other nodes, and is being rebuilt and verified. Try another node.
  public static let rebuilding = Self(rawValue: 15)
  /// The account's cancel-after fired while the order waited at the node.
  public static let cancelAfterFired = Self(rawValue: 16)

  public static let names: KeyValuePairs<Self, String> = [
    .notReady: "notReady", .tailFull: "tailFull", .stampAhead: "stampAhead", .malformed: "malformed", .busy: "busy",
    .shuttingDown: "shuttingDown", .unknownSymbol: "unknownSymbol", .notFound: "notFound", .tooMany: "tooMany",
    .unsupported: "unsupported", .wrongAccount: "wrongAccount", .storage: "storage", .timedOut: "timedOut",
    .notADemo: "notADemo", .rebuilding: "rebuilding", .cancelAfterFired: "cancelAfterFired",
  ]
}

/// A refusal, with a message that tells a person what to do. No part of the request has taken effect.
public struct RequestRefusal: Error, Hashable, Sendable, CustomStringConvertible {
  public let cause: RefusalCause
  /// At most `Limits.reasonBytesMax` bytes of UTF-8.
  public let text: String

  /// - Parameter text: cut to `Limits.reasonBytesMax` bytes.
  public init(_ cause: RefusalCause, _ text: String) {
    self.cause = cause
    self.text = text.clipped(utf8Max: Limits.reasonBytesMax)
  }

  public var description: String { "\(text) (\(cause))" }

  package static let lacksTimes = RequestRefusal(
    .notReady,
    "this node has an order only from a snapshot, and no member has sent its time; ask another node, or cancel it")
}

/// Consecutive requests that were refused for one reason. Frame `0x41`, node to client.
///
/// ```
/// first request number · count (≥ 1) · code u8 · text
/// ```
package struct RefusedRun: Equatable, Sendable, ByteRecord {
  package var firstRequest: UInt64
  package var count: Int
  package var refusal: RequestRefusal

  package init(firstRequest: UInt64, count: Int = 1, refusal: RequestRefusal) {
    self.firstRequest = firstRequest
    self.count = count
    self.refusal = refusal
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    firstRequest = try field(\.firstRequest)
    count = try field.varint(\.count, "refused count", in: 1...Limits.clientRequestsInFlightMax)
    refusal = try RequestRefusal(
      field(\.refusal.cause), field.text(\.refusal.text, "refusal text", max: Limits.reasonBytesMax))
    try field.require(firstRequest <= UInt64.max - UInt64(count), "refused count")
  }
}

/// Confirms that a node has accepted a command, and gives the command's position in the log.
public struct Acceptance: Hashable, Sendable {
  /// The entry's id. For an order, this is the order id.
  public var dot: Dot
  public var stamp: Stamp
  public init(dot: Dot, stamp: Stamp) {
    self.dot = dot
    self.stamp = stamp
  }
}
