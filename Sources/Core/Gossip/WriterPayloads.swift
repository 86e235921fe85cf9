import Membership
import Primitives

/// The reply to a `version` message. It carries the sender's protocol version, and how far the receiver may have acked
/// each log in the sender's view.
///
/// A member that has just started compares these acks with its disk before it votes, to detect lost data.
public struct Recall: Equatable, Sendable, ByteRecord {
  public var rules: Rules
  public var view: UInt64
  /// For each log, the id of the last entry that the receiver of this message may have acked. The receiver checks that
  /// its disk still holds these entries.
  public var acks: [Dot]

  public init(rules: Rules, view: UInt64, acks: [Dot]) {
    self.rules = rules
    self.view = view
    self.acks = acks
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      rules: field(\.rules), view: field(\.view), acks: field.list(\.acks, "recalled acks", max: Limits.membersMax))
  }
}

/// A message in which a member that is not a writer notifies a writer that it is ready to become a writer in the next
/// view.
public struct OfferToWrite: Equatable, Sendable, ByteRecord {
  /// The longest probation: the waiting period before a member that was dropped as a writer may write again. The member
  /// must keep up with the logs throughout a short probation, but only during the last part of a long one.
  public static let probationMicrosecondsMax: UInt64 = 600_000_000

  public var view: UInt64
  /// If the member wants to start a new log under a new member id, the random id (`StoreToken`) that its disk will then
  /// have. Nil if it wants to continue its old log.
  public var token: StoreToken?
  /// How long the member must stay caught up with the logs before it is made a writer. Nil if it is not ready yet. It
  /// is then made a writer only if that is needed to keep a majority of the members as writers.
  public var probationMicroseconds: UInt64?

  public init(view: UInt64, token: StoreToken?, probationMicroseconds: UInt64?) {
    self.view = view
    self.token = token
    self.probationMicroseconds = probationMicroseconds
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    view = try field(\.view)
    let flags = try field.flags("offer flags", known: 3) {
      ($0.token == nil ? 0 : 1) | ($0.probationMicroseconds == nil ? 0 : 2)
    }
    token = try field.optional(\.token, if: flags & 1 != 0)
    probationMicroseconds = try field.optional(\.probationMicroseconds, if: flags & 2 != 0)
    try field.require(token != StoreToken.none && probationMicroseconds ?? 0 <= Self.probationMicrosecondsMax, "offer")
  }
}
