import Glibc
import Resources
import RialtoClient

/// The metrics of a node and its process. The dashboard and the alerts in `docs/monitoring` rely on these names.
extension MetricsText {
  package mutating func addNode(isUp: Bool) {
    gauge("rialto_node_up", "Whether the node behind this address answers.", isUp)
  }

  package mutating func addLimits(_ memory: MemoryUse?) {
    gauge("rialto_memory_limit_bytes", "Memory limit of this process's cgroup; 0 without one.", memory?.limitBytes ?? 0)
    gauge("rialto_memory_used_bytes", "Memory in use, and reserved for ending all orders.", memory?.usedBytes ?? 0)
    gauge("rialto_memory_short", "Whether memory is so short that new orders may be refused.", memory?.isShort == true)
    family(
      "rialto_cpu_limit_cores", "gauge", "CPU quota of this process's cgroup; 0 without one.",
      [([:], Self.seconds(UInt64(ControlGroup.own.milliprocessors ?? 0) &* 1_000))])
  }

  package mutating func add(_ status: NodeStatus) {
    family(
      "rialto_node_info", "gauge", "Name, cluster and version of the node.",
      [(["node": status.name, "cluster_id": status.clusterID, "version": status.version], "1")])
    for field in status.fields {
      guard let (name, type, help) = field.metric else { continue }
      let text = field.value?.member.cell ?? "0"
      family(name, type, help, [([:], text == "true" ? "1" : text == "false" ? "0" : text)])
    }
    addCluster(status)
    let uses = status.limitUses
    family(
      "rialto_limit_used", "gauge", "How much of a limit the cluster has used.",
      uses.map { (["limit": $0.limit.name], "\($0.used)") })
    family(
      "rialto_limit_max", "gauge", "How much the cluster may use.",
      uses.map { (["limit": $0.limit.name], "\($0.max)") })
    counters(
      "rialto_snapshots_dropped_total", "Snapshots that were due, and were skipped or abandoned.", by: "cause",
      status.droppedSnapshots)
    counters("rialto_gossip_frames_total", "Frames sent to other members.", by: "kind", status.framesByKind)
    counters("rialto_gossip_bytes_total", "Bytes sent to other members.", by: "kind", status.bytesByKind)
    add(status.longestTurn, as: "rialto_longest_turn", "the most processor time since the start")
    add(status.recentLongestTurn, as: "rialto_recent_longest_turn", "the most processor time in the last minutes")
    add(status.recentSlowestTurn, as: "rialto_recent_slowest_turn", "the most wall time in the last minutes")
    family(
      "rialto_finality_lag_seconds", "gauge", "Age of the oldest entry that is not final.",
      [([:], Self.seconds(UInt64(clamping: status.lagMilliseconds) &* 1_000))])
    family(
      "rialto_health", "gauge", "1 for the node's current health, 0 for the other states.",
      ["sound", "suspect", "rebuilding", "unreconciled", NodeStatus.diskFull].map {
        (["state": $0], $0 == status.health ? "1" : "0")
      })
    counters(
      "rialto_refusals_total",
      "Connections and commands refused for a missing permission or an exceeded limit.",
      by: "reason", status.refusals)
    histogram(
      "rialto_correction_delay_seconds", "Time from a tentative answer until its correction.", status.correctionDelays)
    let latencies = status.latencies
    histogram(
      "rialto_accepted_latency_seconds", "Time from the arrival of a command until it is on this node's disk.",
      latencies.accepted)
    histogram("rialto_final_latency_seconds", "Time from the arrival of a command until it is final.", latencies.final)
    histogram("rialto_sync_duration_seconds", "Time to write and sync one commit.", latencies.sync)
  }

  package mutating func counters(_ name: String, _ help: String, by label: String, _ counts: [String: UInt64]) {
    family(name, "counter", help, counts.sorted { $0.key < $1.key }.map { ([label: $0.key], "\($0.value)") })
  }

  private mutating func add(_ turn: NodeTurn?, as name: String, _ record: String) {
    guard let turn else { return }
    family(
      name + "_cpu_seconds", "gauge", "Processor time of the turn with \(record).",
      [(["work": turn.work], Self.seconds(turn.processorMicroseconds))])
    family(
      name + "_wall_seconds", "gauge", "Wall time of the turn with \(record).",
      [(["work": turn.work], Self.seconds(turn.wallMicroseconds))])
  }

  private mutating func addCluster(_ status: NodeStatus) {
    let missing = Set(status.missingNodes.map(\.name)).sorted()
    gauge("rialto_missing_nodes", "Nodes that are down or cut off, and have not left.", missing.count)
    family("rialto_node_missing", "gauge", "1 for each missing node.", missing.map { (["peer": $0], "1") })
    family(
      "rialto_member_writing", "gauge", "Whether a member of the view is a writer.",
      Set(status.members).sorted().map { (["peer": $0], status.writers.contains($0) ? "1" : "0") })
    family(
      "rialto_member_holding_up", "gauge", "1 for each member that holds up finality.",
      Set(status.holdingUp).sorted().map { (["peer": $0], "1") })
    family(
      "rialto_upgrade_awaits", "gauge", "1 for each node whose old binary delays a protocol upgrade.",
      Set(status.upgradeAwaits ?? []).sorted().map { (["peer": $0], "1") })
    family(
      "rialto_sync_running_seconds", "gauge", "How long the current sync has lasted.",
      [([:], Self.seconds(status.syncMilliseconds &* 1_000))])
    let lead = status.clockLeadMilliseconds
    family(
      "rialto_clock_lead_seconds", "gauge", "How far the cluster's time is ahead of the node's clock.",
      [([:], (lead < 0 ? "-" : "") + Self.seconds(lead.magnitude &* 1_000))])
    // Members of a list that was written by hand may share a name.
    func labels(_ peer: PeerStatus) -> Labels { ["peer": peer.name, "origin": "\(peer.origin)"] }
    family(
      "rialto_peer_connected", "gauge", "Whether the node is connected to another member.",
      status.peers.map { (labels($0), $0.connected ? "1" : "0") })
    family(
      "rialto_peer_queued_bytes", "gauge", "Bytes queued for another member.",
      status.peers.map { (labels($0), "\($0.queuedBytes)") })
  }

  /// Uses the same names as Prometheus' client libraries.
  package mutating func addProcess() {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    family(
      "process_cpu_seconds_total", "counter", "User and system time of this process.",
      [([:], Self.seconds(UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1_000))])
    guard let bytes = MemoryWatch.residentBytes else { return }
    gauge("process_resident_memory_bytes", "Resident memory of this process.", bytes)
  }
}
