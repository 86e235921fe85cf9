/// A limit that a cluster can use up.
///
/// Each row of `all` yields an entry in the status JSON, the gauges `rialto_limit_used` and `rialto_limit_max`, a
/// warning, and the alert `RialtoLimitNearlyUsedUp`. `docs/reference/limits.md` lists the rows, and a test checks that.
package struct ClusterLimit: Sendable {
  /// A status warns from this use on. The alert has the same threshold.
  static let warningPercent = 80

  /// The label of the gauges. Dashboards rely on it.
  package let name: String
  /// What the limit counts, in the plural.
  let unit: String
  /// The use and the limit; the use is nil if the node does not report it.
  let count: @Sendable (NodeStatus) -> (used: Int?, max: Int)
  /// What happens at the limit.
  let effect: String
  let advice: @Sendable (NodeStatus) -> String

  static let retention = "`rialto funds retention 365d`"

  package static let all = ledger + book + membership

  private static let ledger: [ClusterLimit] = [
    ClusterLimit(
      name: "transfer_ids_for_payments", unit: "transfer ids that payments may use",
      count: { ($0.transfers, Limits.transfersForPaymentsMax) }, effect: "the book rejects payments",
      advice: { _ in "free the ids of old transfers with \(retention)" }),
    ClusterLimit(
      name: "transfer_ids", unit: "transfer ids", count: { ($0.transfers, $0.transfersMax) },
      effect: "the book rejects deposits, and later withdrawals",
      advice: { _ in "free the ids of old transfers with \(retention)" }),
    ClusterLimit(
      name: "assets", unit: "assets", count: { ($0.assets, Limits.assetsMax) },
      effect: "no deposit or instrument can name a new asset",
      advice: { _ in "assets are permanent, so find the client that adds them (`rialto funds audit` lists them)" }),
    ClusterLimit(
      name: "incidents", unit: "records of payout locks and reconciliations",
      count: { ($0.incidentRecords, IncidentRecord.countMax) }, effect: "the book cannot record a reconciliation",
      advice: { _ in "the records are permanent, so find out why members keep starting from old data" }),
  ]

  private static let book: [ClusterLimit] = [
    ClusterLimit(
      name: "instruments", unit: "instruments", count: { ($0.instrumentCount, Limits.instrumentsMax) },
      effect: "no instrument can be defined",
      advice: { _ in "delisted instruments count too, so change instruments instead of defining new ones" }),
    ClusterLimit(
      name: "accounts_with_terms", unit: "accounts with terms of their own",
      count: { ($0.accountsWithTerms, Limits.accountsWithTermsMax) },
      effect: "no further account can be frozen, or get its own fees or quotas",
      advice: { _ in "an account counts for ever once it is changed, so change only those that need it" }),
    ClusterLimit(
      name: "cancel_afters", unit: "cancel-after timers", count: { ($0.cancelAfters, Limits.cancelAftersMax) },
      effect: "no further account can set one",
      advice: { _ in "turn off the timers of idle accounts with a timeout of 0, or use shorter timeouts" }),
    ClusterLimit(
      name: "snapshot_bytes", unit: "bytes of a snapshot", count: { ($0.snapshotBytes, Limits.snapshotBytesMax) },
      effect: "nodes store no snapshots, so logs grow and restarts take longer",
      advice: { _ in "forget old transfers with \(retention), or cancel resting orders" }),
  ]

  private static let membership: [ClusterLimit] = [
    ClusterLimit(
      name: "keys", unit: "replicated account keys", count: { ($0.keyCount, SharedKeys.keysMax) },
      effect: "no key can be added",
      advice: { _ in "remove unused keys with `rialto account remove`" }),
    ClusterLimit(
      name: "members", unit: "members", count: { ($0.members.count, Limits.membersMax) }, effect: "no node can join",
      advice: { _ in "remove members with `rialto leave`, and run nodes that only serve reads with --observe" }),
    ClusterLimit(
      name: "origins", unit: "origins", count: { ($0.origins, $0.originsMax) },
      effect: "no node can join, and one that crashes may never write again",
      advice: { status in
        if status.rules == 1 { return "upgrade all nodes, which raises the limit" }
        return status.origins < status.originsMax
          ? "find the node that keeps crashing" : "stop nodes only with SIGTERM, and move to a new cluster"
      }),
    ClusterLimit(
      name: "views", unit: "view numbers", count: { (Int(clamping: $0.view), Limits.viewsMax) },
      effect: "members and writers cannot change", advice: { _ in "find the writer that keeps being dropped" }),
  ]
}

/// How much of a limit is used, as one node reports it.
package struct LimitUse: Sendable {
  package let limit: ClusterLimit
  package let used: Int
  package let max: Int
  /// Nil below `ClusterLimit.warningPercent`.
  package let warning: String?

  fileprivate init?(_ limit: ClusterLimit, _ status: NodeStatus) {
    guard case (let used?, let max) = limit.count(status) else { return nil }
    (self.limit, self.used, self.max) = (limit, used, max)
    guard Int128(used) * 100 >= Int128(max) * Int128(ClusterLimit.warningPercent) else {
      warning = nil
      return
    }
    let state =
      used < max
      ? "\(used.grouped) of \(max.grouped) \(limit.unit) are used. At the limit, "
      : "all \(max.grouped) \(limit.unit) are used: "
    warning = "\(state)\(limit.effect); \(limit.advice(status))"
  }
}

extension NodeStatus {
  /// The limits whose use this node reports.
  package var limitUses: [LimitUse] { ClusterLimit.all.compactMap { LimitUse($0, self) } }
}
