/// What `--json` and HTTP tell of a node. Scripts rely on these names.
extension NodeStatus {
  /// - Parameter address: where the node was asked.
  package func json(at address: Address) -> JSONLine {
    JSONLine([
      "name": self.name, "address": address.description, "node_id": self.nodeID, "cluster_id": self.clusterID,
      "origin": self.origin, "view": self.view, "members": self.members, "wedged": self.isWedged,
      "finality_stopped": self.isFinalityStopped, "awaited": self.awaited, "view_changes": self.viewChanges,
      "view_entered_us": self.viewEnteredAt,
      "events": self.events.map { event in
        JSONLine(["kind": event.kind.rawValue, "origin": event.origin, "view": event.view, "at_us": event.at])
      },
      "pauses": self.pauses.map { pause in JSONLine(["from_us": pause.from, "us": pause.microseconds]) },
      "final_stamp": Stamp(self.finalStamp).description, "finality_lag_ms": self.lagMilliseconds,
      "quarantined": self.quarantined, "join_mutex": joinMutexJSON, "queues": queuesJSON,
      "cut_from": self.cutFrom, "entries": self.entries, "orders": self.orders, "fills": self.fills,
      "applied": self.applied, "tentative": self.tentative, "lag_ms": self.lagMilliseconds,
      "trades_hash": self.tradesHash, "audit_lag": self.auditLag, "book_hash": self.bookHash,
      "peers": self.peers.map { peer in
        JSONLine(["name": peer.name, "address": peer.address, "connected": peer.connected])
      },
      "ready": self.ready, "missing": self.missing, "snapshot_number": self.snapshotNumber,
      "snapshot_entries": self.snapshotEntries, "compacted_entries": self.logBase.reduce(0, +),
      "resting_orders": self.restingOrders, "applications": self.applications, "reapplications": self.undone,
      "rollbacks": self.rollbacks, "rollback_depth_max": self.rollbackDepthMax,
      "book_mismatches": self.bookMismatches, "health": self.health, "scrub_per_mille": self.scrubPerMille,
      "scrub_passes": self.scrubPasses, "scrub_ended_ms": self.scrubEndedMilliseconds,
      "findings_open": self.findingsOpen, "findings_total": self.findingsTotal, "last_finding": self.lastFinding,
      "fsync_p50_us": self.fsyncP50Microseconds, "fsync_p99_us": self.fsyncP99Microseconds,
      "uptime_seconds": self.uptimeSeconds, "version": self.version, "secure": self.isSecure ?? false,
      "exposure": self.exposure, "journal_bytes": self.journalBytes ?? 0, "journal_lag": self.journalLag ?? 0,
      "tables_lock": self.tablesLock, "not_ready": notReadyReason, "missing_nodes": missingNodes.map(\.json),
      "clock_lead_ms": self.clockLeadMilliseconds, "wal_bytes": self.walBytes, "warnings": warnings,
      "former_members": (self.formerMembers ?? []).map { JSONLine(["name": $0.name, "id": $0.id]) },
    ])
  }

  private var joinMutexJSON: JSONLine {
    let mutex = cluster.joinMutex
    return JSONLine([
      "holder": mutex.holder, "holder_name": mutex.holderName, "held_ms": mutex.heldMilliseconds,
      "grants_total": mutex.grantsTotal, "taken_total": mutex.takenTotal, "used_total": mutex.usedTotal,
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
    let fill: JSONLine? = self.fill.map {
      JSONLine(["maker": $0.maker, "taker": $0.taker, "price_ticks": $0.priceTicks, "quantity_lots": $0.quantityLots])
    }
    return JSONLine([
      "number": number, "cause": cause, "state": state, "noticed_ms": noticedAt, "changed_ms": changedAt,
      "origin": origin, "member": member, "checkpoint": checkpoint, "mine": mine, "theirs": theirs, "damage": damage,
      "symbol": symbol, "side": side, "price": price, "orders": orders, "entry": entry, "fill": fill,
      "attempts": attempts, "differences": differences.map(\.json), "differences_total": differencesTotal,
      "text": text,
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
