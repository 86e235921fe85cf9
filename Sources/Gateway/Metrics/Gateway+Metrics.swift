import Glibc
import RialtoClient

/// `GET /metrics`. The dashboard and the alerts in `docs/monitoring` rely on these names.
extension Gateway {
  /// Without a node it answers all the same: `rialto_node_up` is 0 then.
  func metrics() async -> HTTPResponse {
    let status = try? await nodeStatus()
    var metrics = MetricsText()
    metrics.gauge("rialto_node_up", "Whether the node behind this address answers.", status != nil)
    if let status { metrics.add(status) }
    metrics.family(
      "rialto_http_requests_total", "counter", "HTTP requests that were answered, by status code.",
      (listener?.answers ?? [:]).sorted { $0.key < $1.key }.map { (["code": "\($0.key)"], "\($0.value)") })
    metrics.refusals(
      "rialto_http_refusals_total", "Requests that were refused for want of a right or over a limit.",
      trust.refusals.totals)
    metrics.gauge("rialto_http_connections", "Open connections for HTTP and WebSocket.", listener?.connectionCount ?? 0)
    metrics.gauge(
      "rialto_certificate_expiry_timestamp_seconds", "When the certificate for HTTPS expires; 0 without one.",
      trust.tls?.validity?.until ?? 0)
    metrics.gauge(
      "rialto_certificate_invalid", "Whether that certificate has expired or is not valid yet.",
      certificateFault() != nil)
    metrics.counter(
      "rialto_log_dropped_lines_total", "Lines of output that this process dropped because nothing read them in time.",
      configuration.droppedLogLines())
    metrics.addProcess()
    return HTTPResponse(type: MetricsText.contentType, Array(metrics.text.utf8))
  }
}

extension MetricsText {
  mutating func add(_ status: NodeStatus) {
    family(
      "rialto_node_info", "gauge", "Who the node is.",
      [(["node": status.name, "cluster_id": status.clusterID, "version": status.version], "1")])
    gauge("rialto_uptime_seconds", "Time since the node started.", status.uptimeSeconds)
    gauge("rialto_ready", "Whether an order could become final at the node.", status.notReadyReason == nil)
    addLog(status)
    addCluster(status)
    addHealth(status)
    gauge("rialto_exposed", "Whether other hosts reach the node, and it is not secure.", status.exposure != nil)
    refusals(
      "rialto_refusals_total",
      "Connections and commands that the node has refused for want of a right or over a limit.",
      status.refusals ?? [:])
    guard let latencies = status.latencies else { return }
    histogram(
      "rialto_accepted_latency_seconds", "Time from the arrival of a command until it is on this node's disk.",
      latencies.accepted)
    histogram("rialto_final_latency_seconds", "Time from the arrival of a command until it is final.", latencies.final)
    histogram("rialto_sync_duration_seconds", "Time to write and sync one commit.", latencies.sync)
  }

  fileprivate mutating func refusals(_ name: String, _ help: String, _ counts: [String: UInt64]) {
    family(name, "counter", help, counts.sorted { $0.key < $1.key }.map { (["reason": $0.key], "\($0.value)") })
  }

  private mutating func addLog(_ status: NodeStatus) {
    counter("rialto_orders_total", "Final orders of the whole cluster.", status.orders)
    counter("rialto_fills_total", "Final fills of the whole cluster.", status.fills)
    // No counter: the tail of a sealed log is dropped.
    gauge("rialto_entries", "Entries that the node holds, of all logs.", status.entries)
    gauge("rialto_tentative_entries", "Entries that are not final yet.", status.tentative)
    gauge("rialto_missing_entries", "Entries that other nodes hold and this one lacks.", status.missing)
    gauge("rialto_history_lag_entries", "Final entries that the tables of orders and fills lack.", status.auditLag)
    gauge("rialto_wal_bytes", "Length of the write-ahead log of the node's SQLite file.", status.walBytes ?? 0)
    gauge("rialto_wal_held", "Whether a long read makes the write-ahead log grow.", status.longReader != nil)
    gauge("rialto_resting_orders", "Orders in the book.", status.restingOrders)
    gauge(
      "rialto_finality_lag_seconds", "Age of the oldest entry that is not final.",
      microseconds: UInt64(clamping: status.lagMilliseconds) &* 1_000)
    gauge("rialto_finality_stopped", "Whether the node hears too few members for finality.", status.isFinalityStopped)
    gauge("rialto_entries_quarantined", "Whether entries wait because their stamps are ahead.", status.quarantined)
    counter("rialto_rollbacks_total", "Times that the node matched again after an earlier entry.", status.rollbacks)
    counter("rialto_reapplied_entries_total", "Entries that rollbacks applied again.", status.undone)
    gauge("rialto_waiting_reads", "Reads that wait for something to become final.", status.queues.reads)
    gauge("rialto_client_queued_bytes", "Bytes that clients have not read yet.", status.queues.clientBytes)
  }

  private mutating func addCluster(_ status: NodeStatus) {
    gauge("rialto_member", "Whether the node is a member of its view.", status.origin != nil)
    gauge("rialto_view", "Number of the view that the node is in.", status.view)
    gauge("rialto_view_members", "Members of that view.", status.members.count)
    gauge("rialto_view_changing", "Whether the node is between two views.", status.isWedged)
    counter("rialto_view_changes_total", "Views that the node has entered.", status.viewChanges)
    let missing = Set(status.missingNodes.map(\.name)).sorted()
    gauge("rialto_missing_nodes", "Nodes that are down or cut off, and have not left.", missing.count)
    family("rialto_node_missing", "gauge", "1 for each of those nodes.", missing.map { (["peer": $0], "1") })
    let lead = status.clockLeadMilliseconds ?? 0
    family(
      "rialto_clock_lead_seconds", "gauge", "By how much the cluster's time is ahead of the node's clock.",
      [([:], (lead < 0 ? "-" : "") + Self.seconds(lead.magnitude &* 1_000))])
    // Members of a list that was written by hand may share a name.
    func labels(_ peer: PeerStatus) -> Labels { ["peer": peer.name, "origin": "\(peer.origin)"] }
    family(
      "rialto_peer_connected", "gauge", "Whether the node is connected to another member.",
      status.peers.map { (labels($0), $0.connected ? "1" : "0") })
    family(
      "rialto_peer_queued_bytes", "gauge", "Bytes that wait to be sent to another member.",
      status.peers.map { (labels($0), "\($0.queuedBytes)") })
    counter("rialto_peer_sent_bytes_total", "Bytes sent to other members.", status.bytesSent)
    counter("rialto_peer_sent_messages_total", "Messages sent to other members.", status.messagesSent)
  }

  private mutating func addHealth(_ status: NodeStatus) {
    family(
      "rialto_health", "gauge", "1 for the state of health that the node is in.",
      ["sound", "suspect", "rebuilding", "unreconciled", NodeStatus.diskFull].map {
        (["state": $0], $0 == status.health ? "1" : "0")
      })
    counter("rialto_findings_total", "Damage and contradictions that the node has found.", status.findingsTotal)
    gauge("rialto_open_findings", "Findings that are not repaired.", status.findingsOpen)
    counter(
      "rialto_book_mismatches_total", "Times that another node had the same entries and another book.",
      status.bookMismatches)
    counter("rialto_scrub_passes_total", "Complete checks of the book against its hashes.", status.scrubPasses)
  }

  /// Under the names that Prometheus' own libraries use.
  fileprivate mutating func addProcess() {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    family(
      "process_cpu_seconds_total", "counter", "User and system time of this process.",
      [([:], Self.seconds(UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1_000))])
    let file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return }
    defer { close(file) }
    var bytes = [UInt8](repeating: 0, count: 128)
    let count = read(file, &bytes, bytes.count)
    let fields = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self).split(separator: " ")
    guard fields.count > 1, let pages = Int(fields[1]) else { return }
    gauge("process_resident_memory_bytes", "Resident memory of this process.", pages * Int(getpagesize()))
  }
}
