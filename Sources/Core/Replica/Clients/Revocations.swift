import EventLog
import OrderBook
import Primitives

/// The accounts for which this node has recently learnt that a key was revoked.
///
/// A partitioned node still accepts a revoked key, and entries do not record the key that sent them. So the node
/// resubmits all void orders of such an account without their age. The book then rejects them as `sealed`, unless they
/// are duplicates of another order.
///
/// The revocation of an admin key covers all accounts. A key that is deleted from `--keys` while the node is stopped
/// goes unnoticed.
package struct Revocations: Equatable, Sendable, ByteRecord, ByteMessage {
  /// With more, the revocations become one for all accounts.
  static let accountsMax = 1_024
  /// A gateway may admit a key for this long after its node has dropped it.
  static let gatewayLagMilliseconds: UInt64 = 2_000

  private struct Revocation: Equatable, Sendable, ByteRecord {
    /// Nil for all.
    var account: AccountID?
    /// It covers the orders that were first taken up to here.
    var through: Stamp

    init(account: AccountID?, through: Stamp) { (self.account, self.through) = (account, through) }

    init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      try self.init(account: field(\.account), through: field(\.through))
    }
  }

  private var all: [Revocation] = []

  init() {}

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    all = try field.list(\.all, "revocations", max: Self.accountsMax)
  }

  /// - Parameters:
  ///   - account: nil for all.
  ///   - final: the book seals orders that are much older than this anyway.
  mutating func add(_ account: AccountID?, at stamp: Stamp, final: Stamp) {
    all.removeAll { $0.through.milliseconds + Limits.clientOrderIDWindowMilliseconds < final.milliseconds }
    let through = max(Stamp(milliseconds: stamp.milliseconds + Self.gatewayLagMilliseconds), all.last?.through ?? .zero)
    let covered = all.count < Self.accountsMax ? account : nil
    all.removeAll { covered == nil || $0.account == covered }
    all.append(Revocation(account: covered, through: through))
  }

  /// A void command as it is sent again.
  func applied(to item: VoidCommands.Item) -> VoidCommands.Item {
    guard case .order(let order) = item.command,
      all.contains(where: { item.stamp <= $0.through && ($0.account == nil || $0.account == order.account) })
    else { return item }
    return VoidCommands.Item(stamp: .zero, command: item.command)
  }
}

extension Replica {
  /// The last `Input.keysCompared`.
  package var areKeysSynced: Bool? { own.areKeysSynced }

  /// The host MUST NOT forget on disk whose key it has removed before this holds.
  package var hasStoredRevocations: Bool { commits.isDurable(own.revocationsCommit) }

  /// Whether this node knows of every key that a majority had removed when its entries became void.
  ///
  /// A link that has only stalled counts as compared, and the removal may still be on its way there.
  var knowsRemovedKeys: Bool { own.areKeysSynced.map { $0 && own.catchUpStamp == nil } ?? true }

  mutating func revoke(_ accounts: [AccountID?]) {
    let (stamp, final) = (max(clock.last, Stamp(milliseconds: now.wallMilliseconds)), finalThrough)
    for account in accounts { own.revocations.add(account, at: stamp, final: final) }
    persist(RecordKey.revocations, own.revocations.bytes)
    own.revocationsCommit = commits.next
  }
}
