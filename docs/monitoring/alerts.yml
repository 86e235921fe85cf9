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
            Start the node; `journalctl -u rialto` says why it ended. The others continue while they are a majority,
            and it catches up by itself.

      - alert: RialtoNodeMissing
        expr: max by (job, peer) (rialto_node_missing) == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "The node {{ $labels.peer }} is down or cut off"
          action: >-
            Start it, or repair its network. If it is gone for good, run `rialto leave NAME --to HOST:PORT` with the
            address of a member.

      - alert: RialtoMemberNotWriting
        expr: min by (job, peer) (rialto_member_writing) == 0 unless on (job, peer) rialto_node_missing
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The member {{ $labels.peer }} runs, but is no writer"
          action: >-
            It held up finality, or is still catching up; `rialto status --cluster` says which. Check its disk, load and
            network. It writes again by itself once it keeps up.

      - alert: RialtoFinalityStopped
        expr: rialto_finality_stopped == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Nothing becomes final at {{ $labels.instance }}"
          action: >-
            `rialto status --cluster` names the members that it waits for. Start them, or repair the network between
            them. If only this node fires, it is cut off, and clients should use another one.

      - alert: RialtoPayoutsLocked
        expr: rialto_awaits_reconciliation == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses withdrawals, because final entries may be lost"
          action: >-
            `rialto status --cluster` says why. Book the withdrawals that were paid out, and run
            `rialto funds reconcile`.

      - alert: RialtoFinalitySlow
        expr: rialto_finality_lag_seconds > 2 and rialto_finality_stopped == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "An entry at {{ $labels.instance }} has been tentative for {{ $value | humanizeDuration }}"
          action: >-
            All nodes are overloaded, or a slow writer cannot be dropped because too few others can write.
            `rialto_member_holding_up` names it. Check its disk and its processor.

      - alert: RialtoNodeTakesNoOrders
        expr: rialto_ready == 0 and rialto_member == 1 and rialto_finality_stopped == 0 unless rialto_writer == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The member at {{ $labels.instance }} makes no orders final"
          action: Its `/rialto/v1/ready` and `rialto status` give the reason.

      - alert: RialtoNodeNotSound
        expr: rialto_health{state=~"rebuilding|unreconciled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is {{ $labels.state }} and serves nothing"
          action: >-
            Read `rialto findings`. If it is unreconciled, stop it and run `rialto verify DIR --repair --from HOST:PORT`,
            or start it with its key and an empty directory.

      - alert: RialtoDiskFull
        expr: rialto_health{state="disk full"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          action: Free space, then restart the node. `--retain` keeps its log short.

      - alert: RialtoDamageFound
        expr: increase(rialto_findings_total[15m]) > 0 or increase(rialto_book_mismatches_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage, or a node that contradicts it"
          action: >-
            Read `rialto findings --cluster`. Most findings are repaired within seconds. If they repeat on one machine,
            check its memory and its disk.

      - alert: RialtoMembersFlapping
        expr: increase(rialto_view_changes_total[10m]) > 6
        labels: {severity: warning}
        annotations:
          summary: "The view has changed {{ $value | humanize }} times in ten minutes"
          action: >-
            A writer is dropped and returns, over and over; the time line of the live page shows which. Check its disk,
            network and load. A rolling restart can fire this, too.

      - alert: RialtoOriginsRunningOut
        expr: max by (job) (rialto_origins / rialto_origins_max) >= 0.75 < 1
        labels: {severity: warning}
        annotations:
          summary: "The cluster has used {{ $value | humanizePercentage }} of its origins"
          action: >-
            Joins and crashes use origins; find the node that keeps crashing. If `rialto_rules` is 1, upgrade all nodes,
            which raises the limit.

      - alert: RialtoOriginsUsedUp
        expr: max by (job) (rialto_origins / rialto_origins_max) >= 1
        labels: {severity: critical}
        annotations:
          summary: The cluster has used all its origins
          action: >-
            No node can join, and one that crashes may never write again. If `rialto_rules` is 1, upgrade all nodes.
            Else stop nodes only with SIGTERM, and move to a new cluster.

      - alert: RialtoTransferIDsRunningOut
        expr: max by (job) (rialto_transfer_ids / rialto_transfer_ids_max) >= 0.75 < 1
        labels: {severity: warning}
        annotations:
          summary: "The cluster has used {{ $value | humanizePercentage }} of its transfer ids"
          action: >-
            Each transfer keeps its id for ever, a refused one too. Find the client that sends so many, and combine
            small transfers. Payments stop at five sixths of the limit; move to a new cluster before deposits do.

      - alert: RialtoTransferIDsUsedUp
        expr: max by (job) (rialto_transfer_ids / rialto_transfer_ids_max) >= 1
        labels: {severity: critical}
        annotations:
          summary: The cluster has no transfer ids left for deposits
          action: >-
            Trading continues, but every new deposit and payment is refused. If `rialto_rules` is 5 or more, withdrawals
            have a million further ids. Stop trading, and deposit the balances in a new cluster.

      - alert: RialtoAssetsRunningOut
        expr: max by (job) (rialto_assets / rialto_assets_max) >= 0.75
        labels: {severity: warning}
        annotations:
          summary: "The cluster has used {{ $value | humanizePercentage }} of its assets"
          action: >-
            A deposit or an instrument that names a new asset adds it for ever. `rialto funds audit` lists them; find
            the client that names new ones.

      - alert: RialtoCancelAftersRunningOut
        expr: max by (job) (rialto_cancel_afters / rialto_cancel_afters_max) >= 0.75
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the possible cancel-afters are set"
          action: >-
            At the limit, no further account can set one. Turn off those of idle accounts with a timeout of 0, or use
            shorter timeouts.

      - alert: RialtoUpgradeUnfinished
        expr: max by (job, peer) (rialto_upgrade_awaits) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The cluster follows the old rules until {{ $labels.peer }} runs the new program"
          action: Upgrade and start it. Until then, a silent node stops finality for seconds.

      - alert: RialtoCertificateExpiresSoon
        expr: (rialto_certificate_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than a week left"
          action: Replace the files that `--tls-cert` and `--tls-key` name. The gateway serves them within a second.

      - alert: RialtoCertificateInvalid
        expr: rialto_certificate_invalid == 1
        labels: {severity: critical}
        annotations:
          summary: "Clients refuse the certificate of {{ $labels.instance }}"
          action: It has expired or is not valid yet; the log says which. Renew it, or set the machine's clock.

      - alert: RialtoSlowDisk
        expr: histogram_quantile(0.99, rate(rialto_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One commit in a hundred takes over {{ $value | humanizeDuration }} at {{ $labels.instance }}"
          action: The others drop a writer that is this slow. Give the node a disk that nothing else writes to.

      - alert: RialtoDiskStalled
        expr: rialto_sync_running_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: "A sync at {{ $labels.instance }} has lasted {{ $value | humanizeDuration }}"
          action: The node acks nothing until it ends. Check the disk and the kernel's log.

      - alert: RialtoClockAhead
        expr: rialto_entries_quarantined == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds entries back whose stamps are ahead of its time"
          action: Its log names the member. Check the clocks of both machines, and run a time service.

      - alert: RialtoClockDiffers
        expr: abs(rialto_clock_lead_seconds) > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The cluster's time and the clock of {{ $labels.instance }} are {{ $value | humanizeDuration }} apart"
          action: >-
            If the clock is wrong, set it, and run a time service. If it was ahead and is right now, wait: the cluster's
            time runs at half speed until they meet.

      - alert: RialtoLongReader
        expr: rialto_wal_held == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A reader makes the write-ahead log at {{ $labels.instance }} grow"
          action: End the query that is open on node.sqlite, before the disk is full. `fuser -v` names the program.

      - alert: RialtoMemoryNearLimit
        expr: rialto_memory_used_bytes / (rialto_memory_limit_bytes > 0) > 0.7
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit"
          action: Raise the limit, or cancel resting orders. From 80% new orders are refused.

      - alert: RialtoLogLinesDropped
        expr: increase(rialto_log_dropped_lines_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped lines of its log"
          action: Check the program that reads its stderr, such as a log shipper.

      # For daily backups. A backup from any node counts, also from one that is down or was replaced since.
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
            The node refuses questions about past orders meanwhile; trading is not affected. It catches up when fewer
            orders arrive. Lower the load, or give it a faster processor.
