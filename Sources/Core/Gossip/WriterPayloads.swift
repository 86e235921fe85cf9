import Membership
import Primitives

/// The answer to a version: the sender's own, and how much the receiver may have acked in the sender's view.
///
/// A member that has just started compares that with its disk before it votes.
public struct Recall: Equatable, Sendable, ByteRecord {
  public var rules: Rules
  public var view: UInt64
  /// The last such entry of each log.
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

/// A member that is no writer tells a writer that it can be one in the next view.
public struct OfferToWrite: Equatable, Sendable, ByteRecord {
  /// The longest that a member has to keep up before it writes again.
  public static let probationMicrosecondsMax: UInt64 = 600_000_000

  public var view: UInt64
  /// As in `WriterOffer`.
  public var token: StoreToken?
  /// For how long it should have kept up; nil if it is to write only where no majority of writers is left without it.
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
