import Formats
import RialtoClient

/// One value of a node's status, with its names in JSON and in the metrics.
struct StatusField {
  /// Nil for a value that only the metrics show.
  let key: String?
  let value: (any JSONMember)?
  private(set) var metric: (name: String, type: String, help: String)?

  fileprivate init(_ key: String?, _ value: (any JSONMember)?) { (self.key, self.value) = (key, value) }

  fileprivate init(_ key: String?, _ value: (any JSONMember)?, gauge name: String, _ help: String) {
    self.init(key, value)
    metric = (name, "gauge", help)
  }

  fileprivate init(_ key: String?, _ value: (any JSONMember)?, counter name: String, _ help: String) {
    self.init(key, value)
    metric = (name, "counter", help)
  }
}

private typealias Row = StatusField

extension NodeStatus {
  /// The status as `--json` and HTTP show it.
  /// - Parameter address: where the node was asked; nil if that is withheld.
  package func json(at address: Address?) -> JSONLine {
    var line = JSONLine(["name": identity.name, "address": address?.description])
    for field in fields { if let key = field.key { line.add(key, field.value) } }
    return line
  }

  /// The table behind the JSON and the metrics without labels. Scripts and dashboards rely on its names, and on the
  /// order of the JSON: add rows at the end. The wire form needs no row, since `Codable` derives it.
  var fields: [StatusField] {
    [
      Row("node_id", identity.nodeID), Row("cluster_id", identity.clusterID), Row("origin", identity.origin),
      Row(nil, identity.origin != nil, gauge: "rialto_member", "Whether the node is a member of its view."),
      Row("view", cluster.view, gauge: "rialto_view", "Number of the node's current view."),
      Row("members", cluster.members),
      Row(nil, cluster.members.count, gauge: "rialto_view_members", "Members of the current view."),
      Row("wedged", cluster.isWedged, gauge: "rialto_view_changing", "Whether a view change is in progress."),
      Row(
        "finality_stopped", cluster.isFinalityStopped, gauge: "rialto_finality_stopped",
        "Whether the node reaches too few members for finality."),
      Row("awaited", cluster.awaited), Row("lost_disks", cluster.lostDisks),
      Row(
        "awaits_reconciliation", cluster.awaitsReconciliation, gauge: "rialto_awaits_reconciliation",
        "Whether withdrawals, payments and funded markets wait for a reconciliation."),
      Row("view_changes", cluster.viewChanges, counter: "rialto_view_changes_total", "Views the node has entered."),
      Row("view_entered_us", cluster.viewEnteredAt), Row("events", cluster.events.map(Self.json)),
      Row("pauses", cluster.pauses.map { JSONLine(["from_us": $0.from, "us": $0.microseconds]) }),
      Row("final_stamp", Stamp(history.finalStamp).description), Row("finality_lag_ms", history.lagMilliseconds),
      Row(
        "quarantined", history.quarantined, gauge: "rialto_entries_quarantined",
        "Whether entries are held back because their timestamps are too far ahead."),
      Row("join_mutex", joinMutexJSON), Row("queues", queuesJSON),
      Row(nil, condition.queues.reads, gauge: "rialto_waiting_reads", "Reads that are waiting for finality."),
      Row(nil, condition.queues.clientBytes, gauge: "rialto_client_queued_bytes", "Bytes queued for clients."),
      Row("cut_from", cluster.cutFrom),
      // Not a counter: the tail of a sealed log is dropped.
      Row("entries", history.entries, gauge: "rialto_entries", "Entries that the node holds, in all logs."),
      Row("orders", history.orders, counter: "rialto_orders_total", "Final orders in the whole cluster."),
      Row("fills", history.fills, counter: "rialto_fills_total", "Final fills in the whole cluster."),
      Row("applied", history.applied),
      Row("tentative", history.tentative, gauge: "rialto_tentative_entries", "Entries that are not final yet."),
      Row("lag_ms", history.lagMilliseconds), Row("trades_hash", history.tradesHash),
      Row("audit_lag", history.auditLag, gauge: "rialto_history_lag_entries", "Final entries not in order history."),
      Row("book_hash", history.bookHash), Row("peers", cluster.peers.map(Self.json)), Row("ready", condition.ready),
      Row(nil, notReadyReason == nil, gauge: "rialto_ready", "Whether an order could become final at the node."),
      Row("missing", history.missing, gauge: "rialto_missing_entries", "Entries that only other nodes hold."),
      Row("snapshot_number", history.snapshotNumber), Row("snapshot_entries", history.snapshotEntries),
      Row("compacted_entries", (history.compactedEntries ?? history.logBase.reduce(0, +)) as UInt64),
      Row("resting_orders", history.restingOrders, gauge: "rialto_resting_orders", "Orders in the book."),
      Row("applications", history.applications),
      Row("reapplications", history.undone, counter: "rialto_reapplied_entries_total", "Entries applied again."),
      Row("rollbacks", history.rollbacks, counter: "rialto_rollbacks_total", "Rollbacks caused by late entries."),
      Row("rollback_depth_max", history.rollbackDepthMax),
      Row(
        "book_mismatches", condition.bookMismatches, counter: "rialto_book_mismatches_total",
        "Times that a peer had the same entries but a different book."),
      Row("health", condition.health), Row("scrub_per_mille", condition.scrubPerMille),
      Row("scrub_passes", condition.scrubPasses, counter: "rialto_scrub_passes_total", "Full checks of the book."),
      Row("scrub_ended_ms", condition.scrubEndedMilliseconds),
      Row("findings_open", condition.findingsOpen, gauge: "rialto_open_findings", "Findings that are not repaired."),
      Row("findings_total", condition.findingsTotal, counter: "rialto_findings_total", "Damage and conflicts found."),
      Row("last_finding", condition.lastFinding), Row("fsync_p50_us", condition.fsyncP50Microseconds),
      Row("fsync_p99_us", condition.fsyncP99Microseconds),
      Row("uptime_seconds", identity.uptimeSeconds, gauge: "rialto_uptime_seconds", "Time since the node started."),
      Row("version", identity.version), Row("secure", condition.isSecure), Row("exposure", condition.exposure),
      Row(nil, condition.exposure != nil, gauge: "rialto_exposed", "Whether an insecure node is open to other hosts."),
      Row("journal_bytes", history.journalBytes), Row("journal_lag", history.journalLag),
      Row("tables_lock", history.tablesLock), Row("not_ready", notReadyReason),
      Row("missing_nodes", missingNodes.map(\.json)), Row("clock_lead_ms", identity.clockLeadMilliseconds),
      Row("wal_bytes", history.walBytes, gauge: "rialto_wal_bytes", "Size of SQLite's write-ahead log."),
      Row(nil, history.longReader != nil, gauge: "rialto_wal_held", "Whether a long read makes SQLite's log grow."),
      Row("warnings", warnings),
      Row("former_members", (condition.formerMembers ?? []).map { JSONLine(["name": $0.name, "id": $0.id]) }),
      Row(nil, cluster.bytesSent, counter: "rialto_peer_sent_bytes_total", "Bytes sent to other members."),
      Row(nil, cluster.messagesSent, counter: "rialto_peer_sent_messages_total", "Messages sent to other members."),
    ] + writerFields + moneyFields + historyFields + clientOrderIDFields + conditionFields + payoutFields
      + limitFields + answerFields
  }

  private var payoutFields: [StatusField] { [Row("payout_lock", cluster.payoutLock)] }

  private var answerFields: [StatusField] {
    [
      Row(
        "tentative_answers", condition.tentativeAnswers, counter: "rialto_tentative_answers_total",
        "Order updates that the node has sent before they were final."),
      Row(
        "corrected_answers", correctedAnswers, counter: "rialto_corrected_answers_total",
        "Tentative answers that the node has corrected after a rollback."),
    ]
  }

  private var limitFields: [StatusField] {
    [
      Row("limits", limitUses.map { JSONLine(["limit": $0.limit.name, "used": $0.used, "max": $0.max]) }),
      Row("snapshots_dropped", condition.droppedSnapshots.values.reduce(0, +)),
      Row(
        "snapshot_overdue", condition.overdueSnapshot != nil, gauge: "rialto_snapshot_overdue",
        "Whether a snapshot should be on disk by now, and is not."),
    ]
  }

  private var writerFields: [StatusField] {
    [
      Row("writer", identity.isWriter, gauge: "rialto_writer", "Whether the node is a writer of its view."),
      Row("writers", cluster.writers),
      Row(nil, cluster.writers.count, gauge: "rialto_view_writers", "Writers of the current view."),
      Row("holding_up", cluster.holdingUp),
      Row(
        "writers_dropped", cluster.writersDropped, counter: "rialto_writers_dropped_total",
        "Writers that views have dropped, orderly stops included."),
      Row("rules", cluster.rules, gauge: "rialto_rules", "Protocol version of the current view."),
      Row("upgrade_awaits", cluster.upgradeAwaits ?? []),
      Row("origins", cluster.origins, gauge: "rialto_origins", "Origins that the cluster has used."),
      Row("origins_max", cluster.originsMax, gauge: "rialto_origins_max", "Origins that the cluster may use."),
      Row("sync_ms", condition.syncMilliseconds),
    ]
  }

  private var moneyFields: [StatusField] {
    [
      Row("transfer_ids", history.transfers, gauge: "rialto_transfer_ids", "Transfer ids that are taken."),
      Row("transfer_ids_max", history.transfersMax, gauge: "rialto_transfer_ids_max", "Ids at which deposits stop."),
      Row("assets", history.assets, gauge: "rialto_assets", "Assets in the ledger."),
      Row(nil, Limits.assetsMax, gauge: "rialto_assets_max", "Assets that fit into the ledger."),
      Row("cancel_afters", history.cancelAfters, gauge: "rialto_cancel_afters", "Accounts with a cancel-after."),
      Row(nil, Limits.cancelAftersMax, gauge: "rialto_cancel_afters_max", "Accounts that may have a cancel-after."),
    ]
  }

  private var historyFields: [StatusField] {
    let since = history.historySinceMilliseconds
    return [
      Row("history_since_ms", since), Row("keep_ms", history.keepMilliseconds),
      Row("history_gap_ms", history.historyGapMilliseconds),
      Row(
        nil, since.map { $0 / 1_000 }, gauge: "rialto_history_start_time_seconds",
        "Unix time since which the node has every order and fill; 0 if it has all."),
      Row(
        "history_wanted", history.wantsHistory, gauge: "rialto_history_wanted",
        "Whether the node asks other members for history that it lacks."),
      Row(
        "missing_transfers", history.missingTransfers, gauge: "rialto_missing_transfers",
        "Forgotten transfers that the node's history lacks."),
    ]
  }

  private var clientOrderIDFields: [StatusField] {
    [
      Row(
        "client_order_ids", history.clientOrderIDs, gauge: "rialto_client_order_ids",
        "Client order ids that are remembered."),
      Row(
        "client_order_ids_max", history.clientOrderIDsMax, gauge: "rialto_client_order_ids_max",
        "Client order ids that fit."),
      Row(
        "client_order_id_seconds", history.clientOrderIDSeconds, gauge: "rialto_client_order_id_memory_seconds",
        "How long a client order id is remembered: 600, or less if there was no room."),
    ]
  }

  private var conditionFields: [StatusField] {
    [
      Row("stale", condition.staleness), Row("longest_turn", condition.longestTurn?.json),
      Row("recent_longest_turn", condition.recentLongestTurn?.json),
      Row("recent_slowest_turn", condition.recentSlowestTurn?.json),
      Row("last_backup_ms", history.lastBackupMilliseconds),
      Row(
        nil, history.lastBackupMilliseconds / 1_000, gauge: "rialto_last_backup_timestamp_seconds",
        "Unix time at which the newest backup from this node began; 0 if there is none."),
    ]
  }

  private static func json(_ event: NodeEvent) -> JSONLine {
    JSONLine(["kind": event.kind.rawValue, "origin": event.origin, "view": event.view, "at_us": event.at])
  }

  private static func json(_ peer: PeerStatus) -> JSONLine {
    JSONLine(["name": peer.name, "address": peer.address, "connected": peer.connected, "gossips": peer.gossips])
  }

  private var joinMutexJSON: JSONLine {
    let mutex = cluster.joinMutex
    return JSONLine([
      "holder": mutex.holder, "holder_name": mutex.holderName, "held_ms": mutex.heldMilliseconds,
      "grants_total": mutex.grantsTotal, "taken_total": mutex.takenTotal, "used_total": mutex.usedTotal,
      "last_holder_name": mutex.lastHolderName,
    ])
  }

  private var queuesJSON: JSONLine {
    let queues = condition.queues
    return JSONLine([
      "unapplied": queues.unapplied, "uncommitted": queues.uncommitted, "audit": queues.audit,
      "peer_bytes": queues.peerBytes, "client_bytes": queues.clientBytes, "reads": queues.reads,
    ])
  }
}

extension NodeFinding {
  package var json: JSONLine {
    let rows: [JSONLine] = (correctedRows ?? []).map {
      JSONLine(["table": $0.table, "id": $0.id, "change": $0.change])
    }
    let fill: JSONLine? = self.fill.map {
      JSONLine(["maker": $0.maker, "taker": $0.taker, "price_ticks": $0.priceTicks, "quantity_lots": $0.quantityLots])
    }
    return JSONLine([
      "number": number, "cause": cause, "state": state, "noticed_ms": noticedAt, "changed_ms": changedAt,
      "origin": origin, "member": member, "checkpoint": checkpoint, "mine": mine, "theirs": theirs, "damage": damage,
      "symbol": symbol, "side": side, "price": price, "orders": orders, "entry": entry, "fill": fill,
      "attempts": attempts, "differences": differences.map(\.json), "differences_total": differencesTotal,
      "text": text, "corrected_rows": rows, "corrected_rows_total": correctedRowsTotal,
      "details_withheld": areDetailsWithheld == true, "ended_ms": endedAt, "state_text": stateText,
      "clean_ms": cleanAt, "wrong_answers": wrongAnswers?.json,
    ])
  }
}

extension NodeFinding.Difference {
  fileprivate var json: JSONLine { JSONLine(["order": order, "here": Self.json(here), "rebuilt": Self.json(rebuilt)]) }

  private static func json(_ side: NodeFinding.Side?) -> JSONLine? {
    side.map {
      JSONLine([
        "symbol": $0.symbol, "side": $0.side, "price": $0.price, "open_lots": $0.openLots,
        "filled_lots": $0.filledLots,
      ])
    }
  }
}

extension NodeTurn {
  var json: JSONLine {
    JSONLine(["cpu_us": processorMicroseconds, "wall_us": wallMicroseconds, "work": work, "at_us": at])
  }
}

extension MissingNode {
  package var json: JSONLine { JSONLine(["name": name, "address": address.isEmpty ? nil : address]) }
}
