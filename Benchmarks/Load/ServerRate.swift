import Workloads

/// The throughput and latency of a server at full load.
package struct ServerRate: Sendable {
  package var perSecond = 0
  package var latency = LatencyHistogram()
  /// The server's CPU time for each answer.
  package var cpuNanoseconds: UInt64 = 0
  package var loadCPUNanoseconds: UInt64 = 0
}
