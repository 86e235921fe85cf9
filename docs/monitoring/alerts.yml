# Prometheus rules for Rialto. They expect the nodes in a job called `rialto`: see ../monitoring.md.
groups:
  - name: rialto
    rules:
      - alert: RialtoNodeDown
        expr: up{job="rialto"} == 0 or rialto_node_up == 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: >-
            Start the node; `journalctl -u rialto` shows why it stopped. The other nodes continue as long as they form a
            quorum, and the node catches up automatically.

      - alert: RialtoNodeMissing
        expr: max by (job, peer) (rialto_node_missing) == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} is down or partitioned from the cluster"
          action: >-
            Start the node, or repair its network. If it is permanently gone, run `rialto leave NAME --to HOST:PORT`
            with the address of a member.

      - alert: RialtoMemberNotWriting
        expr: min by (job, peer) (rialto_member_writing) == 0 unless on (job, peer) rialto_node_missing
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.peer }} is running, but is not a writer and accepts no orders"
          action: >-
            The member was dropped for delaying finality, or is still catching up; `rialto status --cluster` shows
            which. Check its disk, load and network. It becomes a writer again automatically once it keeps up.

      - alert: RialtoFinalityStopped
        expr: rialto_finality_stopped == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No orders are becoming final at {{ $labels.instance }}"
          action: >-
            `rialto status --cluster` names the members that the node is waiting for. Start those members, or repair the
            network between them. If the alert fires only for this node, the node is partitioned from the cluster, and
            clients should use another node.

      - alert: RialtoPayoutsLocked
        expr: rialto_awaits_reconciliation == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses withdrawals, because final entries may be lost"
          action: >-
            `rialto status --cluster` shows why. Record the withdrawals that were already paid out, and run `rialto
            funds reconcile`.

      - alert: RialtoFinalitySlow
        expr: rialto_finality_lag_seconds > 2 and rialto_finality_stopped == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "An entry at {{ $labels.instance }} has been tentative for {{ $value | humanizeDuration }}"
          action: >-
            Either all nodes are overloaded, or a slow writer cannot be dropped because too few other members can write.
            `rialto_member_holding_up` identifies the slow writer. Check its disk and CPU.

      - alert: RialtoNodeTakesNoOrders
        expr: rialto_ready == 0 and rialto_member == 1 and rialto_finality_stopped == 0 unless rialto_writer == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Orders sent to the member at {{ $labels.instance }} cannot become final"
          action: The member's `/rialto/v1/ready` and `rialto status` give the reason.

      - alert: RialtoNodeNotSound
        expr: rialto_health{state=~"rebuilding|unreconciled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is {{ $labels.state }} and serves no requests"
          action: >-
            Run `rialto diff`. It names the cause and the next step.

      - alert: RialtoDiskFull
        expr: rialto_health{state="disk full"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          action: Free some space, then restart the node. `--retain` limits the length of its log.

      - alert: RialtoDamageFound
        expr: increase(rialto_findings_total[15m]) > 0 or increase(rialto_book_mismatches_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has detected corruption, or a node that disagrees with it"
          action: >-
            Run `rialto diff`. If faults recur on one machine, check its memory and its disk.

      - alert: RialtoMembersFlapping
        expr: increase(rialto_view_changes_total[10m]) > 6
        labels: {severity: warning}
        annotations:
          summary: "The set of members or writers has changed {{ $value | humanize }} times in ten minutes"
          action: >-
            A writer is repeatedly dropped and readmitted; the timeline on the live page shows which writer. Check its
            disk, network and load. A rolling restart can also trigger this alert.

      - alert: RialtoLimitNearlyUsedUp
        expr: max by (job, limit) (rialto_limit_used / rialto_limit_max) >= 0.8
        labels: {severity: "{{ if ge $value 1.0 }}critical{{ else }}warning{{ end }}"}
        annotations:
          summary: "The cluster has used {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}"
          action: >-
            `rialto status` says what happens at this limit, and what to do. If the limit concerns transfer ids or the
            bytes of a snapshot, have the book forget old transfers with `rialto funds retention 365d`.

      - alert: RialtoSnapshotOverdue
        expr: rialto_snapshot_overdue == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stores no snapshots, so its restarts take longer and its log grows"
          action: >-
            `rialto status` gives the cause and the remedy. If the snapshots are too large, have the book forget old
            transfers with `rialto funds retention 365d`.

      - alert: RialtoUpgradeUnfinished
        expr: max by (job, peer) (rialto_upgrade_awaits) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The cluster stays on the old protocol version until {{ $labels.peer }} is upgraded"
          action: Upgrade that node and start it.

      - alert: RialtoCertificateExpiresSoon
        expr: (rialto_certificate_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in less than a week"
          action: >-
            Replace the files given in `--tls-cert` and `--tls-key`. The gateway serves the new certificate within a
            second.

      - alert: RialtoCertificateInvalid
        expr: rialto_certificate_invalid == 1
        labels: {severity: critical}
        annotations:
          summary: "Clients refuse the certificate of {{ $labels.instance }}"
          action: >-
            The certificate has expired or is not valid yet; the log says which. Renew the certificate, or correct the
            machine's clock.

      - alert: RialtoSlowDisk
        expr: histogram_quantile(0.99, rate(rialto_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 commit latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          action: The other members drop a writer that is this slow. Give the node a dedicated disk.

      - alert: RialtoDiskStalled
        expr: rialto_sync_running_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: "An fsync at {{ $labels.instance }} has been running for {{ $value | humanizeDuration }}"
          action: The node acknowledges no entries until the fsync completes. Check the disk and the kernel log.

      - alert: RialtoClockAhead
        expr: rialto_entries_quarantined == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is delaying entries whose timestamps are ahead of its time"
          action: >-
            The node's log names the member that wrote the entries. Check the clocks of both machines, and run a time
            service such as NTP.

      - alert: RialtoClockDiffers
        expr: abs(rialto_clock_lead_seconds) > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Cluster time and the clock of {{ $labels.instance }} are {{ $value | humanizeDuration }} apart"
          action: >-
            If the clock is wrong, correct it, and run a time service such as NTP. If the clock was ahead and has been
            corrected, wait: cluster time runs at half speed until the clock catches up.

      - alert: RialtoLongReader
        expr: rialto_wal_held == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A long-running SQL query makes the write-ahead log at {{ $labels.instance }} grow"
          action: >-
            End the query that is open on node.sqlite before the disk fills up. `fuser -v` shows which program has the
            file open.

      - alert: RialtoMemoryNearLimit
        expr: rialto_memory_used_bytes / (rialto_memory_limit_bytes > 0) > 0.7
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit"
          action: >-
            Raise the limit, cancel resting orders, or have the book forget old transfers with
            `rialto funds retention 365d`. At 80% and above, new orders are refused.

      - alert: RialtoLogLinesDropped
        expr: increase(rialto_log_dropped_lines_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped lines of its log"
          action: Check the program that reads its stderr, such as a log shipper.

      # For daily backups. A backup from any node counts, even if that node is now down or has been replaced.
      - alert: RialtoBackupOverdue
        expr: time() - max by (job) (max_over_time(rialto_last_backup_timestamp_seconds[25h])) > 25 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cluster has no backup from the last 26 hours
          action: Take one with `rialto backup FILE`, and check the job that should take them.

      - alert: RialtoHistoryBehind
        expr: rialto_history_lag_entries > 20000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Order history at {{ $labels.instance }} is {{ $value | humanize }} entries behind"
          action: >-
            The node refuses queries about past orders until it catches up; trading is not affected. It catches up when
            fewer orders arrive. Lower the load, or give the node a faster CPU.
